//! Records that protect logins: challenge origins, message quotas, forced sign-outs and password hints.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::time::UnixMillis;
use crate::user::{ApplicationName, Owner, RealmName};

/// The interface through which a login arrives. Variants are stored by position, so only append new ones.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum EntryPoint {
    /// `/validate`, which the PAM module uses too.
    #[default]
    Validate,
    Radius,
    /// The portal, `/selfservice`.
    Portal,
    /// `/userservice`, for LinOTP's self-service applications.
    Userservice,
    Admin,
    /// `/privacyidea`, for privacyIDEA's plug-ins.
    Plugin,
    /// The sign-in pages of OpenID Connect.
    Oidc,
}

/// The login attempt that issued a transaction's challenges. Only that attempt can answer them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChallengeOriginV1 {
    pub entry: EntryPoint,
    /// `None` if the login specified only a token.
    pub user: Option<(Owner, RealmName)>,
    pub client: Box<str>,
    pub radius_client: Option<Box<str>>,
    /// The end user's address: Calling-Station-Id or `PAM_RHOST`.
    pub station: Option<Box<str>>,
    /// When the last of the transaction's challenges expires.
    pub expires_at: UnixMillis,
}

/// The origin of a challenge that was opened at an application.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChallengeOriginV2 {
    pub base: Arc<ChallengeOriginV1>,
    pub application: ApplicationName,
}

/// Timestamps of recent messages to a user, oldest first, for rate limiting.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct QuotaV1 {
    pub prompts: Vec<UnixMillis>,
    /// The times at which messages containing an OTP or a link were sent.
    pub messages: Vec<UnixMillis>,
    /// The times at which e-mail notifications about token changes were sent.
    pub notices: Vec<UnixMillis>,
    /// When the last entry leaves the rate limit window.
    pub expires_at: UnixMillis,
}

/// Ends what has begun earlier and cannot be listed: an administrator's sessions, or an application's challenges.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SignedOutV1 {
    /// Sessions that started at or before this time are invalid.
    pub at: UnixMillis,
    /// When the last revoked session would have expired.
    pub expires_at: UnixMillis,
}

/// A keyed checksum of a submitted password. It is deliberately so short that an attacker cannot use it to verify a
/// guessed password.
pub type PasswordTag = [u8; 3];

/// A hint that helps to determine whether an input is just the directory password or the password followed by a
/// mistyped OTP, without causing a failed LDAP bind.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PasswordHintV1 {
    /// A tag identifying the password that the directory most recently accepted.
    pub accepted: Option<PasswordTag>,
    /// Tags of the candidate passwords that the directory recently rejected, newest first.
    pub rejected: Vec<PasswordTag>,
    /// The most recent ambiguous input, that is, input that may have been just the user's password.
    pub last_input: Option<PasswordTag>,
    /// When `rejected` and `last_input` expire.
    pub attempts_expire_at: Option<UnixMillis>,
    pub expires_at: UnixMillis,
}

impl Owner {
    /// Returns a unique key for the owner. It is unambiguous because resolver specifications contain no spaces.
    #[must_use]
    pub fn key_text(&self) -> Arc<str> {
        [self.resolver.as_str(), self.user_id.as_str()].join(" ").into()
    }
}
