//! `undo/restore`: undoes the selected changes, one batch of tokens per transaction.

pub use tessera_proto::RestoreTokens;

use super::eligibility::Eligibility;
use super::filter::{UndoFilter, is_selected, selected_entries};
use super::outcome::{SkipReason, TokenOutcome};
use super::permissions::Permissions;
use crate::audit::AuditRowV1;
use crate::audit::account::account_of;
use crate::decide::directory::known_logins::recorded_login;
use crate::decide::enrollment::pending::is_pending;
use crate::decide::person;
use crate::decide::prelude::*;
use crate::decide::rights::token_selection::audit_realms;
use crate::decide::tokens::ownership::owner_logins;
use crate::decide::tokens::revocation::{allow_pairing, has_new_credential, is_enrolled};
use crate::decide::tokens::undo_journal::{
    BYTES_PER_TRANSACTION_MAX, entries_of, estimated_bytes, key_of, put_with_current_key,
};
use crate::decide::usage::lockout::clear_lockout;
use crate::record::{UndoAction, UndoEntryV1, UndoStatus};

/// Tokens per transaction. A small batch rarely conflicts with logins, and stays within the limits on user lookups.
const BATCH_SIZE: usize = 100;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RestoredBatch {
    pub tokens: Vec<TokenOutcome>,
    /// Where to continue, if there are more tokens.
    pub next: Option<String>,
}

#[derive(Default)]
struct Batch {
    serials: BTreeSet<Serial>,
    former_owners: BTreeSet<Owner>,
    has_more: bool,
}

impl Request for RestoreTokens {
    type Reply = RestoredBatch;
    const NEEDS_READ_BARRIER: bool = true;
    const NEEDS_LONG_TIMEOUT: bool = true;
    const QUESTIONS_MAX: usize = 2048;

    fn decide(&self, cx: &mut Context<'_>) -> Result<RestoredBatch, Stop> {
        let permissions = Permissions::load(cx)?;
        if !permissions.may_undo_anything() {
            return Err(Refusal::NotAllowed(text!(error_do_not_permission_undo)).into());
        }
        if !self.filter.is_specific() {
            return Err(Refusal::Usage("operation, serial, or administrator and since").into());
        }
        let batch = next_batch(cx, self, &permissions)?;
        // The names are only for display. A token whose limits depend on its owner is skipped during an outage.
        let mut logins = owner_logins::look_up(cx, &mut batch.former_owners.iter(), &mut BTreeSet::new())?;
        logins.retain(|_, login| !login.is_empty());
        let mut eligibility = Eligibility::load(cx, &permissions, &batch.serials, &batch.former_owners)?;
        cx.intent = Intent::Undo;
        let mut tokens = Vec::new();
        for serial in &batch.serials {
            tokens.extend(restore_token(cx, &self.filter, &mut eligibility, serial, &logins)?);
        }
        let count = |reason| tokens.iter().filter(|token| token.skipped == reason).count();
        let restored = tokens.iter().filter(|token| token.is_restored).count();
        let skipped = tokens.len() - restored - count(Some(SkipReason::InvitationRevoked));
        cx.note(&format!("{restored} restored, {skipped} skipped"));
        cx.audit.success = restored > 0;
        if self.dry_run {
            cx.discard_changes();
            cx.skip_commit();
        }
        Ok(RestoredBatch {
            tokens,
            next: batch.serials.last().filter(|_| batch.has_more).map(Serial::to_string),
        })
    }
}

fn next_batch(cx: &Context<'_>, request: &RestoreTokens, permissions: &Permissions) -> Result<Batch, Stop> {
    let (mut batch, mut bytes) = (Batch::default(), 0);
    let entries = selected_entries(cx, &request.filter, request.after.as_deref())?;
    for entry in entries.filter(|entry| permissions.may_see(entry)) {
        let is_full = batch.serials.len() == BATCH_SIZE || bytes > BYTES_PER_TRANSACTION_MAX;
        if is_full && !batch.serials.contains(&entry.serial) {
            batch.has_more = true;
            break;
        }
        bytes += estimated_bytes(&entry.token);
        batch.serials.insert(entry.serial.clone());
        batch.former_owners.extend(entry.token.owner.clone());
    }
    Ok(batch)
}

/// Undoes a token's selected changes, newest first, and stops at the first one that cannot be undone.
fn restore_token(
    cx: &mut Context<'_>,
    filter: &UndoFilter,
    eligibility: &mut Eligibility<'_>,
    serial: &Serial,
    logins: &BTreeMap<Owner, String>,
) -> Result<Option<TokenOutcome>, Stop> {
    // A serial alone means the last change. The one before may have disabled the token for a good reason.
    let is_single_step = filter.operation.is_none() && filter.since.is_none();
    let (mut entries, before) = (entries_of(cx, serial), cx.view.token(serial));
    let (mut outcome, mut obstacle, mut is_blocked) = (None, None, false);
    while let Some(entry) = entries.pop() {
        if entry.status == UndoStatus::Superseded {
            obstacle = Some(SkipReason::Changed);
        }
        if !is_selected(filter, &entry, cx.facts.now) || !eligibility.permissions.may_see(&entry) {
            obstacle = obstacle.or(Some(SkipReason::LaterChange));
            continue;
        }
        if is_pending(&entry.token) {
            obstacle = Some(SkipReason::InvitationRevoked);
        } else if obstacle.is_none() {
            obstacle = undo(cx, eligibility, &entry, &entries)?;
        }
        is_blocked |= entry.status == UndoStatus::OwnerBlocked;
        let was_disabled = entry.action == UndoAction::Disable && !entry.token.active;
        let skipped = obstacle
            .or(is_blocked.then_some(SkipReason::OwnerBlocked))
            .or(was_disabled.then_some(SkipReason::AlreadyDisabled));
        let owner = entry.token.owner.as_ref().and_then(|owner| logins.get(owner)).cloned();
        let is_restored = skipped.is_none() || (obstacle.is_none() && cx.view.token(serial) != before);
        let result =
            TokenOutcome { serial: serial.clone(), owner: owner.unwrap_or_default(), skipped, is_restored };
        cx.rows.push(AuditRowV1 { success: obstacle.is_none(), ..audit_row(&entry, &result) });
        outcome = Some(result);
        if obstacle.is_some() || is_single_step {
            break;
        }
    }
    Ok(outcome)
}

