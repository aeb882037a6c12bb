//! `/userservice`: the calls of LinOTP's self-service application, and of the portals that sites have built.

mod change;
mod context;
mod enroll;
mod history;
mod login;
mod response;
pub(crate) mod routes;
mod verify;

use tessera_api_http::describe::{Param, ParamType, optional};

/// What every call in a session takes.
const SESSION: &[Param] = &[optional(
    "session",
    ParamType::Secret,
    "the value of the cookie `user_selfservice` or `userauthcookie`",
)];
