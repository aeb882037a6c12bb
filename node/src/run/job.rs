//! A type-erased request.
//!
//! There are over a hundred request types. Monomorphizing the loop for each would add megabytes of code and minutes of
//! compile time, and every caller's future would embed the loop's.

use tessera_core::context::Request;
use tessera_core::decide::{Rules, Terms};
use tessera_core::user::TransactionId;

/// The parts of a request that the loop needs. The typed reply stays with the caller.
pub(super) struct Job<'a> {
    pub(super) rules: &'a mut Rules<'a>,
    pub(super) terms: Terms,
    pub(super) lane: Option<String>,
    pub(super) lists: bool,
    pub(super) slow: bool,
    pub(super) questions_max: usize,
    /// Collects the challenges whose messages could not be delivered.
    pub(super) undelivered: Vec<TransactionId>,
}

impl<'a> Job<'a> {
    pub(super) fn of<R: Request>(request: &R, rules: &'a mut Rules<'a>) -> Self {
        Self {
            rules,
            terms: Terms::of::<R>(),
            lane: request.lane(),
            lists: R::LISTS,
            slow: R::SLOW,
            questions_max: R::QUESTIONS_MAX,
            undelivered: Vec::new(),
        }
    }
}
