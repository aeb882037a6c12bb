//! Records of whose a token is, and of who needs a second factor without having a token.

use serde::{Deserialize, Serialize};

use crate::time::UnixMillis;
use crate::user::{Owner, RealmName};

/// No realm has this name, so no administrator of some realms has authority over it.
const UNKNOWN_HOME: &str = ":";

/// Accompanies an assigned token. It does not name the owner, so that renaming a resolver need not rewrite it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TokenTrustV1 {
    pub issuer: TokenIssuer,
    /// No rule reads this field or the next. [`Self::new`] stores the values that grant least.
    pub level: TrustLevel,
    pub home: Vec<RealmName>,
    /// The owner's login in lower case. `None` until it has been looked up, and empty if that found no user.
    pub login: Option<Box<str>>,
    /// Set while the token is removed or unassigned, and that can be undone.
    pub expires_at: Option<UnixMillis>,
}

impl TokenTrustV1 {
    pub(crate) fn new(issuer: TokenIssuer, login: Option<Box<str>>) -> Self {
        Self {
            issuer,
            level: TrustLevel::OwnRealms,
            home: vec![UNKNOWN_HOME.into()],
            login,
            expires_at: None,
        }
    }
}

/// On whose authority a token was issued. Variants are stored by position, so only append new ones.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum TokenIssuer {
    /// No issuer was recorded.
    #[default]
    Unknown,
    Password,
    SecondFactor,
    /// An administrator of these realms.
    RealmAdministrator(Vec<RealmName>),
    /// An administrator of all realms.
    Administrator,
}

impl TokenIssuer {
    /// Returns true if the owner enrolled the token.
    pub(crate) const fn is_owner(&self) -> bool {
        matches!(self, Self::Password | Self::SecondFactor)
    }
}

/// Part of stored records, which only conversions read. Variants are stored by position.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum TrustLevel {
    #[default]
    Undecided,
    OwnRealms,
    Reserve,
    Primary,
}

/// What applies to a user although no token shows it. Without any realm, it only rules out an application's grace period.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RequiredFactorV1 {
    pub owner: Owner,
    /// The login in lower case, or empty if it is unknown.
    pub login: Box<str>,
    /// The realms in which the user lost a token that no one removed on purpose.
    pub removed_in: Vec<RealmName>,
    /// The realms in which a `forward_server` has verified the user's second factor.
    pub upstream_in: Vec<RealmName>,
    /// The realms in which an administrator has blocked the user's forwarded logins.
    pub blocked_in: Vec<RealmName>,
}

impl RequiredFactorV1 {
    pub(crate) const fn is_lifted(&self) -> bool {
        self.removed_in.is_empty() && self.upstream_in.is_empty() && self.blocked_in.is_empty()
    }
}
