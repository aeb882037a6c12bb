//! Self-service sessions and one-time links.

use serde::{Deserialize, Serialize};

use crate::time::UnixMillis;
use crate::user::{Owner, RealmName, Serial, TransactionId};

/// A session. It is stored under a hash of its secret, so that no snapshot holds a usable cookie or link.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SessionV1 {
    /// Identifies the user by ID, so that the session does not carry over if the login name is reassigned.
    pub owner: Owner,
    /// The login as spelled in the resolver.
    pub login: Box<str>,
    pub realm: RealmName,
    /// The client address that started the session.
    pub client: Box<str>,
    /// Absolute expiry, regardless of activity.
    pub expires_at: UnixMillis,
    pub stage: SessionStage,
    /// When a second factor was last verified.
    pub confirmed_at: Option<UnixMillis>,
    pub pending_challenge: Option<TransactionId>,
    /// The token being enrolled in this session.
    pub enrolling_token: Option<Serial>,
}

/// A session's access level. Variants are stored by position, so only append new ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum SessionStage {
    /// The password is verified, but the second factor is not.
    Password,
    /// Fully authenticated.
    Complete,
    /// A session started from an invitation, which can only be used to set up one token.
    Invited,
}
