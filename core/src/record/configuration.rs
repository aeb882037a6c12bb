//! Configuration records.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::secret::Sealed;
use crate::user::ResolverSpec;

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
