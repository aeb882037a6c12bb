//! Keeps the previous state of changed tokens, for [`crate::decide::undo`].

use crate::context::view::TokenChange;
use crate::decide::enrollment::pending::{is_pending, open_invitation};
use crate::decide::prelude::*;
use crate::decide::usage::lockout::is_lock_state_key;
use crate::record::token_info::LOST;
use crate::record::{InfoValue, OperationV1, TokenInfo, TypedKey, UndoAction, UndoEntryV1, UndoStatus};

/// Entries per token. A further change drops the oldest.
const ENTRIES_PER_TOKEN_MAX: usize = 8;
/// A user's own deletions are kept only while the user has fewer entries, so that no user can fill the journal.
const ENTRIES_PER_USER_MAX: usize = 10;
/// The share of a transaction's 4 MiB that entries may take.
pub(crate) const BYTES_PER_TRANSACTION_MAX: usize = 3 * 1024 * 1024;
/// An estimate for an entry's key, names, PIN and numbers.
const ENTRY_BASE_BYTES: usize = 400;
const DAY: u64 = 86_400;

/// Makes the request's pending token changes of this kind undoable. Call it once, after changing the tokens.
pub(crate) fn record(cx: &mut Context<'_>, action: UndoAction) {
    let operation = current_operation(cx);
    record_as(cx, &operation, action);
}

/// Like [`record`], for a background job. Transactions that pass the same `operation` are undone together.
pub(crate) fn record_as(cx: &mut Context<'_>, operation: &OperationV1, action: UndoAction) {
    let changes = changed_tokens(cx, action);
    push_all(cx, operation, action, changes);
}

/// Like [`record`], for a change that revokes the open invitations among `serials`. Their entries cannot be undone, but
/// let a restore say what it leaves out.
pub(crate) fn record_with_invitations(cx: &mut Context<'_>, action: UndoAction, serials: &[Serial]) {
    let (operation, mut tokens) = (current_operation(cx), changed_tokens(cx, action));
    for serial in BTreeSet::from_iter(serials) {
        tokens.extend(open_invitation(cx, serial).map(|token| (serial.clone(), token)));
    }
    push_all(cx, &operation, action, tokens);
}

/// Keeps the tokens whose seeds an import has just replaced.
pub(crate) fn record_replacements(cx: &mut Context<'_>, serials: &BTreeSet<Serial>) {
    if !serials.is_empty() {
        let (operation, mut tokens) = (current_operation(cx), changed_tokens(cx, UndoAction::Replace));
        tokens.retain(|(serial, _)| serials.contains(serial));
        push_all(cx, &operation, UndoAction::Replace, tokens);
    }
}

fn changed_tokens(cx: &Context<'_>, action: UndoAction) -> Vec<(Serial, Arc<TokenV1>)> {
    let changes = cx.view.token_changes().into_iter().filter_map(|TokenChange { serial, before, after }| {
        // The links of a pending enrollment are revoked for good, so the token would be useless.
        let before = before.filter(|before| !is_pending(before))?;
        is_change_of_kind(action, &before, after.as_deref()).then_some((serial, before))
    });
    changes.collect()
}

/// Keeps a token that its owner has just deleted.
pub(crate) fn record_removal_by_owner(cx: &mut Context<'_>, token: &TokenV1) {
    let Some(owner) = token.owner.clone() else { return };
    if cx.view.untracked_state().index_len(&IndexKey::UndoOfOwner(owner)) < ENTRIES_PER_USER_MAX {
        let id = format!("{:016x}", u64::from_be_bytes(cx.random.bytes())).into();
        record_as(cx, &OperationV1 { id, actor: "selfservice".into(), resolver: None }, UndoAction::Remove);
    }
}

/// Records that disabled tokens are disabled again, so that undoing only the earlier change does not enable them.
/// Call it before changing the tokens.
pub(crate) fn record_repeated_disable(cx: &mut Context<'_>, serials: &[Serial]) {
    let operation = current_operation(cx);
    let mut repeated = Vec::new();
    for serial in BTreeSet::from_iter(serials) {
        let Some(token) = cx.view.token(serial).filter(|token| !token.active) else { continue };
        let entries = entries_of(cx, serial);
        let is_retry = entries.last().is_some_and(|newest| newest.operation == operation);
        let mut restorable = entries.iter().rev().take_while(|entry| entry.status != UndoStatus::Superseded);
        if !is_retry && restorable.any(|entry| entry.token.active) {
            // Rewriting the token makes this conflict with a concurrent restore, and with other new entries.
            cx.view.put(key::Token(serial.clone()), token.clone());
            repeated.push((serial.clone(), token));
        }
    }
    push_all(cx, &operation, UndoAction::Disable, repeated);
}

