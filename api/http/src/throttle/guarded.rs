//! Runs a request under the rate limits. All client requests reach the node through this module, so no endpoint can bypass
//! the limits.
//!
//! | request | when over the limit |
//! |---|---|
//! | comes from an administrator, or logs in with a verified credential | is never limited |
//! | writes only an audit row | is answered as usual, and counted in a summary row |
//! | changes the state | is discarded, and the client has to wait |
//! | fails, after a day's worth of failures from its address | takes effect as usual, and is counted in a summary row |

use tessera_core::context::dyn_request::{DynRequest, PendingReply, RequestMeta};
use tessera_core::context::{Context, Request};
use tessera_core::decide::protection::dropped_rows::{Sender, is_from_known_relay};
use tessera_core::decision::facts::{Caller, Question};
use tessera_core::decision::{Refusal, Stop};
use tessera_core::user::{Owner, TransactionId};
use tessera_node::RunError;
use tessera_texts::text;
use tokio::time::Instant;

use super::{LimitState, ThrottleReason};
use crate::metrics::Limit;
use crate::rate_limit::writes::WriteKind;
use crate::rate_limit::{self, LimitKey};
use crate::state::SharedState;

/// Runs a request on the node and updates `limit_state`.
pub async fn run<R: Request>(
    shared: &SharedState,
    limit_state: &LimitState,
    request: R,
    caller: &Caller,
) -> Result<Result<R::Reply, Refusal>, RunError> {
    let mut pending = PendingReply::new(&request);
    let reply = run_dyn(shared, limit_state, &mut pending, caller).await?;
    Ok(pending.finish(reply)?)
}

/// Type-erased version of [`run`].
pub(crate) async fn run_dyn(
    shared: &SharedState,
    limit_state: &LimitState,
    request: &mut dyn DynRequest,
    caller: &Caller,
) -> Result<Result<(), Refusal>, RunError> {
    let mut guarded = GuardedRequest { request, shared, limit_state, last: Attempt::default() };
    let arrived = limit_state.observations.lock().arrived.take().unwrap_or_else(Instant::now);
    let result = shared.node.run_dyn(&mut guarded, caller, arrived).await;
    let mut last = guarded.last;
    if let (Err(RunError::Busy(_)), Some((write, true))) = (&result, last.counted_write) {
        // Nothing was written, and a crowd must not use up the allowance of real failures.
        shared.write_limiter.refund(&limit_state.client, write);
    }
    let reply = result?;
    let mut observed = limit_state.observations.lock();
    observed.subjects.append(&mut last.subjects);
    observed.verified_key = last.verified_subject.or(observed.verified_key);
    observed.is_familiar |= last.is_familiar;
    observed.has_issued_challenge |= last.issues_challenge;
    observed.unfamiliar_user = last.unfamiliar_user.or(observed.unfamiliar_user.take());
    observed.throttle_reason = observed.throttle_reason.or(last.throttled);
    observed.has_outage |= last.is_outage || matches!(reply, Err(Refusal::Unavailable(_)));
    observed.has_wrong_guess |= last.has_wrong_guess;
    observed.is_turned_away |= last.is_turned_away;
    Ok(reply)
}

/// Wraps a request and aborts it if the user turns out to have exceeded a rate limit.
///
/// The caller then cannot learn whether a guess was correct, and no OTP is consumed.
struct GuardedRequest<'a> {
    request: &'a mut dyn DynRequest,
    shared: &'a SharedState,
    limit_state: &'a LimitState,
    last: Attempt,
}

/// Observations from the latest attempt. A request is re-evaluated after each `Question` and each write conflict.
#[derive(Default)]
struct Attempt {
    subjects: Vec<LimitKey>,
    verified_subject: Option<LimitKey>,
    issues_challenge: bool,
    is_outage: bool,
    has_wrong_guess: bool,
    is_turned_away: bool,
    is_familiar: bool,
    unfamiliar_user: Option<Owner>,
    throttled: Option<ThrottleReason>,
    /// The write that was counted, and whether it was within the limit. Each request is counted once.
    counted_write: Option<(WriteKind, bool)>,
    is_refunded: bool,
    /// Whether the failure was within the daily allowance, once it has been counted.
    keeps_failure_row: Option<bool>,
    /// Whether the flood is so large that even the allowance for [`WriteKind::SprayingCount`] is used up.
    ignores_unknown_user: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum AttemptOutcome {
    Replied,
    /// The request is rejected and its writes are discarded.
    Refused,
    /// The attempt needs a directory entry. The lookup checks no credential.
    NeedsUser,
    /// The attempt ended with another `Question` or an internal error, so nothing is committed.
    Undecided,
}

impl DynRequest for GuardedRequest<'_> {
    fn meta(&self) -> RequestMeta {
        self.request.meta()
    }

