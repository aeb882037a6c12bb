//! The leader's requests that advance an invitation job.
//!
//! [`PrepareBatch`] commits the links, the leader sends the emails, and [`RecordDeliveries`] commits the results. If the
//! leader dies in between, its successor sends the same links again. The outbox is not used, because it drops a message
//! that cannot be delivered at once.

use super::invitations::{check_configuration, require_invite_permission};
use super::job_store::{
    RETENTION_SECONDS, RETRY_DELAY_SECONDS, read_chunk, read_job, save_progress, write_job,
};
use super::recipient::{self, Preparation, audit, revoke_link, shorten};
use crate::audit::AuditRowV1;
use crate::decide::directory::login_questions;
use crate::decide::prelude::*;
use crate::decide::stored::invitation_jobs::all_jobs;
use crate::decide::tokens::link_issuer::{issuer_of_job, may_issue};
use crate::message::OutgoingMessage;
use crate::message::REPEATED_ERROR_RECIPIENTS;
use crate::record::{InvitationFailure, InvitationJobV1, JobPhase, RecipientV1};

/// A batch holds one second's worth of emails, up to this limit. After a leader change, at most one batch is sent
/// again.
const BATCH_SIZE_MAX: u32 = 25;
/// An email counts as failed after this many deferrals, so that one mailbox cannot block the job.
const DEFERRALS_MAX: u32 = 5;
/// The limit while the account may be at fault. These rounds take at least 29 hours, so they outlast a daily quota.
const SHARED_DEFERRALS_MAX: u32 = 36;

/// Returns the IDs of the jobs whose next step is due.
#[must_use]
pub fn due_jobs(state: &dyn StateRead, now: UnixMillis) -> Vec<u32> {
    all_jobs(state).iter().filter(|job| is_due(job, now)).map(|job| job.id).collect()
}

/// Returns the IDs of the jobs that wait after an error.
#[must_use]
pub fn delayed_jobs(state: &dyn StateRead) -> Vec<u32> {
    all_jobs(state).iter().filter(|job| job.last_error.is_some()).map(|job| job.id).collect()
}

fn is_due(job: &InvitationJobV1, now: UnixMillis) -> bool {
    job.phase != JobPhase::Finished && job.due_at <= now
}

/// Identifies the recipients of a batch, so that a late or repeated result cannot be applied to other recipients.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BatchId {
    job: u32,
    pass: u32,
    chunk: u32,
}

impl BatchId {
    const fn for_job(job: &InvitationJobV1) -> Self {
        Self { job: job.id, pass: job.pass, chunk: job.chunk }
    }
}

#[derive(Clone, Debug)]
pub struct Batch {
    pub id: BatchId,
    /// Each email with the position of its recipient in the chunk.
    pub emails: Vec<(usize, OutgoingMessage)>,
}

/// Performs a job's next step if it is due, and returns the emails to send.
#[derive(Clone, Copy, Debug)]
pub struct PrepareBatch {
    pub job: u32,
}

impl Request for PrepareBatch {
    type Reply = Option<Batch>;

    const AUDITED: bool = false;
    const QUESTIONS_MAX: usize = 4096;

    fn decide(&self, cx: &mut Context<'_>) -> Result<Option<Batch>, Stop> {
        let now = cx.facts.now;
        let Some(mut job) = read_job(cx, self.job).filter(|job| is_due(job, now)) else { return Ok(None) };
        if job.phase == JobPhase::Waiting {
            job.start_pass(
                if job.reminders_left > 0 { JobPhase::Reminding } else { JobPhase::Revoking },
                now,
            );
            job.reminders_left = job.reminders_left.saturating_sub(1);
        }
        if job.phase == JobPhase::Revoking {
            revoke_chunk(cx, job);
            return Ok(None);
        }
        match prepare_emails(cx, job.clone()) {
            Err(Stop::Refuse(refusal)) => {
                cx.discard_changes();
                postpone(&mut job, &refusal.to_string(), now);
                write_job(cx, job);
                Ok(None)
            }
            batch => Ok(Some(batch?).filter(|batch| !batch.emails.is_empty())),
        }
    }
}

