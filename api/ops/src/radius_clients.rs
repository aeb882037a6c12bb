//! Parses and tests the settings of RADIUS clients.

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::params::Params;
use tessera_core::decide::login::radius::{ACTION, RadiusAnswer, RadiusLogin};
use tessera_core::decide::login::validate::Verdict;
use tessera_core::decide::system::radius_clients::{SetRadiusClient, TestRadiusClient};
use tessera_core::decision::Refusal;
use tessera_proto as proto;

pub fn read(params: &mut Params) -> Result<SetRadiusClient, Refusal> {
    Ok(SetRadiusClient {
        name: params.required("name")?.to_owned(),
        is_new: params.flag("new")?,
        addresses: params.text("address").map(str::to_owned),
        secret: params.take_secret("secret").filter(|secret| !secret.expose().is_empty()),
        certificate: params.text("certificate").map(str::to_owned),
        realm: params.text("realm").map(str::to_owned),
        allows_unsigned: params.flag("allow_unsigned")?,
        nas_identifier: params.text("nas_identifier").map(str::to_owned),
        records_accounting: params.flag("record_accounting")?,
    })
}

pub async fn run_test(call: &mut Call) -> Result<proto::RadiusTrial, Failure> {
    let login = RadiusLogin {
        radius_client: call.params.required("name")?.to_owned(),
        user: call.params.required("user")?.to_owned(),
        password: Some(call.params.take_secret("pass").ok_or(Refusal::MissingParameter("pass"))?),
        state: call.params.get_owned("state"),
        nas_identifier: call.params.get_owned("nas_identifier"),
        ..RadiusLogin::default()
    };
    call.run_as_action(ACTION, TestRadiusClient(login)).await.map(test_result)
}

pub(crate) fn test_result((verdict, reason): (Verdict, String)) -> proto::RadiusTrial {
    let (reply, attributes) = match verdict.into() {
        RadiusAnswer::Accept(attributes) | RadiusAnswer::AcceptMsChap(attributes, _) => {
            ("Access-Accept", attributes)
        }
        RadiusAnswer::Reject => ("Access-Reject", Vec::new()),
        RadiusAnswer::Challenge { state, prompt } => {
            ("Access-Challenge", vec![("State".to_owned(), state), ("Reply-Message".to_owned(), prompt)])
        }
    };
    proto::RadiusTrial { reply: reply.to_owned(), attributes, reason }
}
