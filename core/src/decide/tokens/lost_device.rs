//! Revokes every route to a lost device.

use super::revocation::revoke_inactive;
use super::undo_journal;
use crate::context::view::TokenChange;
use crate::decide::enrollment::pending::EnrollmentOrigin;
use crate::decide::otp_key::OtpKeys;
use crate::decide::person::factor::is_lost;
use crate::decide::prelude::*;
use crate::decide::rights::device_routes::{ForwardTokens, duplicates_of};
use crate::decide::rights::require_permission_for_tokens;
use crate::decide::rights::token_selection::audit_tokens;
use crate::decide::stored::tokens::{change_token, remove_token};
use crate::decide::stored::{push_devices, sessions};
use crate::policy::catalogue::admin;
use crate::record::InfoValue;
use crate::record::token_info::{FORWARD_SERIAL, LOST};

/// Disables the tokens on a lost device without replacing them.
#[derive(Clone, Debug)]
pub struct ReportLost {
    pub serial: Serial,
    /// The owner's other tokens on the same device.
    pub also: Vec<Serial>,
}

impl Request for ReportLost {
    type Reply = ();

    fn decide(&self, cx: &mut Context<'_>) -> Result<(), Stop> {
        revoke_all(cx, &self.serial, &self.also)?;
        cx.audit.success = true;
        Ok(())
    }
}

/// Revokes one user's tokens on behalf of an administrator, and returns their serials.
pub(super) fn revoke_all(cx: &mut Context<'_>, lost: &Serial, also: &[Serial]) -> Result<Vec<Serial>, Stop> {
    let others: BTreeSet<&Serial> = also.iter().filter(|serial| *serial != lost).collect();
    let serials: Vec<Serial> = [lost].into_iter().chain(others).cloned().collect();
    require_permission_for_tokens(cx, &admin::LOST_TOKEN, &serials)?;
    // The owner is named first, since tokens in different realms would leave the row without one.
    audit_tokens(cx, std::slice::from_ref(lost))?;
    audit_tokens(cx, &serials)?;
    let owner = cx.existing_token(lost)?.owner.clone();
    for serial in &serials {
        let other = cx.existing_token(serial)?.owner.clone();
        let is_same_person = owner.as_ref().zip(other).is_some_and(|(owner, other)| {
            *owner == other || (owner.user_id == other.user_id && other.user_id.class().is_unique)
        });
        if serial != lost && !is_same_person {
            return Err(Refusal::Conflict(text!(error_tokens_lost_and_serial, lost, serial)).into());
        }
    }
    revoke_device(cx, &serials)?;
    Ok(serials)
}

/// Revokes the tokens on a lost device, and the owner's invitations, whose links are probably in its mailbox.
pub(crate) fn revoke_device(cx: &mut Context<'_>, serials: &[Serial]) -> Result<(), Stop> {
    let mut owners = BTreeSet::new();
    for serial in serials {
        // After an earlier report of the same loss, an invitation is for the replacement.
        let token = cx.existing_token(serial)?;
        owners.extend(token.owner.clone().filter(|_| !is_lost(&token)));
    }
    for serial in serials {
        revoke(cx, serial)?;
    }
    for owner in owners {
        for (serial, token) in cx.view.owned_tokens(&owner).collect::<Vec<_>>() {
            if EnrollmentOrigin::Administrator.is_origin_of(&token) && !serials.contains(&serial) {
                remove_token(cx, &serial);
                sessions::end_other_links(cx, &owner, &serial);
                cx.note(&format!("invitation withdrawn: {serial}"));
            }
        }
    }
    Ok(())
}

/// Disables a lost token, its target if it forwards, the owner's tokens with the same key, and all tokens that forward
/// to any of them. This cannot be undone, except by enabling each token.
fn revoke(cx: &mut Context<'_>, lost: &Serial) -> Result<(), Stop> {
    let reported = cx.existing_token(lost)?;
    let target = token_info::text(&reported.info, FORWARD_SERIAL).map(Serial::from);
    let target = target.and_then(|serial| cx.view.token(&serial).map(|token| (serial, token)));
    // Users report a loss with only their password, which must not disable another user's token.
    let target = target.filter(|(_, token)| cx.session.is_none() || token.owner == reported.owner);
    let (serial, device) = target.unwrap_or_else(|| (lost.clone(), reported));
    supersede_removed_duplicates(cx, &serial, &device);
    // A phone can get the notifications of a passkey that is kept elsewhere, such as on a security key.
    let owned: Vec<_> =
        device.owner.iter().flat_map(|owner| cx.view.owned_tokens(owner).collect::<Vec<_>>()).collect();
    for (serial, token) in owned {
        push_devices::remove_all(cx, &serial, &token);
    }

    let (mut routes, forwards) = (BTreeSet::new(), ForwardTokens::default());
    for (serial, _) in duplicates_of(cx, &serial, &device).into_iter().chain([(serial, device)]) {
        routes.extend(forwards.to(cx, &serial).into_iter().map(|(serial, _)| serial));
        routes.insert(serial);
    }
    let routes = Vec::from_iter(routes);
    revoke_inactive(cx, &routes)?;
    for serial in &routes {
        change_token(cx, serial, |token| {
            token.active = false;
            // The mark also stops forward tokens that are enabled, restored or created later.
            token.info.insert(LOST.into(), InfoValue::Integer(1));
        });
        undo_journal::supersede_except_seeds(cx, serial, false);
    }
    let others: Vec<&str> = routes.iter().filter(|serial| *serial != lost).map(Serial::as_str).collect();
    if !others.is_empty() {
        cx.note(&format!("also disabled, because they use the same device: {}", others.join(" ")));
    }
    Ok(())
}

fn supersede_removed_duplicates(cx: &mut Context<'_>, serial: &Serial, device: &TokenV1) {
    let Some(owner) = device.owner.clone() else { return };
    let keys = OtpKeys::of(cx.facts.keyring, serial, device);
    for (_, entry) in cx.view.members::<key::Undo>(&IndexKey::UndoOfOwner(owner)) {
        // Only the entry of a removal or replacement has the seed.
        let current = cx.view.token(&entry.serial).filter(|_| !entry.action.keeps_seed());
        let kept = current.as_deref().unwrap_or(&entry.token);
        if entry.serial != *serial && keys.overlaps(&OtpKeys::of(cx.facts.keyring, &entry.serial, kept)) {
            undo_journal::supersede(cx, &entry.serial);
        }
    }
}

/// Removes the mark from the lost tokens that the current request enables.
pub(crate) fn unmark_enabled_tokens(cx: &mut Context<'_>) {
    for TokenChange { serial, after, .. } in cx.view.token_changes() {
        if after.is_some_and(|token| token.active && token.info.contains_key(LOST)) {
            change_token(cx, &serial, |token| drop(token.info.remove(LOST)));
        }
    }
}
