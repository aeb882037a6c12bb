//! `/userservice`: the API behind LinOTP's self-service application and custom portals.

mod change;
mod context;
mod enroll;
mod login;
mod response;
pub(crate) mod routes;
mod verify;

use tessera_api_http::endpoint_doc::{Param, Secret, optional};

/// The parameter shared by all calls that require a session.
const SESSION: &[Param] =
    &[optional("session", Secret, "the value of the `user_selfservice` or `userauthcookie` cookie")];
