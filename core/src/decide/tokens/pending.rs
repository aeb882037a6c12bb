//! Tokens that their owners are setting up: in the portal, by a link, or during a login.
//!
//! Such a token waits for its first right answer like any other in [`super::first_code`]. Besides, a new beginning replaces the
//! one that was abandoned, and the token may take the place of an older one once it works.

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

/// Our keys: who has begun the token, and which one goes when it works.
const BEGUN_BY: &str = "begun_by";
const REPLACES: &str = "replaces";
/// LinOTP's key for how long the challenges of a token can be answered.
const VALIDITY: &str = "challenge_validity_time";
/// Time enough to install an app, in seconds.
const PATIENCE: i64 = 600;

/// Who has begun a token. Nobody can discard what another one has begun.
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

/// Whether a token is being set up in one of these ways.
pub(crate) fn is_pending(token: &TokenV1) -> bool {
    first_code::is_awaited(&token.info) && token.info.contains_key(BEGUN_BY)
}

/// Removes the tokens that were begun for a user and never finished, and the links to them.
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

/// Lets a new token wait for its owner.
pub(crate) fn hold(cx: &mut Context<'_>, serial: &Serial, origin: Origin, replaces: Option<&Serial>) {
    change_token(cx, serial, |token| {
        first_code::wait(token);
        token.info.insert(BEGUN_BY.into(), InfoValue::Text(origin.name().into()));
        token.info.insert(VALIDITY.into(), InfoValue::Integer(PATIENCE));
        token.info.extend(replaces.map(|old| (REPLACES.into(), InfoValue::Text(old.as_str().into()))));
    });
}

/// Lets a token count whose device has shown that it works.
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

/// Gives an unfinished token a new seed or a new question for its device, and shows it. What was shown before is void.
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

/// Takes the passkey that a browser has made for a token of this user.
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
