//! The results of a batch.

use crate::decide::prelude::*;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    Created,
    /// The item has changed on the old server.
    Updated,
    Unchanged,
    /// Tessera's own version of the item was kept.
    ChangedInTessera,
    DeletedInTessera,
    Failed(Refusal),
}

impl Outcome {
    /// Returns the name used in replies and in the audit log.
    #[must_use]
    pub const fn name(&self) -> &'static str {
        match self {
            Self::Created => "created",
            Self::Updated => "updated",
            Self::Unchanged => "unchanged",
            Self::ChangedInTessera => "changed_in_tessera",
            Self::DeletedInTessera => "deleted_in_tessera",
            Self::Failed(_) => "failed",
        }
    }

    /// Turns a refusal into the outcome of one item, so that the batch continues.
    pub(super) fn catch_refusal(result: Result<Self, Stop>) -> Result<Self, Stop> {
        match result {
            Err(Stop::Refuse(refusal)) => Ok(Self::Failed(refusal)),
            result => result,
        }
    }

    pub(super) const fn is_written(&self) -> bool {
        matches!(self, Self::Created | Self::Updated)
    }

    pub(super) const fn is_failed(&self) -> bool {
        matches!(self, Self::Failed(_))
    }
}

/// Summarizes a batch in its audit row. With `discard`, also drops the batch's changes.
pub(super) fn finish_batch(cx: &mut Context<'_>, outcomes: &[Outcome], discard: bool) {
    let mut counts: BTreeMap<&str, usize> = BTreeMap::new();
    for outcome in outcomes {
        *counts.entry(outcome.name()).or_default() += 1;
    }
    let counts: Vec<String> = counts.iter().map(|(name, count)| format!("{name}: {count}")).collect();
    cx.audit.info = counts.join(", ").into();
    cx.audit.success = !outcomes.iter().any(Outcome::is_failed);
    if discard {
        cx.discard_changes();
        cx.note("nothing was written");
    }
}
