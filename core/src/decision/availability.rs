//! Keeps "unknown" apart from "no" in the answers of external systems.
//!
//! `UserLookup` and `UserResolution` have their own variants for an outage. A login skips an unavailable resolver
//! that did not have the name. If it then fails, it counts as a guess only if some secret was compared and did not match
//! (`LoginObservations::is_outage`).

use tessera_texts::text;

use crate::decision::Refusal;
pub use crate::resolver::failure::Outage;

impl Outage {
    /// Fails a request that cannot do without the answer. `operation` completes "failed to".
    pub(crate) fn refusal(&self, operation: &str) -> Refusal {
        Refusal::Unavailable(text!(error_failed_operation_cause, operation, cause = self))
    }
}

/// An external system's answer. "Not found" and "wrong password" are values of `T`.
///
/// There is deliberately no `ok()`, `unwrap_or_default()` or iterator: each caller decides what an outage means.
#[derive(Clone, Debug, PartialEq, Eq)]
#[must_use]
pub enum Availability<T> {
    Available(T),
    Unavailable(Outage),
}

impl<T> Availability<T> {
    pub(crate) fn map<U>(self, convert: impl FnOnce(T) -> U) -> Availability<U> {
        match self {
            Self::Available(value) => Availability::Available(convert(value)),
            Self::Unavailable(outage) => Availability::Unavailable(outage),
        }
    }

    /// Returns the value, or else [`Outage::refusal`].
    pub(crate) fn needed_to(self, operation: &str) -> Result<T, Refusal> {
        match self {
            Self::Available(value) => Ok(value),
            Self::Unavailable(outage) => Err(outage.refusal(operation)),
        }
    }
}

pub(crate) fn unavailable_resolver(resolver: &str) -> Refusal {
    Refusal::Unavailable(text!(error_resolver_resolver_unavailable, resolver))
}

pub(crate) fn unknown_membership(resolver: &str, group: &str) -> Refusal {
    Refusal::Conflict(text!(error_failed_apply_policy_resolver, resolver, group))
}
