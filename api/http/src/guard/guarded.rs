//! Runs a request under the rate limits. All client requests reach the node through [`run`], so no endpoint can bypass
//! them.
//!
//! | request | when over the limit |
//! |---|---|
//! | comes from an administrator, or logs in with a verified credential | is never limited |
//! | writes only an audit row | is answered as usual, without the row |
//! | changes the state | is discarded, and the client has to wait |

use std::sync::{Mutex, PoisonError};

use tessera_core::context::{Context, Request};
use tessera_core::decision::{Refusal, Stop};
use tessera_core::facts::Caller;
use tessera_core::policy::catalogue::access::SystemRight;
use tessera_core::user::TransactionId;
use tessera_node::RunError;

use super::{LimitState, Stopped};
use crate::metrics::Limit;
use crate::rate_limit::writes::Write;
use crate::rate_limit::{self, LimitKey};
use crate::state::Shared;

/// Runs a request on the node and updates `limit_state`.
pub async fn run<R: Request>(
    shared: &Shared,
    limit_state: &LimitState,
    request: R,
    caller: &Caller,
) -> Result<Result<R::Reply, Refusal>, RunError> {
    let guarded = Guarded { request, shared, limit_state, last: Mutex::default() };
    let (reply, _) = shared.node.run_login(&guarded, caller).await?;
    let mut last = guarded.last.into_inner().unwrap_or_else(PoisonError::into_inner);
    let mut found = limit_state.found();
    found.about.append(&mut last.about);
    found.verified = last.verified.or(found.verified);
    found.has_issued_challenge |= last.issues_challenge;
    found.stopped = found.stopped.or(last.stopped);
    Ok(reply)
}

/// Wraps a request and aborts it if its user turns out to be over a limit.
///
/// The caller then cannot learn whether a guess was correct, and no OTP is consumed.
struct Guarded<'a, R> {
    request: R,
    shared: &'a Shared,
    limit_state: &'a LimitState,
    last: Mutex<Attempt>,
}

/// Observations from the latest attempt. A request is decided again after each question and each conflict.
#[derive(Default)]
struct Attempt {
    about: Vec<LimitKey>,
    verified: Option<LimitKey>,
    issues_challenge: bool,
    stopped: Option<Stopped>,
    /// The write that was counted, and whether it was within the limit. Each request is counted once.
    counted: Option<(Write, bool)>,
    is_refunded: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum End {
    Replied,
    /// The writes are discarded.
    Refused,
    /// Ended with a question or an internal error; nothing is committed.
    Open,
}

// Every defaulted trait item must be forwarded to the inner request. A test checks the constants.
#[deny(clippy::missing_trait_methods)]
impl<R: Request> Request for Guarded<'_, R> {
    type Reply = R::Reply;

    const AUDITED: bool = R::AUDITED;
    const LISTS: bool = R::LISTS;
    const SLOW: bool = R::SLOW;
    const QUESTIONS_MAX: usize = R::QUESTIONS_MAX;
    const RIGHT: Option<SystemRight> = R::RIGHT;

    fn undelivered(reply: R::Reply, challenge: &TransactionId) -> R::Reply {
        R::undelivered(reply, challenge)
    }

    fn lane(&self) -> Option<String> {
        self.request.lane()
    }

    fn decide(&self, cx: &mut Context<'_>) -> Result<R::Reply, Stop> {
        let decided = self.request.decide(cx);
        let end = match &decided {
            Ok(_) => End::Replied,
            Err(Stop::Refuse(_)) => End::Refused,
            Err(Stop::Ask(_) | Stop::Defect(_)) => End::Open,
        };
        let mut attempt = self.last.lock().unwrap_or_else(PoisonError::into_inner);
        attempt.check(self.shared, self.limit_state, cx, end, R::AUDITED)?;
        decided
    }
}

