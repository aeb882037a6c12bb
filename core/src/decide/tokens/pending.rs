//! Pending tokens, which their owners are setting up in the portal, through a link or during a login.
//!
//! Like any token in `verify_enrollment`, a pending token is disabled until its first valid response. In addition, a
//! new enrollment replaces an abandoned one, and the finished token may replace an older token.

use std::collections::BTreeSet;

use super::first_code;
use crate::context::Context;
use crate::decide::directory::user::{KnownUser, UserParams, tokens_of};
use crate::decide::messages::notice::{News, announce};
use crate::decide::stored::sessions;
use crate::decide::stored::tokens::{change_token, remove_token};
use crate::decide::tokens::enroll::{Enrolled, store_and_show};
use crate::decide::tokens::enrollment_policies::{TokenPlace, limit_realms, names_in_apps};
use crate::decision::{Refusal, Stop};
use crate::record::{InfoValue, TokenType, TokenV1};
use crate::token::init::Init;
use crate::token::seed_text;
use crate::user::Serial;
use crate::{seed, token_info};

/// Tessera's token info keys for who started the enrollment and which token it replaces.
const BEGUN_BY: &str = "begun_by";
const REPLACES: &str = "replaces";
/// LinOTP's token info key for the challenge lifetime.
const VALIDITY: &str = "challenge_validity_time";
/// Long enough to install an app.
const PATIENCE: i64 = 600;

/// Where an enrollment was started. Callers can discard only enrollments with the origins that they specify.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Origin {
    Portal,
    Login,
    Administrator,
}

impl Origin {
    const fn name(self) -> &'static str {
        match self {
            Self::Portal => "portal",
            Self::Login => "login",
            Self::Administrator => "administrator",
        }
    }

    pub(crate) fn has_begun(self, token: &TokenV1) -> bool {
        is_pending(token) && token_info::text(&token.info, BEGUN_BY) == Some(self.name())
    }
}

/// Returns true if the token's owner has yet to finish setting it up.
pub(crate) fn is_pending(token: &TokenV1) -> bool {
    first_code::is_awaited(&token.info) && token.info.contains_key(BEGUN_BY)
}

/// Removes a user's unfinished enrollments with the given origins, and their links.
pub(crate) fn discard(cx: &mut Context<'_>, user: &KnownUser, origins: &[Origin]) -> Result<(), Stop> {
    for serial in tokens_of(cx, user)? {
        if !cx.view.token(&serial).is_some_and(|token| origins.iter().any(|origin| origin.has_begun(&token)))
        {
            continue;
        }
        remove_token(cx, &serial);
        for (key, session) in sessions::of_owner(cx, &user.owner) {
            if session.stage == crate::record::Stage::Invited && session.setting_up.as_ref() == Some(&serial)
            {
                cx.view.delete(key);
            }
        }
    }
    Ok(())
}

/// Marks a new token as pending.
pub(crate) fn hold(cx: &mut Context<'_>, serial: &Serial, origin: Origin, replaces: Option<&Serial>) {
    change_token(cx, serial, |token| {
        first_code::wait(token);
        token.info.insert(BEGUN_BY.into(), InfoValue::Text(origin.name().into()));
        token.info.insert(VALIDITY.into(), InfoValue::Integer(PATIENCE));
        token.info.extend(replaces.map(|old| (REPLACES.into(), InfoValue::Text(old.as_str().into()))));
    });
}

/// Activates a token whose device has been verified, and removes the token that it replaces.
pub(crate) fn finish(cx: &mut Context<'_>, user: &KnownUser, serial: &Serial) -> Result<(), Stop> {
    let Some(token) = cx.view.token(serial) else { return Ok(()) };
    if let Some(old) = token_info::text(&token.info, REPLACES).map(Serial::from)
        && tokens_of(cx, user)?.contains(&old)
    {
        remove_token(cx, &old);
        cx.note(&format!("replaces token {old}"));
        announce(cx, user, News::Removed, &old)?;
    }
    let place = TokenPlace::of(cx, Some(user), &UserParams::default());
    limit_realms(cx, &place, &BTreeSet::from([serial.clone()]), &token.realms)?;
    change_token(cx, serial, |token| {
        if is_pending(token) {
            token.info.retain(|key, _| ![BEGUN_BY, REPLACES, VALIDITY].contains(&&**key));
        }
        first_code::begin(token);
    });
    announce(cx, user, News::Added, serial)
}

/// Issues a new seed or registration challenge for a pending token, invalidating the previous one.
pub(crate) fn renew(cx: &mut Context<'_>, user: &KnownUser, serial: &Serial) -> Result<Enrolled, Stop> {
    let token = cx.view.token(serial).ok_or_else(|| Refusal::UnknownSerial(serial.to_string()))?;
    let (configuration, request) = (cx.view.configuration(), Init::default());
    let mut draft = request.draft(cx, token.token_type, serial, &configuration.settings)?;
    let place = TokenPlace::of(cx, Some(user), &UserParams::default());
    (draft.issuer, draft.account) = names_in_apps(cx, &place, serial, &token.description)?;
    if matches!(token.token_type, TokenType::Totp | TokenType::Hmac) {
        let digits = seed_text(cx.facts.keyring, serial, &token)?.len();
        draft.set_shown_seed(seed::generate(&mut cx.random, digits / 2));
    } else {
        token.token_type.rules().enroll(cx, &request, &mut draft)?;
    }
    store_and_show(cx, draft)
}

/// Registers a passkey created by the browser and activates the token.
pub(crate) fn register(
    cx: &mut Context<'_>,
    user: &KnownUser,
    serial: &Serial,
    made: &str,
) -> Result<(), Stop> {
    let request = Init { attestation: Some(made.to_owned()), ..Init::default() };
    let configuration = cx.view.configuration();
    let mut draft = request.draft(cx, TokenType::Fido2, serial, &configuration.settings)?;
    TokenType::Fido2.rules().enroll(cx, &request, &mut draft)?;
    store_and_show(cx, draft)?;
    finish(cx, user, serial)
}
