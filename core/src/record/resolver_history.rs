//! Records of how resolvers have replaced each other.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::time::UnixMillis;
use crate::user::{RealmName, ResolverSpec, UserId};

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ResolverHistoryV1 {
    /// The resolvers that were taken out of a realm, for as long as both exist.
    pub removals: BTreeSet<(RealmName, ResolverSpec)>,
    pub successions: BTreeSet<SuccessionV1>,
    /// Oldest first.
    pub moves: Vec<AccountMoveV1>,
    /// When each resolver was last deleted or pointed at another server, after which its users may have new IDs.
    pub relocations: BTreeMap<ResolverSpec, UnixMillis>,
    /// The resolvers that a realm had when it was last deleted, until a realm of that name uses them all again.
    pub deleted_realms: BTreeSet<(RealmName, ResolverSpec)>,
}

/// States that `new` has joined a realm, and counts as the replacement of `old` once that has left.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct SuccessionV1 {
    pub realm: RealmName,
    pub old: ResolverSpec,
    pub new: ResolverSpec,
}

/// States that the second factors of some accounts in `from` are held by accounts in `to`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AccountMoveV1 {
    pub from: ResolverSpec,
    pub to: ResolverSpec,
    /// The key of the accounts. They are stored apart, so that renaming a resolver need not rewrite them.
    pub accounts: Arc<str>,
    /// Whether the IDs may now denote other users, because a resolver has changed its IDs or given up its name.
    pub is_stale: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct MovedAccountV1 {
    /// The start of the user ID's SHA-256 hash, because two whole IDs per token would not fit into a large move.
    pub from: [u8; 8],
    pub to: UserId,
}
