//! `/system/…SelfEnrollment`: the switch that lets users enroll their first token. Tessera extension.

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::params::filled;
use tessera_core::decide::system::self_enrollment::{GetSelfEnrollment, SetSelfEnrollment};
use tessera_proto as proto;

pub(crate) async fn get(call: Call, _: proto::GetSelfEnrollment) -> Result<proto::SelfEnrollment, Failure> {
    let status = call.run(GetSelfEnrollment).await?;
    Ok(proto::SelfEnrollment {
        enabled: status.is_enabled,
        portal: status.has_portal,
        url: status.url,
        passkey_domain: status.passkey_domain,
        other_policies: status.other_policies.iter().map(ToString::to_string).collect(),
    })
}

pub(crate) async fn set(call: Call, request: proto::SetSelfEnrollment) -> Result<bool, Failure> {
    let proto::SetSelfEnrollment { enabled, portal, url } = request;
    call.run(SetSelfEnrollment { enabled, portal, url: filled(url) }).await?;
    Ok(true)
}
