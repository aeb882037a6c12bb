//! Queued emails that tell users about changes to their tokens.

use serde::{Deserialize, Serialize};

use crate::time::UnixMillis;
use crate::user::{Owner, RealmName, Serial};

/// A change that a token's owner is notified of. Variants are stored by position, so only append new ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum TokenEvent {
    Added,
    /// The token got a new secret, phone number or address.
    Replaced,
    Removed,
    Disabled,
    Enabled,
    PinChanged,
    Locked,
    /// The token is locked only for networks from which its owner has not logged in.
    LockedElsewhere,
}

/// A notice holds no address, so that the change it reports does not depend on the directory.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NoticeV1 {
    pub owner: Owner,
    pub realm: RealmName,
    pub event: TokenEvent,
    pub serials: Vec<Serial>,
    /// The address of the request that made the change. Empty for a background job.
    pub client: Box<str>,
    pub is_by_administrator: bool,
    pub changed_at: UnixMillis,
}
