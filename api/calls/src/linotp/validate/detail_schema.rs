//! The schema of a login's `detail`, which [`super::detail`] and [`super::response`] assemble from several sources.

#![expect(dead_code, reason = "only used for the schema")]

use super::response::Challenge;
use crate::prelude::*;

/// A challenge, or the details of a result. Token types and upstream servers add further properties.
#[derive(JsonSchema)]
#[schemars(rename = "LoginDetail", extend("required" = []))]
pub(super) struct DetailSchema {
    #[schemars(flatten)]
    challenge: Challenge<'static>,
    /// The challenges by serial number, if several tokens were challenged.
    challenges: Members<Challenge<'static>>,
    /// Why the login failed (`detail_on_fail`).
    error: String,
    /// A stable code for `error`.
    reason: String,
    /// A message for the user after a successful login.
    warning: String,
    /// Data for offline logins.
    offline: JsonObject,
    /// The user's attributes (`detail_on_success`), or the name of a `YubiKey`'s owner.
    user: Option<LoginUser>,
    realm: Option<String>,
    serial: Option<String>,
    tokentype: Option<String>,
    is_linotp_admin: bool,
}

#[derive(JsonSchema)]
#[schemars(untagged)]
enum LoginUser {
    Attributes(JsonObject),
    Name(String),
}