/// Undoes a token's newest change, or returns the reason why it must stay.
fn undo(
    cx: &mut Context<'_>,
    eligibility: &mut Eligibility<'_>,
    entry: &UndoEntryV1,
    earlier: &[Arc<UndoEntryV1>],
) -> Result<Option<SkipReason>, Stop> {
    let current = cx.view.token(&entry.serial);
    let Some(restored) = restored_token(entry, current.as_deref()) else {
        return Ok(Some(SkipReason::Changed));
    };
    if let Some(reason) = eligibility.check(cx, entry, current.as_deref(), &restored)? {
        return Ok(Some(reason));
    }
    if entry.action.keeps_seed() {
        let usage = UsageV1 { next_counter: highest_counter(cx, entry, earlier), ..entry.usage.clone() };
        cx.view.put_usage(&entry.serial, usage);
    } else {
        restore_failures(cx, entry);
    }
    if let Some(holder) = current.as_ref().and_then(|token| token.owner.as_ref()) {
        remember_use(cx, entry, holder);
    }
    put_with_current_key(cx, Key::Token(entry.serial.clone()), Record::Token(Arc::new(restored)));
    cx.view.delete(key_of(entry));
    Ok(None)
}

/// An assignment that was a mistake leaves no trace, but a grace period must not return to someone who used the token.
fn remember_use(cx: &mut Context<'_>, entry: &UndoEntryV1, holder: &Owner) {
    if entry.action != UndoAction::Reassign {
        return;
    }
    let (before, now) = (&entry.usage, cx.view.usage(&entry.serial));
    if now.next_counter > before.next_counter || now.last_success_at > before.last_success_at {
        let login = recorded_login(cx, &entry.serial);
        person::required::remember(cx, holder, login.as_deref().unwrap_or_default());
    }
}

/// Reverts only the fields that the action changed.
fn restored_token(entry: &UndoEntryV1, current: Option<&TokenV1>) -> Option<TokenV1> {
    let kept = entry.token.clone();
    let token = match (entry.action, current.cloned()) {
        (UndoAction::Remove, None) | (UndoAction::Replace, Some(_)) => kept,
        (UndoAction::Remove, Some(_)) | (_, None) => return None,
        (UndoAction::Disable, Some(mut current)) => {
            if kept.active {
                allow_pairing(&mut current);
            }
            TokenV1 { active: kept.active, ..current }
        }
        (UndoAction::Unassign | UndoAction::Reassign, Some(current)) => {
            TokenV1 { owner: kept.owner, realms: kept.realms, pin: kept.pin, ..current }
        }
        (UndoAction::SetRealms, Some(current)) => TokenV1 { realms: kept.realms, ..current },
    };
    if entry.status == UndoStatus::Restorable {
        return Some(token);
    }
    // A blocked owner could activate an unfinished token by completing its enrollment.
    is_enrolled(&token).then_some(TokenV1 { active: false, ..token })
}

/// Returns the highest counter of any kept copy of the same device. The newest copy may have a lower one, if
/// the device was imported again.
fn highest_counter(cx: &Context<'_>, entry: &UndoEntryV1, earlier: &[Arc<UndoEntryV1>]) -> u64 {
    let is_same_device = |other: &TokenV1| {
        other.token_type == entry.token.token_type
            && other.info.get("timeStep") == entry.token.info.get("timeStep")
            && !has_new_credential(cx, &entry.serial, other, &entry.token)
    };
    let copies = earlier.iter().filter(|other| other.action.keeps_seed() && is_same_device(&other.token));
    copies.map(|other| other.usage.next_counter).fold(entry.usage.next_counter, u64::max)
}

/// A change of owner resets the fail counter. Undoing it must not leave a locked token unlocked.
fn restore_failures(cx: &mut Context<'_>, entry: &UndoEntryV1) {
    // Usually the usage need not be read, which avoids conflicts with logins.
    if entry.usage.fail_count == 0 {
        return;
    }
    let mut usage = Arc::unwrap_or_clone(cx.view.usage(&entry.serial));
    if usage.fail_count < entry.usage.fail_count {
        clear_lockout(&mut usage);
        usage.fail_count = entry.usage.fail_count;
        usage.info.extend(entry.usage.info.clone());
        cx.view.put_usage(&entry.serial, usage);
    }
}

fn audit_row(entry: &UndoEntryV1, outcome: &TokenOutcome) -> AuditRowV1 {
    let operation = &entry.operation;
    let mut row = AuditRowV1 {
        serial: entry.serial.as_str().into(),
        token_type: entry.token.token_type.stored_name().into(),
        user: outcome.owner.as_str().into(),
        account: entry.token.owner.as_ref().map(account_of).unwrap_or_default(),
        action_detail: format!("{} by {}, operation {}", entry.action.name(), operation.actor, operation.id)
            .into(),
        info: outcome.skipped.map(|reason| reason.to_string()).unwrap_or_default().into(),
        ..AuditRowV1::default()
    };
    audit_realms(&mut row, &entry.token);
    row
}
