//! Determines which changes a token's owner is told about. Like revocation, this inspects the writes of every decision,
//! so it also covers requests added later.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::revocation::has_new_credential;
use super::revocation::is_enrolled;
use crate::context::Context;
use crate::decide::messages::notice_queue::{self, Priority};
use crate::decide::messages::notifications::may_notify;
use crate::decide::policy_lookup::realm_of_owner;
use crate::decide::stored::message_quota::{Quota, QuotaKind};
use crate::decide::usage::lockout::Lock;
use crate::decision::Stop;
use crate::record::{Key, NoticeV1, Pin, Record, TokenEvent, TokenV1};
use crate::resolver_name::is_local_admin_resolver;
use crate::secret::{Purpose, Sealed, constant_time_eq};
use crate::user::Serial;
use crate::view::TokenChange;

/// The maximum number of serials that one notice lists.
const SERIALS_MAX: usize = 10;
/// A decision that causes more notices than this is a bulk change.
const SINGLE_CHANGE_NOTICES_MAX: usize = 5;

/// An event with the version of the token whose owner it concerns.
type Occurrence = (TokenEvent, Serial, Arc<TokenV1>);

/// Queues one notice per owner and kind of change. Reads nothing for a successful login that changes no token.
pub(crate) fn notify_owners(cx: &mut Context<'_>) -> Result<(), Stop> {
    if !cx.notifies_owners {
        return Ok(());
    }
    let changes = cx.view.token_changes().into_iter().flat_map(|change| classify(cx, change));
    let occurrences: Vec<Occurrence> = changes.chain(new_locks(cx)).collect();
    if occurrences.is_empty() {
        return Ok(());
    }
    let mut notices = group(cx, occurrences);
    let is_job = cx.facts.caller.client.is_empty();
    notices.retain(|notice| is_job || is_within_quota(cx, notice));
    let priority = if notices.is_empty() {
        return Ok(());
    } else if notices.iter().any(|notice| !is_job && !notice.is_by_administrator && !is_lock(notice.event)) {
        Priority::OwnChange
    } else if is_job || notices.len() > SINGLE_CHANGE_NOTICES_MAX {
        Priority::Bulk
    } else {
        Priority::SingleChange
    };
    notice_queue::push(cx, notices, priority)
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
                let pin = has_new_pin(cx, &serial, &before, &after).then_some(TokenEvent::PinChanged);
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

/// Key rotation changes a ciphertext but not its content, and replacing a foreign hash keeps the salt.
fn has_new_pin(cx: &Context<'_>, serial: &Serial, before: &TokenV1, after: &TokenV1) -> bool {
    let open = |pin: &Sealed| cx.facts.keyring.open(Purpose::UserPin, serial.as_str(), pin).ok();
    let differs = |old: Option<&Sealed>, new: Option<&Sealed>| {
        old != new
            && !old
                .and_then(open)
                .zip(new.and_then(open))
                .is_some_and(|(old, new)| constant_time_eq(&old, &new))
    };
    let ((old_salt, old), (new_salt, new)) =
        (salt_or_ciphertext(&before.pin), salt_or_ciphertext(&after.pin));
    old_salt != new_salt || differs(old, new) || differs(before.user_pin.as_ref(), after.user_pin.as_ref())
}

const fn salt_or_ciphertext(pin: &Pin) -> (Option<[u8; 16]>, Option<&Sealed>) {
    match pin {
        Pin::Unset => (None, None),
        Pin::Hashed(hash) => (Some(hash.salt), None),
        Pin::Foreign(foreign) => (Some(foreign.salt), None),
        Pin::Reversible(sealed) => (None, Some(sealed)),
    }
}

fn new_locks<'c>(cx: &'c Context<'_>) -> impl Iterator<Item = Occurrence> + 'c {
    let (state, now) = (cx.view.untracked_state(), cx.facts.now);
    let written: Vec<_> = cx
        .view
        .pending_records()
        .filter_map(|write| {
            let (Key::Usage(serial), Record::Usage(usage)) = write else { return None };
            (usage.fail_count > 0).then_some((serial, usage))
        })
        .collect();
    written.into_iter().filter_map(move |(serial, after)| {
        let Record::Token(token) = state.record(&Key::Token(serial.clone()))?.record else { return None };
        let before = state.usage(serial);
        let is_locked = |usage| Lock::from_usage(token.fail_count_max, usage, now) != Lock::Unlocked;
        (token.active && is_locked(after) && !is_locked(&before))
            .then(|| (TokenEvent::Locked, serial.clone(), token.clone()))
    })
}
