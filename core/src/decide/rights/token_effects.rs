//! Authorizes token writes by their effect.
//!
//! A permission in one of a token's realms is enough to describe, unlock, resynchronize or disable the token. Any other
//! write can change who logs in with it, and needs the permission wherever the token works before and after.

use super::device_routes::{ForwardTokens, duplicates_of};
use super::reach::Reach;
use super::{GrantedRealms, granted_realms, is_permitted, require_system_right};
use crate::context::view::TokenChange;
use crate::decide::prelude::*;
use crate::policy::catalogue::Action;
use crate::record::UNVERIFIED_KEY;
use crate::record::token_info::LOST;

/// Checks the token writes of an administrator's request against the permissions that admitted the request.
pub(super) fn check_writes(cx: &mut Context<'_>) -> Result<(), Stop> {
    if cx.session.is_some() || !cx.view.written_keys().any(|key| matches!(key, Key::Token(_) | Key::Usage(_)))
    {
        return Ok(());
    }
    let permissions = limited_permissions(cx)?;
    if permissions.is_empty() {
        return Ok(());
    }
    let mut affected = renewed_tokens(cx);
    let forwards = ForwardTokens::default();
    for TokenChange { serial, before, after } in cx.view.token_changes() {
        let reach = affected_realms(cx, &forwards, &serial, before.as_deref(), after.as_deref());
        affected.push((serial, reach));
    }
    for (action, granted) in &permissions {
        affected.iter().try_for_each(|(serial, reach)| reach.require(action, granted, serial))?;
    }
    Ok(())
}

/// Returns the request's permissions that do not cover all realms.
fn limited_permissions(cx: &mut Context<'_>) -> Result<BTreeMap<String, GrantedRealms>, Stop> {
    let mut permissions = BTreeMap::new();
    // Changes to realms and resolvers carry their tokens along. Other requests stay within the caller's realms.
    if cx.token_permissions.is_empty() && !is_permitted(require_system_right(cx, SystemRight::Write))? {
        permissions.insert("admin".to_owned(), granted_realms(cx, &[])?);
    }
    for actions in cx.token_permissions.clone() {
        let names: Vec<&str> = actions.iter().map(String::as_str).collect();
        let granted = granted_realms(cx, &names)?;
        permissions.extend(actions.into_iter().next().map(|action| (action, granted)));
    }
    permissions.retain(|_, granted| *granted != GrantedRealms::Everywhere);
    Ok(permissions)
}

/// Returns the tokens whose login counts are lowered, which makes a used-up token work again.
fn renewed_tokens(cx: &mut Context<'_>) -> Vec<(Serial, Reach)> {
    let renewed = cx.view.pending_records().filter_map(|write| {
        let (Key::Usage(serial), Record::Usage(after)) = write else { return None };
        let before = cx.view.untracked_state().usage(serial);
        (after.count_auth < before.count_auth || after.count_auth_success < before.count_auth_success)
            .then(|| serial.clone())
    });
    let renewed: Vec<Serial> = renewed.collect();
    cx.view.tokens(renewed).into_iter().map(|(serial, token)| (serial, Reach::of(&token))).collect()
}

/// Returns the realms in which a write changes who can log in.
pub(crate) fn affected_realms(
    cx: &mut Context<'_>,
    forwards: &ForwardTokens,
    serial: &Serial,
    before: Option<&TokenV1>,
    after: Option<&TokenV1>,
) -> Reach {
    let direct = match (before, after) {
        (Some(before), Some(after)) => {
            let both = Reach::of(before).union(Reach::of(after));
            if is_same_device(before, after) {
                // Forward tokens have their own PIN, realms and status.
                let is_harmless = before.pin == after.pin
                    && before.realms == after.realms
                    && (before.active || !after.active);
                return if is_harmless { Reach::NOWHERE } else { both };
            }
            both
        }
        // Removing a user's token can reopen the exemptions for users without a token.
        (Some(removed), None) if removed.owner.is_some() && !removed.info.contains_key(UNVERIFIED_KEY) => {
            Reach::of(removed)
        }
        (None, Some(created)) => Reach::of(created),
        (_, None) => Reach::NOWHERE,
    };
    direct.union(forwarded_reach(cx, forwards, serial))
}

/// Compares everything but the listed fields, so that a property added later needs the full permission.
fn is_same_device(before: &TokenV1, after: &TokenV1) -> bool {
    let TokenV1 { description, pin, realms, active, info, .. } = before.clone();
    // Disabling an unfinished token also cancels its enrollment.
    let was_unfinished =
        info.contains_key(UNVERIFIED_KEY) || before.token_type.rules().pending_state(&info).is_some();
    let [old_info, new_info] =
        [before, after].map(|token| token.info.iter().filter(|(key, _)| ***key != *LOST));
    (old_info.eq(new_info) || (was_unfinished && !after.is_usable()))
        && *before == TokenV1 { description, pin, realms, active, info, ..after.clone() }
}

pub(crate) fn forwarded_reach(cx: &mut Context<'_>, forwards: &ForwardTokens, target: &Serial) -> Reach {
    forwards.to(cx, target).iter().map(|(_, token)| Reach::of(token)).fold(Reach::NOWHERE, Reach::union)
}

/// Requires a permission wherever a token's OTPs are accepted, for a request that reveals them.
pub(crate) fn require_wherever_accepted(
    cx: &mut Context<'_>,
    action: &Action<bool>,
    serial: &Serial,
    token: &TokenV1,
) -> Result<(), Stop> {
    let (granted, forwards) = (granted_realms(cx, &[action.name])?, ForwardTokens::default());
    if granted == GrantedRealms::Everywhere {
        return Ok(());
    }
    let mut reach = Reach::of(token).union(forwarded_reach(cx, &forwards, serial));
    for (serial, token) in duplicates_of(cx, serial, token) {
        reach = reach.union(Reach::of(&token)).union(forwarded_reach(cx, &forwards, &serial));
    }
    reach.require(action.name, &granted, serial)
}
