//! `/gettoken`: retrieves a token's upcoming OTPs. Disabled by default (see `http.disabled_controllers`).

pub(crate) mod getmultiotp;
pub(crate) mod getotp;

use http::header::{CACHE_CONTROL, HeaderValue};
use tessera_api_http::error::Failure;
use tessera_api_http::reply::Reply;
use tessera_core::decision::Refusal;

/// Sets the reply `id` of a refusal to 0. Also prefixes the message with the endpoint name, unless the refusal is a
/// policy denial.
fn map_failure(method: &str, failure: Failure) -> Failure {
    match failure {
        Failure::Refused { refusal: refusal @ Refusal::NotAllowed(_), .. } => {
            Failure::Refused { refusal, id: 0 }
        }
        Failure::Refused { refusal, .. } => {
            let refusal = refusal.reworded(format!("gettoken/{method} failed: {refusal}").into());
            Failure::Refused { refusal, id: 0 }
        }
        other @ (Failure::Unaudited(_) | Failure::Status { .. } | Failure::Run(_)) => other,
    }
}

/// Disables caching, because the reply contains credentials.
fn disable_caching(reply: Reply) -> Reply {
    reply.header(CACHE_CONTROL, HeaderValue::from_static("no-store"))
}
