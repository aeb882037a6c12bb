//! State of the job that retires orphaned and unused tokens. Enum variants are stored by position, so only append new
//! ones.

use serde::{Deserialize, Serialize};

use crate::named_enum;
use crate::time::UnixMillis;
use crate::user::ResolverSpec;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LeaversV1 {
    /// Since when `token.last_access` has been on without interruption.
    pub recording_since: Option<UnixMillis>,
    /// When an administrator asked for a run that has not finished yet.
    pub requested_at: Option<UnixMillis>,
    /// The plan that the requested run may apply even if it exceeds the limit.
    pub approved: Option<PlanId>,
    pub last_run: Option<LeaversRunV1>,
}

/// Identifies an exact set of changes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, derive_more::Display)]
#[display("{:x}-{digest:016x}", as_of.0)]
pub struct PlanId {
    /// The time at which ages are measured, so that a plan does not grow while an administrator reviews it.
    pub as_of: UnixMillis,
    pub digest: u64,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LeaversRunV1 {
    pub at: UnixMillis,
    pub assigned_tokens: u64,
    pub planned: u64,
    pub disabled: u64,
    pub removed: u64,
    /// Whether the run changed nothing because its plan needs approval.
    pub is_halted: bool,
    pub skipped_resolvers: Vec<(ResolverSpec, DirectoryProblem)>,
}

impl LeaversRunV1 {
    #[must_use]
    pub const fn needs_attention(&self) -> bool {
        self.is_halted || !self.skipped_resolvers.is_empty()
    }
}

named_enum! {
    /// Why a resolver cannot tell who has left.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
    pub enum DirectoryProblem {
        Unavailable = "unavailable",
        Truncated = "truncated",
        Empty = "empty",
        Undefined = "undefined",
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum LeaverReason {
    Orphaned,
    Unused,
}

/// The latest event from which the job measures a token's age.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum LeaverMarkV1 {
    /// The token was assigned, enabled or given a new secret.
    Issued(UnixMillis),
    /// The token was migrated or restored, with its original creation time.
    Imported(UnixMillis),
    /// The job disabled the token.
    Disabled(UnixMillis, LeaverReason),
}
