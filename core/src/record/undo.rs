//! What is kept of a token so that a change to it can be undone.

use serde::{Deserialize, Serialize};
use tessera_proto::UndoAction;

use super::token::{TokenV1, UsageV1};
use crate::time::UnixMillis;
use crate::user::{ResolverSpec, Serial};

/// Variants are stored by position, so only append new ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum UndoStatus {
    Restorable,
    /// All of the former owner's tokens were disabled or removed afterwards, so this one may only come back disabled.
    OwnerBlocked,
    /// The token was changed afterwards in a way that cannot be undone. This also blocks the token's earlier entries.
    Superseded,
}

/// A group of changes that are undone together.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct OperationV1 {
    pub id: Box<str>,
    /// The administrator's login, or the name of the job or service that made the changes.
    pub actor: Box<str>,
    /// The administrator's resolver; `None` for other actors.
    pub resolver: Option<ResolverSpec>,
}

/// One change to one token. A token's entries form a stack: only the newest can be undone.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct UndoEntryV1 {
    pub serial: Serial,
    /// Orders the entries of one serial.
    pub sequence: u32,
    pub operation: OperationV1,
    pub action: UndoAction,
    pub status: UndoStatus,
    pub at: UnixMillis,
    pub expires_at: UnixMillis,
    /// The token before the change. Only a removal or replacement keeps the seed, description and info. An invitation
    /// keeps its info.
    pub token: TokenV1,
    /// The usage before a removal or replacement, or just the failures before a change of owner.
    pub usage: UsageV1,
}
