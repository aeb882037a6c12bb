//! Suspends the tokens of a user who has left, so that they never pass to the next holder of the ID.
//!
//! A departure may go unnoticed, so a token of a reusable ID is also suspended while that ID has another login than the
//! recorded one.
//!
//! The tokens stay as they are. An account that was dropped by mistake therefore works again as soon as it is back.

use crate::decide::directory::known_logins::record_token_login;
use crate::decide::directory::known_logins::{accounts_named, has_changed_hands, recorded_login};
use crate::decide::directory::subject::{self, hash_name};
use crate::decide::directory::user::realms_of;
use crate::decide::prelude::*;
use crate::record::{DepartureV1, Recognition};
use crate::state::serials;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Suspension {
    /// The login of the token's owner in lower case, or empty.
    pub login: Box<str>,
    /// Whether the holder of the ID may be the owner, which an administrator can confirm.
    pub may_resume: bool,
}

pub(crate) fn stored(state: &dyn StateRead, serial: &Serial) -> Option<Arc<DepartureV1>> {
    state.stored(&key::Departure(serial.clone()))
}

/// Records a confirmed departure, and returns the number of tokens that it suspends. `last` is the account's last entry, if
/// that is known.
pub(crate) fn record(cx: &mut Context<'_>, owner: &Owner, last: Option<&UserEntry>) -> usize {
    subject::follow_departure(cx, owner);
    let (state, mut count) = (cx.view.untracked_state(), 0);
    for serial in serials(state.index(&IndexKey::TokensOfOwner(owner.clone())).1) {
        // An earlier record is that of the token's real owner.
        if stored(state, &serial).is_some() {
            continue;
        }
        let login =
            last.map(|entry| entry.login.to_lowercase().into()).or_else(|| recorded_login(cx, &serial));
        let login = login.unwrap_or_default();
        let recognized_by = match last.and_then(hash_name) {
            _ if owner.has_permanent_id() => Recognition::Id,
            Some(name) => Recognition::LoginAndName(name),
            None if is_name(owner, &login) => Recognition::Administrator,
            None => Recognition::Login,
        };
        suspend(cx, serial, login, recognized_by);
        count += 1;
    }
    count
}

fn suspend(cx: &mut Context<'_>, serial: Serial, login: Box<str>, recognized_by: Recognition) {
    let departure = DepartureV1 { at: cx.facts.now, login, recognized_by };
    cx.view.put(key::Departure(serial), departure);
    cx.view.put(Key::Suspensions, Record::Increment);
}

/// Suspends a token until an administrator decides whose it is.
pub(crate) fn record_unknown_owner(cx: &mut Context<'_>, serial: Serial) {
    suspend(cx, serial, "".into(), Recognition::Administrator);
}

pub(crate) fn has_unknown_owner(state: &dyn StateRead, serial: &Serial) -> bool {
    stored(state, serial)
        .is_some_and(|left| left.login.is_empty() && left.recognized_by == Recognition::Administrator)
}

/// Returns true if the ID would be the same for the next holder of the login.
pub(crate) fn is_name(owner: &Owner, login: &str) -> bool {
    owner.user_id.class().is_name || owner.user_id.as_str().to_lowercase() == login
}

/// Returns why a token is suspended. `holder` has the owner's ID now, if that is known.
pub(crate) fn find(cx: &mut Context<'_>, serial: &Serial, holder: Option<&UserEntry>) -> Option<Suspension> {
    let has_any = cx.view.configuration().has_suspensions;
    let departure = has_any.then(|| stored(cx.view.untracked_state(), serial)).flatten();
    if let Some(left) = departure.filter(|left| holder.is_none_or(|holder| !is_back(left, holder))) {
        let may_resume = holder.is_some_and(|holder| holder.has_login(&left.login));
        let recorded = recorded_login(cx, serial).filter(|_| !left.login.is_empty());
        return Some(Suspension { login: recorded.unwrap_or_else(|| left.login.clone()), may_resume });
    }
    let login = other_login(cx, serial, holder?)?;
    Some(Suspension { login, may_resume: true })
}

/// Returns the login that is recorded for the token, if `holder` may not be that person.
fn other_login(cx: &Context<'_>, serial: &Serial, holder: &UserEntry) -> Option<Box<str>> {
    // A record that expires is that of a previous owner.
    let record = cx.view.stored_trust(serial).filter(|record| record.expires_at.is_none())?;
    let login = record.login.as_deref().filter(|login| !holder.has_login(login))?;
    let token = cx.view.peek(&key::Token(serial.clone()))?;
    has_changed_hands(cx, token.owner.as_ref()?, login, holder).then(|| login.into())
}

/// Keeps the tokens of an account that is about to move as they are, whether or not its new ID is permanent.
pub(crate) fn prepare_move(cx: &mut Context<'_>, account: &Owner, holder: &UserEntry) {
    let state = cx.view.untracked_state();
    for serial in serials(state.index(&IndexKey::TokensOfOwner(account.clone())).1) {
        if stored(state, &serial).is_some_and(|left| !is_back(&left, holder)) {
            continue;
        }
        match other_login(cx, &serial, holder) {
            Some(_) => suspend(cx, serial, holder.login.to_lowercase().into(), Recognition::Administrator),
            None => record_token_login(cx, &serial, &holder.login),
        }
    }
}

pub(crate) fn is_back(departure: &DepartureV1, holder: &UserEntry) -> bool {
    let has_login = holder.has_login(&departure.login);
    match departure.recognized_by {
        Recognition::Id => true,
        Recognition::Login => has_login,
        Recognition::LoginAndName(name) => has_login && hash_name(holder) == Some(name),
        Recognition::Administrator => false,
    }
}

/// Returns the suspended tokens of a realm's former user.
pub(super) fn by_login(cx: &mut Context<'_>, login: &str, realm: &RealmName) -> Vec<(Serial, Suspension)> {
    let mut found = Vec::new();
    for named in accounts_named(cx, login) {
        if let Key::TokenTrust(serial) = named.key
            && realms_of(cx, &named.owner).contains(realm)
            && (named.realms.is_empty() || named.realms.contains(realm))
        {
            found.extend(find(cx, &serial, None).map(|departure| (serial, departure)));
        }
    }
    found
}

/// Forgets a token's departure. A login that still sees it is merely rejected, so this needs to conflict with none.
pub(crate) fn end(cx: &mut Context<'_>, serial: &Serial) {
    if cx.view.configuration().has_suspensions && stored(cx.view.untracked_state(), serial).is_some() {
        cx.view.delete(Key::Departure(serial.clone()));
    }
}
