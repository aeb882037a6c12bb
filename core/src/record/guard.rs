//! Records that protect logins: who opened a challenge, what was sent to a user lately, and who was signed out.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::time::UnixMillis;
use crate::user::{Owner, RealmName};

/// Where a request authenticates. Appended to, never reordered: the position is the stored form.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum EntryPoint {
    /// `/validate`, which the PAM module uses too.
    #[default]
    Validate,
    /// The RADIUS server.
    Radius,
    /// The portal, `/selfservice`.
    Portal,
    /// `/userservice`, for LinOTP's self-service applications.
    Userservice,
    /// The sign-in of administrators.
    Admin,
    /// `/privacyidea`, for privacyIDEA's plug-ins.
    Plugin,
}

/// The login that opened the challenges of a transaction. Only that login can answer them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChallengeOriginV1 {
    /// Its entry point.
    pub entry: EntryPoint,
    /// Its user and realm, unless it named only a token.
    pub user: Option<(Owner, RealmName)>,
    /// The client's address.
    pub client: Box<str>,
    /// The name of the RADIUS client.
    pub gateway: Option<Box<str>>,
    /// The caller behind the client: Calling-Station-Id or `PAM_RHOST`.
    pub station: Option<Box<str>>,
    /// When the last of its challenges expires.
    pub expires_at: UnixMillis,
}

/// What was sent to a user lately. Each list has the times of sending, oldest first.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct QuotaV1 {
    /// Push prompts.
    pub prompts: Vec<UnixMillis>,
    /// Messages with an OTP or a link.
    pub messages: Vec<UnixMillis>,
    /// E-mails about changes of tokens.
    pub notices: Vec<UnixMillis>,
    /// When none of them counts any more.
    pub expires_at: UnixMillis,
}

/// Ends the sessions of an administrator. These are signed tokens, so there is no record of them to delete.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SignedOutV1 {
    /// Sessions that began up to this time are invalid.
    pub at: UnixMillis,
    /// When all of them have expired anyway.
    pub expires_at: UnixMillis,
}

impl Owner {
    /// The owner as part of a key. A resolver's specification contains no space, so no two owners have the same.
    #[must_use]
    pub fn key_text(&self) -> Arc<str> {
        format!("{} {}", self.resolver, self.user_id).into()
    }
}
