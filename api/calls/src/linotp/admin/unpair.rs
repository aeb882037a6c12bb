//! `POST /admin/unpair`.

use tessera_api_http::call::Call;
use tessera_api_http::endpoint_doc::{Content, Doc, SERIAL, USER, value};
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{self, Reply, status_false_reply};
use tessera_core::decide::tokens::unpair::Unpair;

pub(crate) const UNPAIR: Doc =
    Doc::new("Unpairs a token from its app.", &[value::<bool>(), Content::FalseStatus])
        .with_params(&[SERIAL, USER])
        .differs_from_linotp("The next phone needs a new pairing URL from `/admin/init`.");

/// Unpairs a token. LinOTP's envelope does not say why a request was rejected.
pub(crate) async fn unpair(call: Call) -> Result<Reply, Failure> {
    match call.run(Unpair { selection: call.selection() }).await {
        Err(Failure::Refused { refusal, .. }) => Ok(status_false_reply().with_error(&refusal)),
        Err(failure @ (Failure::Unaudited(_) | Failure::Status { .. } | Failure::Run(_))) => Err(failure),
        Ok(()) => Ok(reply::value(true)),
    }
}