fn revoke_chunk(cx: &mut Context<'_>, job: InvitationJobV1) {
    let mut chunk = read_chunk(cx, &job);
    for recipient in &mut chunk.recipients {
        revoke_link(cx, recipient);
        recipient.completed_pass = job.pass;
    }
    chunk.expires_at = Some(cx.facts.now.plus_seconds(RETENTION_SECONDS));
    save_progress(cx, job, chunk);
}

fn prepare_emails(cx: &mut Context<'_>, mut job: InvitationJobV1) -> Result<Batch, Stop> {
    let configuration = cx.view.configuration();
    let issuer = issuer_of_job(cx, &job)?;
    if !may_issue(cx, issuer, job.started_at, |cx| {
        require_invite_permission(cx, &job.realm, job.options.token_type)
    })? {
        let info = format!(
            "invitation job {}: revoked, because {} could no longer start it",
            job.id, job.started_by
        );
        cx.rows.push(AuditRowV1 {
            realm: job.realm.as_str().into(),
            info: info.into(),
            ..AuditRowV1::default()
        });
        (job.is_cancelled, job.reminders_left) = (true, 0);
        job.start_pass(JobPhase::Revoking, cx.facts.now);
        return Ok(Batch { id: BatchId::for_job(&write_job(cx, job)), emails: Vec::new() });
    }
    check_configuration(&configuration)?;
    cx.simulated_client = Some(job.client.to_string());
    let mut chunk = read_chunk(cx, &job);
    if job.phase == JobPhase::Reminding {
        for recipient in chunk.recipients.iter_mut().filter(|recipient| recipient.serial.is_none()) {
            recipient.completed_pass = job.pass;
        }
    }
    let rate = job.options.emails_per_minute.max(1);
    let size = usize::try_from((rate / 60).clamp(1, BATCH_SIZE_MAX)).unwrap_or(1);
    let round = job.first_round(&chunk).unwrap_or_default();
    let open = chunk
        .recipients
        .iter_mut()
        .enumerate()
        .filter(|(_, recipient)| job.round_of(recipient) == Some(round));
    let selected: Vec<_> = open.take(size).collect();
    // Look up all users first, because each later lookup would restart the decision.
    let specs = Vec::from_iter(configuration.resolvers_of(&job.realm));
    let lookups =
        selected.iter().flat_map(|(_, recipient)| login_questions(cx, &specs, &recipient.login)).collect();
    cx.ask_all(lookups)?;

    let (mut batch, mut seen) = (Batch { id: BatchId::for_job(&job), emails: Vec::new() }, BTreeSet::new());
    job.due_at = cx.facts.now;
    for (position, recipient) in selected {
        match recipient::prepare(cx, &mut job, recipient, &mut seen)? {
            Preparation::Send(email) => {
                job.due_at = UnixMillis(job.due_at.0.saturating_add(60_000_u32.div_ceil(rate).into()));
                batch.emails.push((position, *email));
            }
            Preparation::Skip => {
                job.progress.skipped += u32::from(job.phase == JobPhase::Inviting);
                complete(&job, recipient);
            }
            Preparation::Fail(failure) => fail(cx, &mut job, recipient, failure),
        }
    }
    save_progress(cx, job, chunk);
    Ok(batch)
}

const fn complete(job: &InvitationJobV1, recipient: &mut RecipientV1) {
    (recipient.completed_pass, recipient.deferrals) = (job.pass, 0);
}

/// Records a failure. If only a reminder failed, the link stays valid, because the user has already received it.
fn fail(
    cx: &mut Context<'_>,
    job: &mut InvitationJobV1,
    recipient: &mut RecipientV1,
    failure: InvitationFailure,
) {
    audit(cx, job, recipient, Err(&failure.to_string()));
    complete(job, recipient);
    if job.phase == JobPhase::Inviting {
        revoke_link(cx, recipient);
        (recipient.serial, recipient.failure) = (None, Some(failure));
        job.progress.failed += 1;
    }
}

