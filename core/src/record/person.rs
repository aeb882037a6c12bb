//! Records that decide whether a user may log in. Enum variants are stored by position, so only append new ones.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::time::UnixMillis;
use crate::user::{Owner, RealmName, ResolverSpec};

/// The realms in which an account is blocked. The record is deleted with the last one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BlocksV1 {
    pub owner: Owner,
    /// In lower case.
    pub login: Box<str>,
    pub realms: BTreeMap<RealmName, BlockV1>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BlockV1 {
    pub at: UnixMillis,
    /// The administrator's login.
    pub by: Box<str>,
}

/// Suspends a token whose owner has left. It does not name the owner, so it follows the token to another resolver.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DepartureV1 {
    pub at: UnixMillis,
    /// The owner's last known login in lower case, or empty.
    pub login: Box<str>,
    pub recognized_by: Recognition,
}

/// What shows that the holder of the owner's ID is the owner again.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Recognition {
    /// The ID is never reused.
    Id,
    Login,
    /// The login, and this hash of the given name and surname.
    LoginAndName([u8; 8]),
    /// The ID is a name, so the next holder of the login would look the same.
    Administrator,
}

/// The resolvers that did not have a login name when they were last asked.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AbsenceV1 {
    pub resolvers: BTreeSet<ResolverSpec>,
    pub expires_at: UnixMillis,
}
