//! Locks out the attacker instead of the user.
//!
//! Every credential check starts with [`admit`], and every decision ends with [`record_outcome`]. A login from a
//! familiar network reads none of the records that an attacker's requests write here.
//!
//! Failures from unfamiliar networks have their own records. Attempts during a lock are written as `Record::Increment`,
//! which needs no precondition, so an attack does not conflict with the owner's logins.

pub mod dropped_rows;
pub mod familiar;
pub mod spraying;
pub mod status;
pub(crate) mod unfamiliar;

use crate::context::login_origin::{Familiarity, LoginOrigin, Source};
use crate::decide::auth_context::AuthContext;
use crate::decide::prelude::*;

/// Determines the login's origin. Returns false if its source is blocked, in which case no credential may be checked.
///
/// A block does not apply to users who are familiar with the network, because they may share an address with the
/// attacker.
pub(crate) fn admit(cx: &mut Context<'_>, auth: AuthContext<'_>, owner: Option<&Owner>) -> bool {
    // A simulated login comes from the administrator's address, not from the user's.
    if cx.login.origin.is_none() && cx.simulated_client.is_none() {
        cx.login.origin =
            LoginOrigin::new(&cx.view.configuration(), cx.facts.caller, auth.entry, auth.calling_station);
    }
    if let Some(owner) = owner {
        familiar::look_up(cx, owner);
    }
    let Some(address) = spraying::watched_address(cx) else { return true };
    if spraying::active_block(cx, Source::new(address)).is_none() {
        return true;
    }
    if cx.login.failure != Some(FailureReason::SourceBlocked) {
        cx.record_failure_reason(FailureReason::SourceBlocked);
    }
    false
}

/// Like [`admit`], for the owner of these tokens.
pub(crate) fn admit_tokens(cx: &mut Context<'_>, auth: AuthContext<'_>, serials: &[Serial]) -> bool {
    let token = serials.first().and_then(|serial| cx.view.token(serial));
    let is_admitted = admit(cx, auth, token.as_ref().and_then(|token| token.owner.as_ref()));
    if !matches!(cx.login.user, None | Some((_, Familiarity::Familiar { needs_renewal: false }))) {
        cx.login.candidates = serials.to_vec();
    }
    is_admitted
}

/// Learns from a finished login. This runs last, because a policy can still reject a correct OTP.
pub(super) fn record_outcome(cx: &mut Context<'_>) {
    if cx.login.origin.is_none() || cx.login.is_from_phone {
        return;
    }
    if !cx.commits && !cx.changes_state() {
        if !cx.audit.success && (cx.login.user.is_some() || !cx.login.ignores_unknown_user) {
            // Only the table of sources is written, whose size is fixed. The audit row and the stored reply are not.
            cx.view.discard_writes();
            cx.login.is_unaudited = true;
            spraying::record_failure(cx);
        }
        return;
    }
    if !cx.audit.success {
        spraying::record_failure(cx);
    } else if cx.verified_subject.is_some() {
        spraying::record_success(cx);
        if let Some((owner, network)) = familiar::learn(cx) {
            unfamiliar::refund(cx, &owner, &network);
        }
    }
}