/// Prevents all changes made to a token so far from being undone.
pub(crate) fn supersede(cx: &mut Context<'_>, serial: &Serial) {
    if let Some(newest) = entries_of(cx, serial).pop().filter(|entry| entry.status != UndoStatus::Superseded)
    {
        put(cx, UndoEntryV1 { status: UndoStatus::Superseded, ..Arc::unwrap_or_clone(newest) });
    }
}

/// Like [`supersede`], after a token got another state or PIN. A replaced seed has no other copy, so it stays
/// restorable, with the token's block and its owner's new PIN.
pub(crate) fn supersede_except_seeds(cx: &mut Context<'_>, serial: &Serial, has_new_pin: bool) {
    let Some(token) = cx.view.token(serial) else { return };
    let mut entries = entries_of(cx, serial);
    while let Some(entry) = entries.pop().filter(|entry| entry.status != UndoStatus::Superseded) {
        let mut entry = Arc::unwrap_or_clone(entry);
        if entry.action == UndoAction::Replace {
            entry.token.active &= token.active;
            entry.token.info.extend(token.info.get(LOST).map(|mark| (LOST.into(), mark.clone())));
            if has_new_pin && entry.token.owner == token.owner {
                entry.token.pin = token.pin.clone();
            }
            put(cx, entry);
        } else if entry.action == UndoAction::Disable
            && entries.iter().any(|earlier| earlier.action == UndoAction::Replace)
        {
            // If it were superseded, it would block the replacement before it.
            cx.view.delete(key_of(&entry));
        } else {
            return put(cx, UndoEntryV1 { status: UndoStatus::Superseded, ..entry });
        }
    }
}

/// Extends the blocking of a user to the tokens that a restore could give back to the user.
pub(crate) fn block_former_tokens(cx: &mut Context<'_>, owner: &Owner) {
    let operation = current_operation(cx);
    for (_, entry) in cx.view.members::<key::Undo>(&IndexKey::UndoOfOwner(owner.clone())) {
        let stored = cx.view.committed_token(&entry.serial);
        let is_owned = stored.is_some_and(|token| token.owner.as_ref() == Some(owner));
        if !is_owned && entry.status == UndoStatus::Restorable && entry.operation != operation {
            put(cx, UndoEntryV1 { status: UndoStatus::OwnerBlocked, ..Arc::unwrap_or_clone(entry) });
        }
    }
}

/// Returns a token's committed entries, oldest first, including expired ones.
///
/// The scan is not a precondition. Reading the token is enough, because every new entry comes with a write to it.
pub(crate) fn entries_of(cx: &mut Context<'_>, serial: &Serial) -> Vec<Arc<UndoEntryV1>> {
    let stored = entries_from(cx.view.untracked_state(), serial).take_while(|entry| entry.serial == *serial);
    stored.filter_map(|entry| cx.view.get(&key_of(&entry))).collect()
}

/// Returns the entries in order of serial and sequence, starting at the serial `from`.
pub(crate) fn entries_from<'a>(
    state: &'a dyn StateRead,
    from: &Serial,
) -> impl Iterator<Item = Arc<UndoEntryV1>> + use<'a> {
    state.records(key::Undo(from.as_str().into())).map(|(_, entry)| entry)
}

pub(crate) fn key_of(entry: &UndoEntryV1) -> key::Undo {
    // Serials have no control characters, so the separator keeps the entries of a serial together.
    key::Undo(format!("{}\0{:08x}", entry.serial, entry.sequence).into())
}

fn put(cx: &mut Context<'_>, entry: UndoEntryV1) {
    put_with_current_key(cx, key_of(&entry).into(), Record::Undo(Arc::new(entry)));
}

/// Stores a record whose secrets come from another record. A key rotation in progress visits each record once, and
/// would miss a secret that moves to a record that it has already passed.
pub(crate) fn put_with_current_key(cx: &mut Context<'_>, key: Key, record: Record) {
    let keyring = cx.facts.keyring;
    let resealed = record.reseal(&key, &mut |purpose, identity, sealed| {
        if sealed.key == keyring.active() {
            return Ok(None);
        }
        cx.seal(purpose, identity, &keyring.open(purpose, identity, sealed)?).map(Some)
    });
    // A corrupt secret must not prevent the removal of its token.
    cx.view.put(key, resealed.ok().flatten().unwrap_or(record));
}

/// Estimates the encoded size of an entry that keeps `token`.
pub(crate) fn estimated_bytes(token: &TokenV1) -> usize {
    let info = token.info.iter().map(|(key, value)| match value {
        InfoValue::Text(text) | InfoValue::Json(text) => key.len() + text.len(),
        InfoValue::Integer(_) => key.len(),
    });
    let secrets = token.seed.iter().chain(&token.user_pin).map(|sealed| sealed.ciphertext.len());
    ENTRY_BASE_BYTES + token.description.len() + info.chain(secrets).sum::<usize>()
}

