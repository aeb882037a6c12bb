//! A passkey replaces the password only after both were shown together. Until then it is a second factor, so neither an
//! invitation nor a help desk alone can sign in as its owner.

use super::pending::EnrollmentOrigin;
use crate::context::view::TokenChange;
use crate::decide::directory::user::KnownUser;
use crate::decide::policy_lookup::{PolicyTarget, is_on};
use crate::decide::prelude::*;
use crate::decide::stored::sessions;
use crate::decide::stored::tokens::change_token;
use crate::policy::catalogue::authentication::FIDO2_WITHOUT_PASSWORD;
use crate::record::InfoValue;
use crate::token::fido2;

/// The token info key of the [`Standing`]. It is absent from migrated passkeys.
pub(crate) const PASSWORD_SHOWN_KEY: &str = "password_shown";

/// Where a passkey replaces the password. The values are stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Standing {
    None = 0,
    User = 1,
    /// Also in the admin UI. That takes a sign-in there with both, so a passkey that was planted before its owner became
    /// an administrator gains nothing.
    Administrator = 2,
}

fn reaches(token: &TokenV1, standing: Standing) -> bool {
    matches!(token.info.get(PASSWORD_SHOWN_KEY), Some(InfoValue::Integer(stored)) if *stored >= standing as i64)
}

pub(crate) fn opens_administration(token: &TokenV1) -> bool {
    reaches(token, Standing::Administrator)
}

/// Returns true if the passkey is enough to sign its owner in.
pub(crate) fn replaces_password(
    cx: &mut Context<'_>,
    user: &KnownUser,
    serial: &Serial,
) -> Result<bool, Stop> {
    let Some(token) = cx.view.token(serial) else { return Ok(false) };
    Ok(has_standing(cx.view.untracked_state(), serial, &token)
        || is_on(cx, &FIDO2_WITHOUT_PASSWORD, PolicyTarget::user(user))?)
}

/// Like [`replaces_password`], for a dry run, which has no answer that would show whether the device verifies its user.
pub(crate) fn works_alone(cx: &mut Context<'_>, user: &KnownUser, serial: &Serial) -> Result<bool, Stop> {
    Ok(cx.view.token(serial).is_some_and(|token| token.active && fido2::identifies_user(&token))
        && replaces_password(cx, user, serial)?)
}

/// A migrated passkey keeps the standing that it had on the old server.
pub(crate) fn has_standing(state: &dyn StateRead, serial: &Serial, token: &TokenV1) -> bool {
    match token.info.get(PASSWORD_SHOWN_KEY) {
        Some(_) => reaches(token, Standing::User),
        None => state.record(&Key::MigratedToken(serial.clone())).is_some(),
    }
}

/// Records that the owner's password was shown with this token, if it is a passkey.
pub(crate) fn raise(cx: &mut Context<'_>, serial: &Serial, standing: Standing) {
    if cx.view.token(serial).is_some_and(|token| !reaches(&token, standing)) {
        record(cx, serial, standing);
    }
}

fn record(cx: &mut Context<'_>, serial: &Serial, standing: Standing) {
    let value = InfoValue::Integer(standing as i64);
    let is_due = cx.view.token(serial).is_some_and(|token| {
        token.token_type == TokenType::Fido2 && token.info.get(PASSWORD_SHOWN_KEY) != Some(&value)
    });
    if is_due {
        change_token(cx, serial, |token| drop(token.info.insert(PASSWORD_SHOWN_KEY.into(), value)));
    }
}

/// Decides the standing of the passkeys that the current request registers or gives to another user.
pub(crate) fn follow_writes(cx: &mut Context<'_>) {
    for TokenChange { serial, before, after } in cx.view.token_changes() {
        let Some(after) = after.filter(|token| token.credential_id().is_some()) else { continue };
        let is_restored = before.is_none() && cx.intent == Intent::Undo;
        if is_restored || cx.view.is_written(&Key::MigratedToken(serial.clone())) {
            continue;
        }
        let before = before.as_deref();
        if before.and_then(TokenV1::credential_id) != after.credential_id() {
            let is_shown = match cx.session.clone() {
                Some(key) => sessions::has_password(cx, &key),
                None => before.is_some_and(|token| EnrollmentOrigin::Login.is_origin_of(token)),
            };
            record(cx, &serial, if is_shown { Standing::User } else { Standing::None });
        } else if before.is_some_and(|token| token.owner != after.owner) && !cx.intent.is_move() {
            record(cx, &serial, Standing::None);
        }
    }
}
