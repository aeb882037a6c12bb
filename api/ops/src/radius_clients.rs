//! Tests RADIUS clients.

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::params::filled;
use tessera_core::decide::login::radius::{ACTION, RadiusAnswer, RadiusLogin};
use tessera_core::decide::login::validate::Verdict;
use tessera_core::decide::system::radius_clients::TestRadiusClient;
use tessera_proto as proto;

pub async fn run_test(call: &Call, request: proto::TestRadiusClient) -> Result<proto::RadiusTrial, Failure> {
    let login = RadiusLogin {
        radius_client: request.name,
        user: request.login.user,
        password: Some(request.login.pass),
        state: filled(request.login.state),
        nas_identifier: filled(request.nas_identifier),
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