fn current_operation(cx: &Context<'_>) -> OperationV1 {
    let caller = cx.facts.caller;
    let administrator = caller.administrator.as_ref();
    OperationV1 {
        id: caller.operation.as_deref().unwrap_or(&caller.request_id).into(),
        actor: administrator.map_or("", |administrator| &administrator.login).into(),
        resolver: administrator.map(|administrator| administrator.resolver.clone()),
    }
}

fn is_change_of_kind(action: UndoAction, before: &TokenV1, after: Option<&TokenV1>) -> bool {
    let Some(after) = after else { return action == UndoAction::Remove };
    match action {
        UndoAction::Remove => false,
        UndoAction::Disable => before.active && !after.active,
        UndoAction::Unassign | UndoAction::Reassign => {
            before.owner.is_some() && (before.owner != after.owner || before.realms != after.realms)
        }
        UndoAction::SetRealms => before.realms != after.realms,
        UndoAction::Replace => before.seed != after.seed,
    }
}

/// Adds an entry for each token. A full journal never fails the request, which may be blocking a stolen token.
fn push_all(
    cx: &mut Context<'_>,
    operation: &OperationV1,
    action: UndoAction,
    tokens: Vec<(Serial, Arc<TokenV1>)>,
) {
    if tokens.is_empty() {
        return;
    }
    let configuration = cx.view.configuration();
    let days = u64::from(configuration.settings.undo_days());
    let stored = cx.view.untracked_state().index_len(&IndexKey::Undo);
    let room = if days == 0 { 0 } else { configuration.settings.undo_changes_max().saturating_sub(stored) };
    let (total, mut kept, mut bytes) = (tokens.len(), 0, 0);
    for (serial, before) in tokens {
        let token = kept_token(action, Arc::unwrap_or_clone(before));
        bytes += estimated_bytes(&token);
        if kept == room || bytes > BYTES_PER_TRANSACTION_MAX {
            supersede(cx, &serial);
            continue;
        }
        let entry = UndoEntryV1 {
            usage: kept_usage(cx, action, &serial),
            serial,
            sequence: 0,
            operation: operation.clone(),
            action,
            status: if is_pending(&token) { UndoStatus::Superseded } else { UndoStatus::Restorable },
            at: cx.facts.now,
            expires_at: cx.facts.now.plus_seconds(days * DAY),
            token,
        };
        push(cx, entry);
        kept += 1;
    }
    if days > 0 && kept < total {
        cx.note(&format!("undo limit reached: {} of {total} changes cannot be undone", total - kept));
    }
}

/// Lets up to `limit` entries restore their tokens to the owners' new accounts. Undo reports any others as skipped.
pub(crate) fn move_accounts(
    cx: &mut Context<'_>,
    limit: usize,
    new_owner: impl Fn(&TokenV1) -> Option<Owner>,
) {
    let state = cx.view.untracked_state();
    let moving = state.index(&IndexKey::Undo).1.into_iter().filter_map(|key| {
        let key = key::Undo::from_key(&key)?;
        new_owner(&state.stored(&key)?.token).map(|owner| (key, owner))
    });
    for (key, owner) in moving.take(limit) {
        if let Some(mut entry) = cx.view.get(&key) {
            Arc::make_mut(&mut entry).token.owner = Some(owner);
            cx.view.put(key, entry);
        }
    }
}

fn push(cx: &mut Context<'_>, mut entry: UndoEntryV1) {
    let earlier = entries_of(cx, &entry.serial);
    if let Some(previous) = earlier.last() {
        entry.sequence = previous.sequence.saturating_add(1);
        // If this entry expired first, the previous one would look like the token's latest change.
        entry.expires_at = entry.expires_at.max(previous.expires_at);
    }
    for oldest in earlier.iter().rev().skip(ENTRIES_PER_TOKEN_MAX - 1) {
        cx.view.delete(key_of(oldest));
    }
    put(cx, entry);
}

fn kept_token(action: UndoAction, token: TokenV1) -> TokenV1 {
    if action.keeps_seed() {
        return token;
    }
    let info = if is_pending(&token) { token.info } else { TokenInfo::new() };
    let pin = if action.changes_owner() { token.pin } else { Pin::Unset };
    TokenV1 { seed: None, pin, user_pin: None, description: "".into(), info, ..token }
}

fn kept_usage(cx: &mut Context<'_>, action: UndoAction, serial: &Serial) -> UsageV1 {
    if !action.keeps_seed() && !action.changes_owner() {
        return UsageV1::default();
    }
    // The read is a precondition, so a concurrent login cannot advance the counter past this copy.
    let mut usage = Arc::unwrap_or_clone(cx.view.committed(&key::Usage(serial.clone())).unwrap_or_default());
    if action.keeps_seed() {
        return usage;
    }
    usage.info.retain(|key, _| is_lock_state_key(key));
    UsageV1 { fail_count: usage.fail_count, info: usage.info, ..UsageV1::default() }
}