impl Attempt {
    /// Applies the limits to a decision. Not generic, because there are over a hundred request types.
    fn check(
        &mut self,
        shared: &Shared,
        limit_state: &LimitState,
        cx: &mut Context<'_>,
        end: End,
        is_audited: bool,
    ) -> Result<(), Refusal> {
        self.issues_challenge = end == End::Replied && cx.issues_challenge();
        if limit_state.client.is_empty() {
            return Ok(());
        }
        self.about.clear();
        self.about.extend(cx.about.iter().map(rate_limit::decided));
        self.verified = cx.verified.as_ref().map(|verified| {
            let known = cx.about.iter().zip(&self.about).find(|(subject, _)| *subject == verified);
            known.map_or_else(|| rate_limit::decided(verified), |(_, who)| *who)
        });
        // This also applies to questions: an upstream server consumes any password or OTP that it is asked to check.
        let waits = if limit_state.is_guarded { shared.refusals.waiting(&self.about) } else { None };
        self.stopped = waits.map(|(who, time)| Stopped::Refusals(who, time));
        if cx.facts.caller.administrator.is_none() {
            self.limit_writes(shared, limit_state, cx, end, is_audited);
        }
        match self.stopped {
            Some(Stopped::Refusals(..)) => Err(Refusal::Other("refused too often, not decided".to_owned())),
            Some(Stopped::Writes(_)) => Err(Refusal::Other("too many requests, not decided".to_owned())),
            None => Ok(()),
        }
    }

    fn limit_writes(
        &mut self,
        shared: &Shared,
        limit_state: &LimitState,
        cx: &mut Context<'_>,
        end: End,
        is_audited: bool,
    ) {
        let user = self.about.first().copied().or(self.verified);
        let (change, changes_state) = (Write::Change(user), end == End::Replied && cx.changes_state());
        // For a user, this must not depend on the result. If only wrong codes were throttled, they would bypass the
        // fail counter.
        let may_wait = changes_state || (user.is_some() && is_audited);
        if may_wait && self.stopped.is_none() && self.counted != Some((change, true)) {
            self.stopped = shared.writes.waiting(&limit_state.client, change).map(Stopped::Writes);
        }
        let end = if self.stopped.is_some() { End::Refused } else { end };
        let is_success = end == End::Replied && cx.audit.success;
        // A self-service sign-in has no subject. It may need only a password, and it stores a session each time.
        let is_login = self.verified.is_some_and(|owner| self.about.contains(&owner));
        let write = match end {
            End::Open => return,
            End::Replied if is_success && is_login => {
                // Refund the write that was counted for this login's challenge.
                if !std::mem::replace(&mut self.is_refunded, true) {
                    shared.writes.refund(&limit_state.client, change);
                }
                return;
            }
            End::Replied if changes_state => change,
            End::Replied | End::Refused if !is_audited => return cx.skip_commit(),
            End::Replied | End::Refused if limit_state.is_guarded && !is_success && !self.is_over_limit() => {
                Write::FailedLogin
            }
            End::Replied | End::Refused => Write::Row(user),
        };
        if !self.count(shared, &limit_state.client, write) {
            cx.skip_commit();
        }
    }

    const fn is_over_limit(&self) -> bool {
        matches!(self.stopped, Some(Stopped::Writes(_)))
    }

    /// Counts the write unless an earlier attempt has; returns true if it is within the limit.
    fn count(&mut self, shared: &Shared, client: &[LimitKey], write: Write) -> bool {
        if let Some((_, is_allowed)) = self.counted.filter(|(counted, _)| *counted == write) {
            return is_allowed;
        }
        // A change that gets here has already passed the limit.
        let is_allowed = matches!(write, Write::Change(_)) || shared.writes.waiting(client, write).is_none();
        if is_allowed {
            shared.writes.count(client, write);
        } else {
            shared.metrics.rate_limited(Limit::Audit);
        }
        self.counted = Some((write, is_allowed));
        is_allowed
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    /// A constant that is not forwarded would silently keep the trait's default.
    #[test]
    fn a_guarded_request_has_all_constants_of_its_own() {
        let constants = |text: &str, head: &str| -> BTreeSet<String> {
            let body = text.split_once(head).unwrap().1.split("\n}").next().unwrap();
            let names = body.lines().filter_map(|line| line.trim().strip_prefix("const ")?.split_once(':'));
            names.map(|(name, _)| name.to_owned()).collect()
        };
        let wanted = constants(include_str!("../../../../core/src/context.rs"), "pub trait Request");
        assert!(wanted.len() >= 4, "{wanted:?}");
        assert_eq!(constants(include_str!("guarded.rs"), "Request for Guarded"), wanted);
    }
}
