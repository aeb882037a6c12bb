//! Challenge storage and lifetimes.

use serde::de::DeserializeOwned;

use crate::context::Context;
use crate::decide::directory::user::KnownUser;
use crate::decide::messages::outbox::Trigger;
use crate::decide::policy_lookup::resolve_owner;
use crate::decision::Stop;
use crate::record::{ChallengeV1, TokenV1, key, token_info};
use crate::settings::Settings;
use crate::time::UnixMillis;
use crate::token::{NewChallenge, TokenError};
use crate::user::{Serial, TransactionId};

/// The challenge lifetime, in seconds, to use if the configured value is invalid.
pub(crate) const DEFAULT_VALIDITY_SECS: u64 = 120;

pub(crate) fn validity_seconds(settings: &Settings, token: &TokenV1) -> u64 {
    let per_token = token_info::integer(&token.info, "challenge_validity_time");
    match per_token {
        Ok(Some(seconds)) => u64::try_from(seconds).unwrap_or(DEFAULT_VALIDITY_SECS),
        Err(_) => DEFAULT_VALIDITY_SECS,
        Ok(None) => settings.challenge_validity_seconds(&capitalize(token.token_type.stored_name())).into(),
    }
}

pub(crate) fn capitalize(name: &str) -> String {
    let (first, rest) = name.split_at_checked(1).unwrap_or(("", name));
    first.to_ascii_uppercase() + &rest.to_ascii_lowercase()
}

pub(crate) fn store(
    cx: &mut Context<'_>,
    serial: &Serial,
    token: &TokenV1,
    id: &TransactionId,
    challenge: &NewChallenge,
) {
    let validity = validity_seconds(&cx.view.configuration().settings, token);
    let record = ChallengeV1 {
        serial: serial.clone(),
        message: challenge.message.as_str().into(),
        data: challenge.data.as_str().into(),
        created_at: UnixMillis::from_seconds(cx.facts.now.seconds()),
        expires_at: cx.facts.now.plus_seconds(validity.saturating_add(1)),
        open: true,
        confirmed: None,
        received_count: 0,
        received: false,
        valid: false,
    };
    cx.view.put(key::Challenge(id.clone()), record);
}

/// Returns the user who is logging in, or else the token's owner.
pub(super) fn challenged_user(
    cx: &mut Context<'_>,
    trigger: &Trigger<'_>,
) -> Result<Option<KnownUser>, Stop> {
    match trigger.auth.user {
        Some(user) => Ok(Some(user.clone())),
        None => resolve_owner(cx, trigger.token),
    }
}

/// Parses the JSON that a token type has stored with a challenge.
pub(super) fn read_data<T: DeserializeOwned>(data: &str) -> Result<T, TokenError> {
    serde_json::from_str(data).map_err(|_| TokenError::Unusable("the stored challenge is corrupt"))
}
