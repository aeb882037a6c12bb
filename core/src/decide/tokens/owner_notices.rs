//! Determines which changes a token's owner is told about. Like revocation, this inspects the writes of every decision,
//! so it also covers requests added later.

use super::revocation::{has_new_credential, is_enrolled};
use crate::context::view::TokenChange;
use crate::decide::messages::notice_queue::{self, Priority};
use crate::decide::messages::notifications::may_notify;
use crate::decide::policy_lookup::realm_of_owner;
use crate::decide::prelude::*;
use crate::decide::stored::message_quota::{Quota, QuotaKind};
use crate::decide::usage::lockout::Lock;
use crate::record::{NoticeV1, TokenEvent};
use crate::secret::{Sealed, constant_time_eq};

/// The maximum number of serials that one notice lists.
const SERIALS_MAX: usize = 10;
/// A decision that causes more notices than this is a bulk change.
const SINGLE_CHANGE_NOTICES_MAX: usize = 5;

/// An event with the version of the token whose owner it concerns.
type Occurrence = (TokenEvent, Serial, Arc<TokenV1>);

/// Queues one notice per owner and kind of change. Reads nothing for a successful login that changes no token.
pub(crate) fn notify_owners(cx: &mut Context<'_>) {
    // After the deletion of a realm, a notice for each owner would not fit into the transaction.
    if matches!(cx.intent, Intent::Migration | Intent::Move | Intent::ResolverReplacement)
        || cx.view.written_keys().any(|key| matches!(key, Key::Realm(_)) && cx.view.peek(key).is_none())
    {
        return;
    }
    let changes = cx.view.token_changes().into_iter().flat_map(|change| classify(cx, change));
    let occurrences: Vec<Occurrence> =
        changes.chain(cx.view.pending_records().filter_map(|write| new_lock(cx, write))).collect();
    if occurrences.is_empty() {
        return;
    }
    let mut notices = group(cx, occurrences);
    let is_job = cx.facts.caller.is_internal();
    notices.retain(|notice| is_job || is_within_quota(cx, notice));
    let priority = if notices.is_empty() {
        return;
    } else if notices.iter().any(|notice| !is_job && !notice.is_by_administrator && !is_lock(notice.event)) {
        Priority::OwnChange
    } else if is_job || notices.len() > SINGLE_CHANGE_NOTICES_MAX {
        Priority::Bulk
    } else {
        Priority::SingleChange
    };
    notice_queue::push(cx, notices, priority);
}

const fn is_lock(event: TokenEvent) -> bool {
    matches!(event, TokenEvent::Locked | TokenEvent::LockedElsewhere)
}

/// Anyone can cause a lock, so locks have a quota of their own and cannot suppress other notices.
fn is_within_quota(cx: &mut Context<'_>, notice: &NoticeV1) -> bool {
    if is_lock(notice.event) {
        return Quota::for_lock_notices(&notice.owner).consume(cx, QuotaKind::LockNotice).is_ok();
    }
    let is_allowed =
        notice.is_by_administrator || Quota::for_owner(&notice.owner).consume(cx, QuotaKind::Notice).is_ok();
    if !is_allowed {
        cx.note("owner not notified: too many notices");
    }
    is_allowed
}

fn group(cx: &mut Context<'_>, occurrences: Vec<Occurrence>) -> Vec<NoticeV1> {
    let configuration = cx.view.configuration();
    let mut notices = BTreeMap::new();
    for (event, serial, token) in
        occurrences.into_iter().filter(|(event, ..)| may_notify(&configuration, *event))
    {
        // Local administrators have no address.
        let Some(owner) = token.owner.as_ref().filter(|owner| !is_local_admin_resolver(&owner.resolver))
        else {
            continue;
        };
        let Some(realm) = realm_of_owner(cx, &token, owner) else { continue };
        let notice = notices.entry((owner.clone(), event)).or_insert_with(|| NoticeV1 {
            owner: owner.clone(),
            realm,
            event,
            serials: Vec::new(),
            client: cx.facts.caller.client.as_str().into(),
            // A service account that submits a login acts for the user.
            is_by_administrator: cx.facts.caller.administrator.is_some() && cx.subjects.is_empty(),
            changed_at: cx.facts.now,
        });
        if notice.serials.len() < SERIALS_MAX {
            notice.serials.push(serial);
        }
    }
    notices.into_values().collect()
}

