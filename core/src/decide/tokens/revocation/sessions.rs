//! Ends user sessions, and cancels the enrollment links and enrollments that were created in those sessions.

use tessera_proto::EndedSessions;

use crate::decide::admins::stored_session::sign_out;
use crate::decide::enrollment::pending::{EnrollmentOrigin, is_pending};
use crate::decide::prelude::*;
use crate::decide::stored::sessions::{get_unexpired, keys_for_sign_out, list, list_by_owner, proof, update};
use crate::decide::stored::tokens::remove_token;
use crate::record::SessionStage;
use crate::state::stored_tokens;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum LinkScope {
    /// Only the enrollment links created in a user session, because an attacker may have created them. Links created by
    /// the help desk are kept, because the user may need one to replace the lost token.
    UserCreated,
    /// All links, including those created by the helpdesk.
    All,
}

/// Ends all of these users' sessions, except the caller's own.
pub(super) fn end_sessions_of_users(
    cx: &mut Context<'_>,
    users: &BTreeSet<Owner>,
    links: LinkScope,
) -> EndedSessions {
    let mut ended = EndedSessions { administrator: sign_out(cx, users), ..EndedSessions::default() };
    let own_session = cx.session.clone();
    let own_token = own_session
        .as_ref()
        .and_then(|key| get_unexpired(cx, key))
        .and_then(|session| session.enrolling_token.clone());
    for owner in users {
        let keys = keys_for_sign_out(cx, owner, users.len());
        for (key, session) in list(cx, keys) {
            let is_link = session.stage == SessionStage::Invited && session.confirmed_at.is_none();
            let is_exempt = |serial: &Serial| {
                own_token.as_ref() == Some(serial)
                    || cx
                        .view
                        .token(serial)
                        .is_some_and(|token| EnrollmentOrigin::Administrator.is_origin_of(&token))
            };
            if own_session.as_ref() == Some(&key)
                || (is_link
                    && links == LinkScope::UserCreated
                    && session.enrolling_token.as_ref().is_some_and(is_exempt))
            {
                continue;
            }
            cx.view.delete(key);
            *(if is_link { &mut ended.links } else { &mut ended.sessions }) += 1;
        }
        discard_user_initiated_enrollments(cx, owner, own_token.as_ref());
    }
    if ended.sessions > 0 {
        cx.note(&format!("sessions ended: {}", ended.sessions));
    }
    if ended.links > 0 {
        cx.note(&format!("links withdrawn: {}", ended.links));
    }
    ended
}

/// Ends the sessions that this token has verified, except the caller's own.
pub(super) fn end_sessions_of_token(cx: &mut Context<'_>, serial: &Serial, token: &TokenV1) {
    let Some(owner) = &token.owner else { return };
    // The number of tokens in the request is not known here.
    let keys = keys_for_sign_out(cx, owner, usize::MAX);
    for (key, _) in list(cx, keys) {
        let shown = proof(cx, &key).and_then(|proof| proof.factor?.serial);
        if shown.as_ref() == Some(serial) && cx.session.as_ref() != Some(&key) {
            cx.view.delete(key);
        }
    }
}

/// Removes the pending tokens whose enrollment the user started. An attacker may know their seeds, and enabling all of
/// the user's tokens would activate them.
///
/// The user's token list does not need to be a precondition of the transaction. Starting an enrollment also changes the
/// session record, so a concurrent enrollment already causes a conflict.
fn discard_user_initiated_enrollments(cx: &mut Context<'_>, owner: &Owner, except: Option<&Serial>) {
    let is_own = |token: &TokenV1| is_pending(token) && !EnrollmentOrigin::Administrator.is_origin_of(token);
    let state = cx.view.untracked_state();
    for (serial, stored) in stored_tokens(state, state.index(&IndexKey::TokensOfOwner(owner.clone())).1) {
        if is_own(&stored)
            && except != Some(&serial)
            && cx.view.token(&serial).is_some_and(|token| is_own(&token))
        {
            remove_token(cx, &serial);
        }
    }
}

/// Revokes the enrollment links for a pending token, and detaches the token from the sessions in which it is being set
/// up.
pub(super) fn revoke_links(cx: &mut Context<'_>, serial: &Serial, token: &TokenV1) {
    let Some(owner) = &token.owner else { return };
    for (key, session) in list_by_owner(cx, owner) {
        let has_moved = session.owner != *owner;
        if has_moved || session.enrolling_token.as_ref() != Some(serial) || cx.session.as_ref() == Some(&key)
        {
            continue;
        }
        if session.stage == SessionStage::Invited {
            cx.view.delete(key);
        } else {
            update(cx, key, |session, _| session.enrolling_token = None);
        }
    }
}