    fn on_delivery_failure(&mut self, challenge: &TransactionId) {
        self.last.is_outage = true;
        self.request.on_delivery_failure(challenge);
    }

    fn queue_key(&self) -> Option<String> {
        self.request.queue_key()
    }

    fn decide(&mut self, cx: &mut Context<'_>) -> Result<(), Stop> {
        let decision = self.request.decide(cx);
        let end = match &decision {
            Ok(()) => AttemptOutcome::Replied,
            Err(Stop::Refuse(_)) => AttemptOutcome::Refused,
            Err(Stop::Ask(
                Question::UserByLogin { .. } | Question::UserById { .. } | Question::UsersById { .. },
            )) => AttemptOutcome::NeedsUser,
            Err(Stop::Ask(_) | Stop::Defect(_)) => AttemptOutcome::Undecided,
        };
        self.last.check(self.shared, self.limit_state, cx, end, self.request.meta().is_audited)?;
        decision
    }
}

/// Returns true for a step that finds out who is logging in, or that follows a familiar user's login.
fn is_auxiliary(limit_state: &LimitState, cx: &Context<'_>, end: AttemptOutcome, is_audited: bool) -> bool {
    let is_read = end == AttemptOutcome::Replied && !is_audited && !cx.changes_state();
    end == AttemptOutcome::NeedsUser
        || (!cx.login.has_origin() && (is_read || limit_state.observations.lock().is_familiar))
}

fn failed_login_kind(cx: &Context<'_>, client: &[LimitKey]) -> WriteKind {
    match (cx.login.source(), client.first()) {
        _ if cx.login.is_blocked() => WriteKind::BlockedLogin,
        (Some(source), Some(LimitKey::Client(address, _))) if source != *address => {
            WriteKind::ReportedLogin(source)
        }
        _ => WriteKind::FailedLogin,
    }
}

fn count_dropped_row(shared: &SharedState, cx: &Context<'_>) {
    shared.metrics.record_limit_exceeded(Limit::Audit);
    let client = cx.facts.caller.client.parse().ok();
    shared.node.dropped_rows().count(Sender { client, source: cx.login.source() });
}

impl Attempt {
    /// Applies the limits to a decision.
    fn check(
        &mut self,
        shared: &SharedState,
        limit_state: &LimitState,
        cx: &mut Context<'_>,
        end: AttemptOutcome,
        is_audited: bool,
    ) -> Result<(), Refusal> {
        self.issues_challenge = end == AttemptOutcome::Replied && cx.issues_challenge();
        if limit_state.client.is_empty() {
            return Ok(());
        }
        (self.is_outage, self.has_wrong_guess) = (cx.login.is_outage(), cx.login.has_wrong_guess());
        self.is_turned_away = cx.login.is_turned_away;
        self.subjects.clear();
        self.subjects.extend(cx.subjects.iter().map(rate_limit::subject_key));
        self.verified_subject = cx.verified_subject.as_ref().map(|verified| {
            let entry = cx.subjects.iter().zip(&self.subjects).find(|(subject, _)| *subject == verified);
            entry.map_or_else(|| rate_limit::subject_key(verified), |(_, key)| *key)
        });
        self.unfamiliar_user = cx.login.user_if_unfamiliar().cloned();
        self.is_familiar = cx.login.is_familiar() || cx.login.is_verified_phone();
        if let Some((key, time)) = limit_state.exceeded_client_limit
            && !self.is_familiar
            && !is_auxiliary(limit_state, cx, end, is_audited)
        {
            self.throttled = Some(ThrottleReason::TooManyFailures(key, time));
            cx.skip_commit();
            return Err(Refusal::RateLimited(text!(error_throttled_too_many_failures)));
        }
        if self.is_familiar {
            for key in self.subjects.iter_mut().chain(&mut self.verified_subject) {
                *key = key.for_familiar_networks();
            }
        }
        // Throttle external queries too, because once an upstream server has checked a password or OTP, that attempt
        // cannot be undone.
        let retry_after =
            if limit_state.may_be_guess { shared.failure_limiter.retry_after(&self.subjects) } else { None };
        self.throttled = retry_after.map(|(key, time)| ThrottleReason::TooManyFailures(key, time));
        if cx.facts.caller.administrator.is_none() {
            self.limit_writes(shared, limit_state, cx, end, is_audited);
        }
        match self.throttled {
            Some(ThrottleReason::TooManyFailures(..)) => {
                Err(Refusal::RateLimited(text!(error_throttled_too_many_failures)))
            }
            Some(ThrottleReason::Writes(_)) => {
                Err(Refusal::RateLimited(text!(error_throttled_too_many_requests)))
            }
            None => Ok(()),
        }
    }

