//! Sessions of users in the self-service, and links that lead to one.

use serde::{Deserialize, Serialize};

use crate::time::UnixMillis;
use crate::user::{Owner, RealmName, Serial, TransactionId};

/// A session. It is stored under a hash of its secret, so that no snapshot holds a usable cookie or link.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SessionV1 {
    /// Whose it is. Somebody else who gets the same login does not inherit it.
    pub owner: Owner,
    /// The login, as the user store spells it.
    pub login: Box<str>,
    /// The realm that the user has signed in to.
    pub realm: RealmName,
    /// The address it was begun from.
    pub client: Box<str>,
    /// When it ends, however much it is used.
    pub expires_at: UnixMillis,
    /// What it is good for.
    pub stage: Stage,
    /// When a second factor was last shown.
    pub confirmed_at: Option<UnixMillis>,
    /// The challenge whose answer it waits for.
    pub asked: Option<TransactionId>,
    /// The token that is being set up in it.
    pub setting_up: Option<Serial>,
}

/// What a session is good for. Appended to, never reordered: the position is the stored form.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Stage {
    /// The password was right; the second factor is missing.
    Password,
    /// Everything that policies allow.
    Complete,
    /// Setting up one token.
    Invited,
}
