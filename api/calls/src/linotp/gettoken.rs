//! `/gettoken`: values of tokens before they are due. Served only if the node's configuration takes it off the list of disabled
//! controllers.

pub(crate) mod getmultiotp;
pub(crate) mod getotp;

use http::header::{CACHE_CONTROL, HeaderValue};
use tessera_api_http::error::Failure;
use tessera_api_http::reply::Reply;
use tessera_core::decision::Refusal;

/// Refusals name the call and have `id` 0; those by a policy stay as they are.
fn failed(method: &str, failure: Failure) -> Failure {
    match failure {
        Failure::Refused { refusal: refusal @ Refusal::NotAllowed(_), .. } => {
            Failure::Refused { refusal, id: 0 }
        }
        Failure::Refused { refusal, .. } => {
            let refusal = Refusal::Other(format!("gettoken/{method} failed: {refusal}"));
            Failure::Refused { refusal, id: 0 }
        }
        other @ (Failure::Unread(_) | Failure::Status { .. } | Failure::Run(_)) => other,
    }
}

/// No cache may keep what lets somebody log in.
fn uncached(reply: Reply) -> Reply {
    reply.header(CACHE_CONTROL, HeaderValue::from_static("no-store"))
}
