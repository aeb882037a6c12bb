//! Records of the configuration and its history.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::secret::Sealed;
use crate::time::UnixMillis;
use crate::user::{ResolverName, ResolverSpec};

/// A realm: an ordered list of resolvers.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RealmV1 {
    /// The resolvers in look-up order.
    pub resolvers: Vec<ResolverSpec>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum ResolverKind {
    Passwd,
    /// LDAP or Active Directory.
    Ldap,
    /// A table of an SQL database, or a managed (imported) user list.
    Sql,
    /// A SCIM 2.0 server.
    Scim,
    /// Microsoft Entra ID, read through Microsoft Graph.
    Entra,
}

impl ResolverKind {
    /// Returns true if the users are read from a web API.
    #[must_use]
    pub const fn is_http(self) -> bool {
        matches!(self, Self::Scim | Self::Entra)
    }

    /// Returns true if the server may lock an account after wrong passwords.
    pub(crate) const fn may_lock_accounts(self) -> bool {
        matches!(self, Self::Ldap | Self::Scim | Self::Entra)
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Parameter {
    /// A plaintext value that administrators can view.
    Plain(Box<str>),
    /// An encrypted value that is never displayed.
    Secret(Sealed),
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ResolverV1 {
    pub kind: ResolverKind,
    /// Parameters keyed by LinOTP's names (`fileName`, `LDAPURI`, …).
    pub parameters: BTreeMap<Box<str>, Parameter>,
    /// Whether this is a managed resolver, whose users are imported. Only its name can be edited.
    pub readonly: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum SettingValue {
    /// Stored and shown in plaintext.
    Plain(Box<str>),
    /// Stored encrypted, never shown.
    Secret(Sealed),
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SettingV1 {
    pub value: SettingValue,
    /// The declared type. It is informational, except that `password` values are encrypted.
    pub kind: Box<str>,
    pub description: Box<str>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AdminV1 {
    /// The encrypted argon2id password hash in PHC format.
    pub password: Sealed,
}

/// A secret that all nodes share, such as the key that signs session tokens.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClusterSecretV1 {
    pub secret: Sealed,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct GroupV1 {
    pub resolver: ResolverName,
    /// The stable ID where the directory has one, or else the group's full name.
    pub id: Box<str>,
    /// The name when the group was chosen, for display.
    pub name: Box<str>,
}

/// A policy's seven columns, as the administrator entered them.
///
/// The exception is `forward_server`, whose secrets are stored encrypted. Columns are parsed and defaults applied when
/// the configuration is loaded.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PolicyV1 {
    /// The policy is active if this is empty or `true`, ignoring case.
    pub active: Box<str>,
    pub scope: Box<str>,
    pub action: Box<str>,
    pub realm: Box<str>,
    pub user: Box<str>,
    pub client: Box<str>,
    pub time: Box<str>,
}

/// The range of retained changes, which are numbered `oldest + 1` to `current`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ConfigHistoryV1 {
    /// The oldest version that can be reconstructed.
    pub oldest: u64,
    pub current: u64,
    /// The total size of the retained changes' details.
    pub bytes: u64,
}

/// What one transaction changed in the configuration.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ConfigChangeV1 {
    pub at: UnixMillis,
    /// The name used in the audit log. Empty for a change that Tessera made itself.
    pub administrator: Box<str>,
    pub client: Box<str>,
    pub action: Box<str>,
    /// The paths of the first few changed items, so that a list needs no decryption.
    pub first_items: Vec<Box<str>>,
    pub item_count: u64,
    /// The old and new items as encrypted JSON, or `None` if they were too large to keep.
    pub details: Option<Sealed>,
}