    fn limit_writes(
        &mut self,
        shared: &SharedState,
        limit_state: &LimitState,
        cx: &mut Context<'_>,
        outcome: AttemptOutcome,
        is_audited: bool,
    ) {
        let user = self.subjects.first().copied().or(self.verified_subject);
        let (change, changes_state) =
            (WriteKind::Change(user), outcome == AttemptOutcome::Replied && cx.changes_state());
        // Throttling a user must not depend on whether the code was correct. If only wrong codes were throttled, an
        // attacker could keep guessing without incrementing the fail counter.
        let may_throttle = changes_state || (user.is_some() && is_audited);
        if may_throttle && self.throttled.is_none() && self.counted_write != Some((change, true)) {
            self.throttled =
                shared.write_limiter.retry_after(&limit_state.client, change).map(ThrottleReason::Writes);
        }
        let outcome = if self.throttled.is_some() { AttemptOutcome::Refused } else { outcome };
        let is_success = outcome == AttemptOutcome::Replied && cx.audit.success;
        // A self-service sign-in has no login subject, so it counts towards the write limit. This is intended, because
        // a password alone is enough to create a stored session.
        let is_login = self.verified_subject.is_some_and(|owner| self.subjects.contains(&owner));
        let write = match outcome {
            AttemptOutcome::NeedsUser | AttemptOutcome::Undecided => return,
            AttemptOutcome::Replied if is_success && is_login => {
                // Refund the write that was charged to the write limit when this login's challenge was issued.
                if !std::mem::replace(&mut self.is_refunded, true) {
                    shared.write_limiter.refund(&limit_state.client, change);
                }
                return;
            }
            AttemptOutcome::Replied if changes_state => change,
            AttemptOutcome::Replied | AttemptOutcome::Refused if !is_audited || cx.skips_commit() => {
                return cx.skip_commit();
            }
            AttemptOutcome::Replied | AttemptOutcome::Refused
                if limit_state.may_be_guess && !is_success && !self.is_over_limit() =>
            {
                failed_login_kind(cx, &limit_state.client)
            }
            AttemptOutcome::Replied | AttemptOutcome::Refused => WriteKind::AuditRow(user),
        };
        if !self.charge_write(shared, &limit_state.client, cx, write) {
            cx.login.ignores_unknown_user = self.ignores_unknown_user;
            cx.skip_commit();
        } else if is_audited
            && !is_success
            && !self.issues_challenge
            && (limit_state.may_be_guess || user.is_none())
        {
            self.charge_failure(shared, &limit_state.client, cx, user);
        }
    }

    /// Drops a failure's audit row beyond the daily allowance. Each user of a known gateway or application has their own,
    /// so that a flood through it hides nobody else's failures.
    fn charge_failure(
        &mut self,
        shared: &SharedState,
        client: &[LimitKey],
        cx: &mut Context<'_>,
        user: Option<LimitKey>,
    ) {
        let keeps_row = *self.keeps_failure_row.get_or_insert_with(|| {
            let write = WriteKind::Failure(user.filter(|_| is_from_known_relay(cx)));
            let is_allowed = shared.write_limiter.retry_after(client, write).is_none();
            if is_allowed {
                shared.write_limiter.record_write(client, write);
            } else {
                count_dropped_row(shared, cx);
            }
            is_allowed
        });
        cx.login.is_unaudited = !keeps_row;
    }

    const fn is_over_limit(&self) -> bool {
        matches!(self.throttled, Some(ThrottleReason::Writes(_)))
    }

    /// Counts the write against the rate limit, at most once per request. Returns true if the write is within the
    /// limit.
    fn charge_write(
        &mut self,
        shared: &SharedState,
        client: &[LimitKey],
        cx: &Context<'_>,
        write: WriteKind,
    ) -> bool {
        if let Some((_, is_allowed)) = self.counted_write.filter(|(counted, _)| *counted == write) {
            return is_allowed;
        }
        // State changes were already checked against the limit before this point.
        let is_allowed = matches!(write, WriteKind::Change(_))
            || shared.write_limiter.retry_after(client, write).is_none();
        if is_allowed {
            shared.write_limiter.record_write(client, write);
        } else {
            count_dropped_row(shared, cx);
            self.ignores_unknown_user =
                shared.write_limiter.retry_after(client, WriteKind::SprayingCount).is_some();
            if cx.login.source().is_some() && !cx.login.is_blocked() && !self.ignores_unknown_user {
                shared.write_limiter.record_write(client, WriteKind::SprayingCount);
            }
        }
        self.counted_write = Some((write, is_allowed));
        is_allowed
    }
}
