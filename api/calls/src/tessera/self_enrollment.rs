//! `/system/…SelfEnrollment`: the switch that lets users enroll their first token. Tessera extension.

use tessera_api_http::call::Call;
use tessera_api_http::endpoint_doc::{Doc, Flag, Text, optional, required, value};
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{self, Reply};
use tessera_core::decide::system::self_enrollment::{GetSelfEnrollment, SetSelfEnrollment};
use tessera_core::decision::Refusal;
use tessera_proto as proto;

pub(crate) const GET: Doc = Doc::new(
    "Shows whether users can enroll their first token themselves.",
    &[value::<proto::SelfEnrollment>()],
);

pub(crate) async fn get(call: Call) -> Result<Reply, Failure> {
    let status = call.run(GetSelfEnrollment).await?;
    Ok(reply::value(proto::SelfEnrollment {
        enabled: status.is_enabled,
        portal: status.has_portal,
        url: status.url,
        passkey_domain: status.passkey_domain,
        other_policies: status.other_policies.iter().map(ToString::to_string).collect(),
    }))
}

pub(crate) const SET: Doc = Doc::new("Turns self-enrollment on or off.", &[value::<bool>()])
    .notes("Writes the policies `self_enrollment` and `self_enrollment_portal`.")
    .with_params(&[&[
        required("enabled", Flag, "whether users without a token may sign in to the portal and enroll one"),
        optional("portal", Flag, "let enrolled users manage their tokens even if `enabled` is false"),
        optional("url", Text, "the cluster's public URL; its host becomes the domain of passkeys"),
    ]]);

pub(crate) async fn set(call: Call) -> Result<Reply, Failure> {
    let enabled = call.params.flag("enabled")?.ok_or(Refusal::MissingParameter("enabled"))?;
    let portal = call.params.flag("portal")?.unwrap_or(false);
    call.run(SetSelfEnrollment { enabled, portal, url: call.params.get_owned("url") }).await?;
    Ok(reply::value(true))
}
