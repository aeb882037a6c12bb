//! Reads and writes invitation jobs, and moves them from one phase to the next.

use crate::decide::prelude::*;
use crate::decide::stored::invitation_jobs::job_key;
use crate::record::{InvitationJobV1, JobPhase, RecipientV1, RecipientsV1};

pub(super) const RECIPIENTS_PER_CHUNK: u16 = 100;
const DAY_SECONDS: u64 = 86_400;
/// How long a finished job stays listed.
pub(super) const RETENTION_SECONDS: u64 = 30 * DAY_SECONDS;
/// Cleanup starts this long after the last link expires, so that a user who has just opened a link can finish.
const CLEANUP_DELAY_SECONDS: u64 = 3600;
pub(super) const RETRY_DELAY_SECONDS: u64 = 30;
const ROUND_DELAY_SECONDS_MAX: u64 = 3600;

pub(super) fn chunk_key(id: u32, chunk: u32) -> key::InvitationRecipients {
    key::InvitationRecipients(format!("{id}/{chunk}").into())
}

pub(super) fn read_job(cx: &mut Context<'_>, id: u32) -> Option<InvitationJobV1> {
    cx.view.get(&job_key(id)).map(Arc::unwrap_or_clone)
}

pub(super) fn write_job(cx: &mut Context<'_>, job: InvitationJobV1) -> Arc<InvitationJobV1> {
    let job = Arc::new(job);
    cx.view.put(job_key(job.id), job.clone());
    job
}

/// Returns the chunk that the job is working on.
pub(super) fn read_chunk(cx: &mut Context<'_>, job: &InvitationJobV1) -> RecipientsV1 {
    Arc::unwrap_or_clone(cx.view.get(&chunk_key(job.id, job.chunk)).unwrap_or_default())
}

/// Stores the job and its current chunk, and moves on to the next chunk, round or phase if the current one is complete.
///
/// A pass consists of rounds, and each retries the recipients that the round before deferred. So they delay no others.
pub(super) fn save_progress(cx: &mut Context<'_>, mut job: InvitationJobV1, chunk: RecipientsV1) {
    let (round, now) = (job.first_round(&read_chunk(cx, &job)).unwrap_or_default(), cx.facts.now);
    let mut next = job.first_round(&chunk).map(|round| (round, job.chunk));
    cx.view.put(chunk_key(job.id, job.chunk), chunk);
    for index in (job.chunk + 1..job.chunk_count()).chain(0..job.chunk) {
        if next.is_some_and(|(next_round, _)| next_round <= round) {
            break;
        }
        // Chunks change only together with their job, which is already a precondition.
        if let Some(other) = cx.view.untracked_state().stored(&chunk_key(job.id, index)) {
            next = next.into_iter().chain(job.first_round(&other).map(|round| (round, index))).min();
        }
    }
    job.chunk = next.map_or(job.chunk_count(), |(_, index)| index);
    match next {
        None => job.end_pass(now),
        Some((next_round, _)) if next_round > round => {
            let delay = RETRY_DELAY_SECONDS.saturating_mul(2_u64.saturating_pow(round));
            job.due_at = job.due_at.max(now.plus_seconds(delay.min(ROUND_DELAY_SECONDS_MAX)));
            job.last_error.get_or_insert_with(|| "the mail server did not accept some emails".into());
        }
        Some(_) => {}
    }
    write_job(cx, job);
}

impl InvitationJobV1 {
    /// Returns the round in which a recipient is due, or `None` if the pass is complete for the recipient.
    pub(super) fn round_of(&self, recipient: &RecipientV1) -> Option<u32> {
        let round = if self.phase == JobPhase::Revoking { 0 } else { recipient.deferrals };
        (recipient.completed_pass < self.pass).then_some(round)
    }

    pub(super) fn first_round(&self, chunk: &RecipientsV1) -> Option<u32> {
        chunk.recipients.iter().filter_map(|recipient| self.round_of(recipient)).min()
    }

    pub(super) fn chunk_count(&self) -> u32 {
        self.progress.total.div_ceil(RECIPIENTS_PER_CHUNK.into())
    }

    pub(super) fn start_pass(&mut self, phase: JobPhase, now: UnixMillis) {
        (self.phase, self.due_at, self.last_error) = (phase, now, None);
        (self.pass, self.chunk) = (self.pass.saturating_add(1), 0);
    }

    pub(super) fn end_pass(&mut self, now: UnixMillis) {
        self.last_error = None;
        if self.phase == JobPhase::Revoking {
            (self.phase, self.expires_at) = (JobPhase::Finished, Some(now.plus_seconds(RETENTION_SECONDS)));
            return;
        }
        self.phase = JobPhase::Waiting;
        self.due_at = now.plus_seconds(u64::from(self.options.reminder_interval_days) * DAY_SECONDS);
        if self.reminders_left == 0 || self.progress.sent == 0 || self.due_at >= self.links_expire_at {
            (self.reminders_left, self.due_at) =
                (0, self.links_expire_at.plus_seconds(CLEANUP_DELAY_SECONDS));
        }
    }

    #[must_use]
    pub fn next_reminder_at(&self) -> Option<UnixMillis> {
        (self.phase == JobPhase::Waiting && self.reminders_left > 0).then_some(self.due_at)
    }

    /// Returns true if the job is idle and may still have valid links.
    #[must_use]
    pub fn can_remind(&self, now: UnixMillis) -> bool {
        self.phase == JobPhase::Waiting
            && !self.is_cancelled
            && self.progress.sent > 0
            && now < self.links_expire_at
    }
}