/// A token counts as a login method only while it has an owner and its enrollment is complete.
fn classify(cx: &Context<'_>, TokenChange { serial, before, after }: TokenChange) -> Vec<Occurrence> {
    let is_method = |token: &Arc<TokenV1>| token.owner.is_some() && is_enrolled(token);
    // Disabling an unfinished token ends its enrollment without completing it.
    let is_cancelled = |token: &Arc<TokenV1>| {
        !token.active && before.as_ref().is_some_and(|old| old.owner == token.owner && !is_enrolled(old))
    };
    let after = after.filter(|token| is_method(token) && !is_cancelled(token));
    match (before.filter(is_method), after) {
        (Some(before), Some(after)) if before.owner == after.owner => {
            let events = if has_new_credential(cx, &serial, &before, &after) {
                [Some(TokenEvent::Replaced), None]
            } else {
                let switch = if after.active { TokenEvent::Enabled } else { TokenEvent::Disabled };
                let has_new_pin = has_new_pin(cx, &serial, &before, &after)
                    || plaintexts_differ(cx, &serial, before.user_pin.as_ref(), after.user_pin.as_ref());
                let pin = has_new_pin.then_some(TokenEvent::PinChanged);
                [(before.active != after.active).then_some(switch), pin]
            };
            events.into_iter().flatten().map(|event| (event, serial.clone(), after.clone())).collect()
        }
        (before, after) => [(TokenEvent::Removed, before), (TokenEvent::Added, after)]
            .into_iter()
            .filter_map(|(event, token)| Some((event, serial.clone(), token?)))
            .collect(),
    }
}

/// Neither a key rotation nor the replacement of a foreign hash counts as a new PIN.
pub(crate) fn has_new_pin(cx: &Context<'_>, serial: &Serial, before: &TokenV1, after: &TokenV1) -> bool {
    match (&before.pin, &after.pin) {
        (Pin::Foreign(old), Pin::Foreign(new)) => old.salt != new.salt,
        (Pin::Foreign(old), Pin::Hashed(new)) => old.salt != new.salt,
        (Pin::Reversible(old), Pin::Reversible(new)) => plaintexts_differ(cx, serial, Some(old), Some(new)),
        (old, new) => old != new,
    }
}

fn plaintexts_differ(cx: &Context<'_>, serial: &Serial, old: Option<&Sealed>, new: Option<&Sealed>) -> bool {
    let open = |pin: &Sealed| cx.facts.keyring.open(Purpose::UserPin, serial.as_str(), pin).ok();
    old != new
        && !old.and_then(open).zip(new.and_then(open)).is_some_and(|(old, new)| constant_time_eq(&old, &new))
}

/// Returns the lock that a write causes, if any.
fn new_lock(cx: &Context<'_>, (key, record): (&Key, &Record)) -> Option<Occurrence> {
    let (event, serial) = match (key, record) {
        (Key::Usage(serial), Record::Usage(usage)) if usage.fail_count > 0 => (TokenEvent::Locked, serial),
        (Key::UnfamiliarFailures(serial), _) => (TokenEvent::LockedElsewhere, serial),
        _ => return None,
    };
    let (state, now) = (cx.view.untracked_state(), cx.facts.now);
    let token = state.stored_token(serial)?;
    let limit = token.fail_count_max;
    let is_locked = |record: &Record| {
        matches!(record, Record::Usage(usage) if Lock::from_usage(limit, usage, now) != Lock::Unlocked)
            || matches!(record, Record::UnfamiliarFailures(failures) if failures.is_locked(limit, now))
    };
    let is_new = is_locked(record) && !state.record(key).is_some_and(|slot| is_locked(&slot.record));
    (is_new && token.active).then(|| (event, serial.clone(), token))
}
