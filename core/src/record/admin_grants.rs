//! Records that grant administrative access: API keys, and the accounts that roles and setup tokens are tied to.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::secret::KeyId;
use crate::time::UnixMillis;
use crate::user::{Owner, UserId};

/// The accounts that roles were assigned to. An entry outlives its role, because a rollback can bring the role back.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RoleBindingsV1 {
    pub roles: BTreeMap<NamedRoleV1, RoleBindingV1>,
}

/// A role and its holder, as the role's policies name them.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct NamedRoleV1 {
    pub resolver: Box<str>,
    pub holder: Box<str>,
    pub role: Box<str>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RoleBindingV1 {
    pub account: BoundAccount,
    pub at: UnixMillis,
}

/// Variants are stored by position, so only append new ones.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum BoundAccount {
    /// The role applies to no account until it is assigned again.
    Removed,
    DirectoryUser(UserId),
}

/// The setup tokens of nodes that have not joined, by node ID.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SetupTokensV1 {
    pub issuers: BTreeMap<u64, IssuerV1>,
    pub redeemed: BTreeMap<u64, RedemptionV1>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct IssuerV1 {
    pub account: Owner,
    /// The issuer's address, on which their permissions may depend.
    pub client: Box<str>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RedemptionV1 {
    pub at: UnixMillis,
    /// The address that received the keys.
    pub client: Box<str>,
    /// The cluster key that was active.
    pub key: KeyId,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ApiKeyV1 {
    /// The SHA-256 hash of the secret. The secret has 256 random bits, so it needs neither a salt nor a slow hash.
    pub secret_hash: [u8; 32],
    /// Scopes from [`crate::decide::admins::api_key::SCOPES`], with a `:read` suffix for read-only access.
    pub scopes: Vec<Box<str>>,
    pub created_at: UnixMillis,
    pub created_by: Box<str>,
    /// `None` if the key never expires.
    pub expires_at: Option<UnixMillis>,
}

impl ApiKeyV1 {
    /// A hash that no known secret has.
    pub(crate) const INVALIDATED_HASH: [u8; 32] = [0; 32];

    /// Returns true if a restore has ended the key. It stays listed, so that it can be recreated.
    #[must_use]
    pub fn is_invalidated(&self) -> bool {
        self.secret_hash == Self::INVALIDATED_HASH
    }
}
