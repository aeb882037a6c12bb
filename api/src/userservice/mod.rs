//! `/userservice`: the calls of LinOTP's self-service application, and of the portals that sites have built.

pub(crate) mod change;
pub(crate) mod context;
pub(crate) mod enroll;
pub(crate) mod history;
pub(crate) mod login;
mod shape;
pub(crate) mod verify;

use crate::describe::{Kind, Param, may};

/// What every call in a session takes.
const SESSION: &[Param] =
    &[may("session", Kind::Secret, "the value of the cookie `user_selfservice` or `userauthcookie`")];
