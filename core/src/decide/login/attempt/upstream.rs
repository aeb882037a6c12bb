//! Decides when to query upstream OTP servers.

use super::{CheckResult, Context, TokenChecker};
use crate::decision::Stop;

impl TokenChecker<'_> {
    /// Checks the tokens that need an upstream server. Does nothing if a local token has already matched, so that the
    /// login does not wait for a server that may be down.
    ///
    /// The first match wins, local or upstream, so it does not matter which other servers have responded by then.
    pub(super) fn check_upstream_tokens(&mut self, cx: &mut Context<'_>) -> Result<(), Stop> {
        if self.has_valid_token() {
            return Ok(());
        }
        self.may_query_upstream = true;
        let mut queries = Vec::new();
        for candidate in std::mem::take(&mut self.candidates) {
            if !matches!(candidate.result, CheckResult::Deferred) || self.has_valid_token() {
                self.candidates.push(candidate);
                continue;
            }
            match self.check_token(cx, &candidate.serial) {
                Err(Stop::Ask(question)) => {
                    queries.push(question);
                    self.candidates.push(candidate);
                }
                result => result?,
            }
        }
        if self.has_valid_token() { Ok(()) } else { cx.ask_all(queries) }
    }

    pub(super) fn has_valid_token(&self) -> bool {
        self.candidates.iter().any(|candidate| matches!(candidate.result, CheckResult::Valid { .. }))
    }
}
