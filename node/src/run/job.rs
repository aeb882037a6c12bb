//! A request as the loop sees it, without its type.
//!
//! There are more than a hundred types of requests. A loop for each would be megabytes of code and minutes of compiling, and
//! every caller's future would hold all of the loop's.

use tessera_core::context::Request;
use tessera_core::decide::{Rules, Terms};
use tessera_core::user::TransactionId;

/// What the loop needs of a request. The reply stays with whoever made this.
pub(super) struct Job<'a> {
    pub(super) rules: &'a mut Rules<'a>,
    pub(super) terms: Terms,
    pub(super) lane: Option<String>,
    pub(super) lists: bool,
    pub(super) slow: bool,
    pub(super) questions_max: usize,
    /// Filled with the challenges whose messages nobody took.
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
