//! The replicated queue of notices about token changes.
//!
//! A change only adds a record. The leader later looks up the address ([`PrepareNotices`]), sends the email and commits
//! the result ([`FinishNotices`]). The outbox is not used, because it drops undeliverable messages and carries OTPs.

use super::notifications::compose_notice;
use crate::audit::AuditRowV1;
use crate::decide::directory::user::{KnownUser, UserLookup, user_by_id};
use crate::decide::prelude::*;
use crate::decision::availability::unavailable_resolver;
use crate::message::{OutgoingMessage, Urgency};
use crate::record::NoticeV1;

/// The maximum number of notices per transaction. After a leader change, at most one batch is sent again.
const BATCH_SIZE_MAX: usize = 25;
/// Keeps notices from pushing a bulk change over the size limit of a transaction.
const NOTICES_PER_CHANGE_MAX: usize = 2500;
const RETRY_SECONDS_MIN: u64 = 5;
const RETRY_SECONDS_MAX: u64 = 900;
const GIVE_UP_SECONDS: u64 = 3 * 86_400;

/// Notices are sent in this order, so that a bulk change cannot delay the warning about a stolen account.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Priority {
    OwnChange,
    SingleChange,
    Bulk,
}

impl Priority {
    /// Returns the queue length at which notices of this priority are dropped.
    const fn queue_len_max(self) -> usize {
        match self {
            Self::OwnChange => 220_000,
            Self::SingleChange => 210_000,
            Self::Bulk => 200_000,
        }
    }

    fn key(self, due_at: UnixMillis, id: u64) -> key::Notice {
        key::Notice(format!("{}{:016x}{id:016x}", self as u8, due_at.0).into())
    }
}

/// Queues notices. The audit row says how many did not fit.
pub(crate) fn push(cx: &mut Context<'_>, notices: Vec<NoticeV1>, priority: Priority) {
    let room = priority.queue_len_max().saturating_sub(queue_len(cx.view.untracked_state()));
    let room = room.min(NOTICES_PER_CHANGE_MAX);
    if notices.len() > room {
        cx.note(&format!("{} notices dropped: queue limit reached", notices.len() - room));
    }
    for notice in notices.into_iter().take(room) {
        store(cx, Arc::new(notice), priority, cx.facts.now);
    }
}

/// Writes under a new key and reads nothing, so that a bulk change never conflicts with the mailer.
fn store(cx: &mut Context<'_>, notice: Arc<NoticeV1>, priority: Priority, due_at: UnixMillis) {
    let key = priority.key(due_at, u64::from_be_bytes(cx.random.bytes()));
    cx.view.put(key, notice);
}

