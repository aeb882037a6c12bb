//! Ends what a token has opened once the token is revoked: sessions, links, unfinished enrollments and cached logins.
//!
//! [`follow_changes`] inspects the writes of every decision, so no request has to take care of it. Only requests that revoke
//! without changing a token call this module themselves.

mod change;
mod identities;
mod sessions;
pub mod user;

use std::collections::BTreeSet;
use std::ops::ControlFlow;
use std::sync::Arc;

use self::change::{Loss, loss};
use self::sessions::Links;
use super::first_code;
use super::pending::is_pending;
use crate::context::Context;
use crate::decision::Stop;
use crate::record::{IndexKey, InfoValue, Key, PAIRING, Record, TokenType, TokenV1};
use crate::token::forward::FORWARD_SERIAL;
use crate::token_info;
use crate::user::{Owner, Serial};
use crate::view::TokenChange;

/// The pairing state of a token that accepts no phone until it is enabled or unpaired.
const PAIRING_WITHDRAWN: &str = "pairing_withdrawn";

/// The tokens that a decision revokes.
#[derive(Default)]
struct Revoked {
    /// Those that no longer log their owners in as before.
    serials: BTreeSet<Serial>,
    /// Their former owners.
    owners: BTreeSet<Owner>,
    /// Those whose device is no longer trusted, which also affects the tokens that forward to them.
    devices: BTreeSet<Serial>,
}

/// Ends the sessions, links and cached logins of the tokens that a decision revokes. Reads nothing if no token is revoked.
pub(crate) fn follow_changes(cx: &mut Context<'_>) -> Result<(), Stop> {
    let mut revoked = Revoked::default();
    for TokenChange { serial, before, after } in cx.view.token_changes() {
        let Some(before) = before else { continue };
        if is_pending(&before) && after.as_ref().is_none_or(|after| after.owner != before.owner) {
            sessions::withdraw_links(cx, &serial, &before);
        }
        let Some(loss) = loss(cx, &serial, &before, after.as_deref()) else { continue };
        if loss == Loss::Device {
            revoked.devices.insert(serial.clone());
        }
        if before.active {
            revoked.add(serial, &before);
        }
    }
    revoked.carry_out(cx)
}

/// Revokes tokens that an administrator disables or reports as lost, if they are inactive or unfinished. Call it first.
///
/// [`follow_changes`] sees no change in such a token. But the session that has disabled it may be a thief's, and a token that is
/// being set up would become active later.
pub(crate) fn revoke_inactive(cx: &mut Context<'_>, serials: &[Serial]) -> Result<(), Stop> {
    let mut revoked = Revoked::default();
    for serial in serials {
        let Some(token) = cx.view.token(serial) else { continue };
        if !is_finished(&token) {
            stop_enrollment(cx, serial, &token);
        } else if !token.active {
            revoked.devices.insert(serial.clone());
            revoked.add(serial.clone(), &token);
        }
    }
    revoked.carry_out(cx)
}

/// Whether a token was set up completely.
fn is_finished(token: &TokenV1) -> bool {
    !first_code::is_awaited(&token.info) && token.token_type.rules().unfinished(&token.info).is_none()
}

/// Keeps a token that is being set up from being finished by its owner.
fn stop_enrollment(cx: &mut Context<'_>, serial: &Serial, token: &TokenV1) {
    for challenge in cx.view.index(&IndexKey::ChallengesOfToken(serial.clone())) {
        cx.view.delete(challenge);
    }
    let rules = token.token_type.rules();
    let unpaired = rules.unfinished(&token.info).and_then(|_| rules.unpair(token));
    let mut stopped = unpaired.map_or_else(
        || token.clone(),
        |mut unpaired| {
            unpaired.info.insert(PAIRING.into(), InfoValue::Text(PAIRING_WITHDRAWN.into()));
            unpaired
        },
    );
    if is_pending(token) {
        sessions::withdraw_links(cx, serial, token);
    } else {
        first_code::give_up(&mut stopped);
    }
    if stopped != *token {
        cx.view.put_token(serial, stopped);
    }
}

/// Lets a token whose pairing was withdrawn accept a phone again.
pub(super) fn allow_pairing(token: &mut TokenV1) {
    if token_info::text(&token.info, PAIRING) == Some(PAIRING_WITHDRAWN)
        && let Some(unpaired) = token.token_type.rules().unpair(token)
    {
        *token = unpaired;
    }
}

impl Revoked {
    fn add(&mut self, serial: Serial, token: &TokenV1) {
        self.owners.extend(token.owner.clone());
        self.serials.insert(serial);
    }

    fn carry_out(mut self, cx: &mut Context<'_>) -> Result<(), Stop> {
        for (serial, token) in forwarding_to(cx, &self.devices) {
            self.add(serial, &token);
        }
        forget_cached_logins(cx, &self.serials);
        if !self.owners.is_empty() {
            let users = identities::of(cx, self.owners)?;
            sessions::end(cx, &users, Links::OfUser);
        }
        Ok(())
    }
}

/// A token as it is stored, without making it a precondition.
fn stored_token(cx: &Context<'_>, key: Key) -> Option<(Serial, Arc<TokenV1>)> {
    let (Record::Token(token), Key::Token(serial)) = (cx.view.unrecorded().record(&key)?.record, key) else {
        return None;
    };
    Some((serial, token))
}

/// The active tokens that forward to one of these. Unrecorded: a forward token that appears meanwhile has opened nothing yet.
fn forwarding_to(cx: &Context<'_>, targets: &BTreeSet<Serial>) -> Vec<(Serial, Arc<TokenV1>)> {
    if targets.is_empty() {
        return Vec::new();
    }
    let forwards = |token: &TokenV1| {
        token_info::text(&token.info, FORWARD_SERIAL)
            .is_some_and(|target| targets.contains(&Serial::from(target)))
    };
    let (_, keys) = cx.view.unrecorded().index(&IndexKey::TokensOfType(TokenType::Forward));
    let tokens = keys.into_iter().filter_map(|key| stored_token(cx, key));
    tokens.filter(|(_, token)| token.active && forwards(token)).collect()
}

/// Deletes the `auth_cache` entries of tokens, which would work again once a token is enabled again. They have no index.
fn forget_cached_logins(cx: &mut Context<'_>, serials: &BTreeSet<Serial>) {
    if serials.is_empty() {
        return;
    }
    cx.view.unrecorded().scan(&Key::CachedLogin("".into()), &mut |key, slot| {
        let Record::CachedLogin(login) = &slot.record else { return ControlFlow::Break(()) };
        if serials.contains(&login.serial) {
            cx.view.delete(key.clone());
        }
        ControlFlow::Continue(())
    });
}