/// Moves a recipient to the next round, or gives up.
fn defer(cx: &mut Context<'_>, job: &mut InvitationJobV1, recipient: &mut RecipientV1, error: &str) {
    recipient.deferrals += 1;
    if recipient.deferrals >= deferrals_max(job) {
        fail(cx, job, recipient, InvitationFailure::Delivery(shorten(error)));
        return;
    }
    job.last_error = Some(shorten(error));
    audit(cx, job, recipient, Err(&format!("email deferred: {}", shorten(error))));
    // The next round may be days away. Until then, the link must neither age nor make the user appear invited.
    if job.phase == JobPhase::Inviting {
        revoke_link(cx, recipient);
        recipient.serial = None;
    }
}

/// If all but one or two recipients are done, the account is unlikely to be the cause of an unclear error.
fn deferrals_max(job: &InvitationJobV1) -> u32 {
    let progress = job.progress;
    let left = progress.total.saturating_sub(progress.sent + progress.skipped + progress.failed);
    if usize::try_from(left).is_ok_and(|left| left < REPEATED_ERROR_RECIPIENTS) {
        DEFERRALS_MAX
    } else {
        SHARED_DEFERRALS_MAX
    }
}

fn postpone(job: &mut InvitationJobV1, error: &str, now: UnixMillis) {
    job.last_error = Some(shorten(error));
    job.due_at = job.due_at.max(now.plus_seconds(RETRY_DELAY_SECONDS));
}

/// The result of sending one email.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Delivery {
    Sent,
    /// The mail server rejected the recipient permanently.
    Rejected(String),
    /// The error may concern the recipient or the account. It is repeated if several recipients in a row got one.
    Unclear {
        error: String,
        is_repeated: bool,
    },
    /// The mail server is unreachable or rejects the account.
    ServerUnavailable(String),
    /// The daily budget of every provider is used up.
    OverBudget(String),
}

impl Delivery {
    /// Returns true if the next email would probably fail too.
    #[must_use]
    pub const fn pauses_job(&self) -> bool {
        matches!(
            self,
            Self::Unclear { is_repeated: true, .. } | Self::ServerUnavailable(_) | Self::OverBudget(_)
        )
    }
}

/// Records the results of a batch. An email without a result is sent again with the next batch.
#[derive(Clone, Debug)]
pub struct RecordDeliveries {
    pub batch: BatchId,
    pub results: Vec<(usize, Delivery)>,
}

impl Request for RecordDeliveries {
    type Reply = ();

    const AUDITED: bool = false;

    fn decide(&self, cx: &mut Context<'_>) -> Result<(), Stop> {
        let is_current = |job: &InvitationJobV1| BatchId::for_job(job) == self.batch && !job.is_cancelled;
        let Some(mut job) = read_job(cx, self.batch.job).filter(is_current) else { return Ok(()) };
        let mut chunk = read_chunk(cx, &job);
        job.last_error = None;
        for (position, delivery) in &self.results {
            let recipient = chunk.recipients.get_mut(*position);
            let Some(recipient) = recipient.filter(|recipient| recipient.completed_pass < job.pass) else {
                continue;
            };
            match delivery {
                Delivery::Sent if job.phase == JobPhase::Inviting => {
                    job.progress.sent += 1;
                    complete(&job, recipient);
                }
                Delivery::Sent => {
                    job.progress.reminders_sent = job.progress.reminders_sent.saturating_add(1);
                    audit(cx, &job, recipient, Ok("reminder sent"));
                    complete(&job, recipient);
                }
                Delivery::ServerUnavailable(error) | Delivery::OverBudget(error) => {
                    postpone(&mut job, error, cx.facts.now);
                }
                Delivery::Unclear { error, is_repeated } => {
                    defer(cx, &mut job, recipient, error);
                    if *is_repeated {
                        postpone(&mut job, error, cx.facts.now);
                    }
                }
                Delivery::Rejected(error) => {
                    fail(cx, &mut job, recipient, InvitationFailure::Delivery(shorten(error)));
                }
            }
        }
        save_progress(cx, job, chunk);
        Ok(())
    }
}