#[must_use]
pub fn queue_len(state: &dyn StateRead) -> usize {
    state.index_len(&IndexKey::Notices)
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NoticeId(key::Notice, Priority);

impl NoticeId {
    #[must_use]
    pub fn urgency(&self) -> Urgency {
        if self.1 == Priority::Bulk { Urgency::Bulk } else { Urgency::Urgent }
    }
}

/// Returns the next batch of notices that are due, most urgent first.
#[must_use]
pub fn due_notices(state: &dyn StateRead, now: UnixMillis) -> Vec<NoticeId> {
    let due =
        [Priority::OwnChange, Priority::SingleChange, Priority::Bulk].into_iter().flat_map(|priority| {
            let last = priority.key(now, u64::MAX);
            let queued = state.records(priority.key(UnixMillis(0), 0));
            queued.map_while(move |(key, _)| (key <= last).then_some(NoticeId(key, priority)))
        });
    due.take(BATCH_SIZE_MAX).collect()
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NoticeResult {
    Sent,
    /// The user no longer exists, has no address, or is not to be notified.
    Skipped,
    /// The notice is tried again later.
    Deferred(String),
    /// The notice waits for the daily budget, however old it is.
    OverBudget,
    Failed(String),
}

/// Composes one second's worth of emails. A notice without an email is returned with its result.
#[derive(Clone, Copy, Debug)]
pub struct PrepareNotices;

impl Request for PrepareNotices {
    type Reply = Vec<(NoticeId, Result<OutgoingMessage, NoticeResult>)>;

    const AUDITED: bool = false;
    const NEEDS_READ_BARRIER: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<Self::Reply, Stop> {
        let state = cx.view.untracked_state();
        let mut emails_left = cx.view.configuration().settings.notices_per_minute().div_ceil(60);
        let (mut batch, mut unavailable) = (Vec::new(), BTreeSet::new());
        for id in due_notices(state, cx.facts.now) {
            let Some(notice) = state.stored(&id.0) else { continue };
            let email = match prepare(cx, &notice, &mut unavailable) {
                Err(Stop::Refuse(refusal)) => Err(NoticeResult::Deferred(refusal.to_string())),
                email => email?.ok_or(NoticeResult::Skipped),
            };
            emails_left -= u32::from(email.is_ok());
            batch.push((id, email));
            if emails_left == 0 {
                break;
            }
        }
        Ok(batch)
    }
}

fn prepare(
    cx: &mut Context<'_>,
    notice: &NoticeV1,
    unavailable: &mut BTreeSet<ResolverSpec>,
) -> Result<Option<OutgoingMessage>, Stop> {
    cx.simulated_client = Some(notice.client.to_string());
    let Some(user) = find_owner(cx, notice, unavailable)? else { return Ok(None) };
    let id = TransactionId::from(notice.changed_at.0.to_string());
    Ok(compose_notice(cx, &user, notice, &id)?.map(|email| email.into_outgoing(cx, id)))
}

/// `unavailable` collects the resolvers that failed, so that a batch waits for each of them only once.
fn find_owner(
    cx: &mut Context<'_>,
    NoticeV1 { owner, realm, .. }: &NoticeV1,
    unavailable: &mut BTreeSet<ResolverSpec>,
) -> Result<Option<KnownUser>, Stop> {
    let has_failed = unavailable.contains(&owner.resolver);
    match if has_failed { None } else { Some(user_by_id(cx, owner)?) } {
        Some(UserLookup::Entry(entry)) => Ok(Some(KnownUser::new(entry, owner.clone(), realm.clone(), ""))),
        Some(UserLookup::Absent) => Ok(None),
        Some(UserLookup::Unavailable(_)) | None => {
            unavailable.insert(owner.resolver.clone());
            Err(unavailable_resolver(name_of(&owner.resolver)).into())
        }
    }
}

/// Records the results of a batch. Each notice that is given up gets an audit row.
#[derive(Clone, Debug, Default)]
pub struct FinishNotices(pub Vec<(NoticeId, NoticeResult)>);

impl Request for FinishNotices {
    type Reply = ();

    const AUDITED: bool = false;

    fn decide(&self, cx: &mut Context<'_>) -> Result<(), Stop> {
        let now = cx.facts.now;
        for (NoticeId(key, priority), result) in &self.0 {
            let Some(notice) = cx.view.get(key) else { continue };
            cx.view.delete(key.clone());
            let age = now.seconds().saturating_sub(notice.changed_at.seconds());
            // Waiting as long as the notice is old doubles the delay with each attempt.
            let retry_at = now.plus_seconds(age.clamp(RETRY_SECONDS_MIN, RETRY_SECONDS_MAX));
            match result {
                NoticeResult::Sent | NoticeResult::Skipped => {}
                NoticeResult::OverBudget => store(cx, notice, *priority, retry_at),
                NoticeResult::Deferred(_) if age < GIVE_UP_SECONDS => store(cx, notice, *priority, retry_at),
                NoticeResult::Deferred(error) | NoticeResult::Failed(error) => cx.rows.push(AuditRowV1 {
                    realm: notice.realm.as_str().into(),
                    serial: notice.serials.first().map_or("", Serial::as_str).into(),
                    action_detail: format!(
                        "event: {}, user ID: {}",
                        notice.event.name(),
                        notice.owner.user_id
                    )
                    .into(),
                    info: format!("failed to notify the owner: {error}").into(),
                    ..AuditRowV1::default()
                }),
            }
        }
        Ok(())
    }
}
