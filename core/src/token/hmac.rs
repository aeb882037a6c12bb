//! `hmac`: event-based OTP, RFC 4226.

use super::{NewSeed, OTP_PROMPT, OtpPair, ResyncUpdate};
use crate::algo::hotp::Hotp;
use crate::algo::otpauth::{self, MovingFactor, Otpauth};
use crate::algo::seed::parse_hash;
use crate::algo::totp::window_around;
use crate::algo::{HashAlgorithm, seed};
use crate::policy::catalogue::access::MAX_COUNT_HOTP;
use crate::record::AutoResync;
use crate::token::UpcomingOtps;
use crate::token::prelude::*;

pub(super) struct Hmac;

impl TokenRules for Hmac {
    fn profile(&self) -> &'static Profile {
        const PROFILE: Profile = Profile {
            supports_otp_lookup: true,
            otp_listing_limit: Some(&MAX_COUNT_HOTP),
            resync_resets_failures: true,
            pin_triggers_challenge: true,
            prompt: OTP_PROMPT,
            ..Profile::new("hmac", "HMAC", "OATH", LoginModes::Both)
        };
        &PROFILE
    }

    fn enroll(&self, cx: &mut Context<'_>, request: &Init, draft: &mut TokenDraft) -> Result<(), Stop> {
        let hash_name = request.hashlib.as_deref().unwrap_or("sha1");
        // A generated seed is as long as the hash (RFC 6238 section 5.1).
        let length = parse_hash(hash_name).unwrap_or_default().output_len();
        let seed = requested_seed(cx, request, length)?.ok_or(Refusal::MissingParameter("otpkey"))?;
        set_oath_params(request, draft, &cx.view.configuration().settings, hash_name);
        draft.set_and_reveal_seed(seed);
        if !request.card_pins.is_empty() {
            draft.device_pin = Some(request.card_pins.to_text());
        }
        Ok(())
    }

    fn verify(&self, attempt: &Attempt<'_>) -> Result<Verification, TokenError> {
        let hotp = hotp_for_attempt(attempt, attempt.settings.hotp_hash())?;
        let next = attempt.usage.next_counter;
        let end = next.saturating_add(attempt.token.count_window.into());
        if let Some(counter) = hotp.find(attempt.otp, next..end) {
            return Ok(Verification::Accepted(Proof::with_counter(counter)));
        }
        if !attempt.settings.auto_resync_enabled() {
            return Ok(Verification::WRONG);
        }
        // The normal window had no match, so continue searching from its end.
        let sync_end = end.saturating_add(attempt.token.sync_window.into());
        Ok(match hotp.find(attempt.otp, end..sync_end) {
            Some(counter) => auto_resync(attempt, counter),
            None => Verification::WRONG,
        })
    }

    fn is_last_accepted_otp(&self, attempt: &Attempt<'_>) -> Result<bool, TokenError> {
        is_last_used_otp(attempt, attempt.settings.hotp_hash())
    }

    fn nearby_otps(&self, attempt: &Attempt<'_>, window: u64) -> Result<Vec<SecretText>, TokenError> {
        let hotp = hotp_for_attempt(attempt, attempt.settings.hotp_hash())?;
        let counters = window_around(attempt.usage.next_counter, window, window);
        Ok(counters.map(|counter| hotp.code(counter).as_str().into()).collect())
    }

    fn resync(&self, attempt: &Attempt<'_>, pair: OtpPair<'_>) -> Result<Option<Proof>, TokenError> {
        let hotp = hotp_for_attempt(attempt, attempt.settings.hotp_hash())?;
        let next = attempt.usage.next_counter;
        let end = next.saturating_add(attempt.token.sync_window.into());
        Ok(hotp.find_pair(pair.first, pair.second, next..end).map(Proof::with_counter))
    }

    fn upcoming_otps(&self, attempt: &Attempt<'_>, count: u32) -> Result<UpcomingOtps, TokenError> {
        let hotp = hotp_for_attempt(attempt, attempt.settings.hotp_hash())?;
        let next = attempt.usage.next_counter;
        let counters = next..next.saturating_add(count.into());
        let value = |counter| (counter, SecretText::from(hotp.code(counter).as_str()));
        Ok(UpcomingOtps::Counters(counters.map(value).collect()))
    }

    fn otpauth_uri(&self, new: NewSeed<'_>) -> Result<Option<SecretText>, Refusal> {
        oath_uri(new, MovingFactor::Counter(new.next_counter)).map(Some)
    }
}

/// Records an OTP beyond the look-ahead window, so that the next consecutive OTP is accepted if it arrives in time.
fn auto_resync(attempt: &Attempt<'_>, counter: u64) -> Verification {
    let now = attempt.now.seconds();
    match attempt.usage.auto_resync {
        None => {
            let timeout = attempt.settings.auto_resync_timeout_seconds();
            let due_at = Some(now.saturating_add(timeout.into()));
            Verification::Refused(ResyncUpdate::Remember(AutoResync { counter, due_at }))
        }
        Some(first) if first.counter.checked_add(1) == Some(counter) && first.due_at > Some(now) => {
            Verification::Accepted(Proof { resync: ResyncUpdate::Clear, ..Proof::with_counter(counter) })
        }
        Some(_) => Verification::Refused(ResyncUpdate::Clear),
    }
}

/// Returns the token's HOTP generator. `hash` is the default for tokens that specify none.
pub(super) fn hotp_for_attempt(attempt: &Attempt<'_>, hash: &str) -> Result<Hotp, TokenError> {
    hotp_for_token(attempt.keyring, attempt.serial, attempt.token, hash)
}

/// Returns true if the OTP belongs to the most recently used counter or time step.
pub(super) fn is_last_used_otp(attempt: &Attempt<'_>, hash: &str) -> Result<bool, TokenError> {
    let Some(last) = attempt.usage.next_counter.checked_sub(1) else { return Ok(false) };
    Ok(hotp_for_attempt(attempt, hash)?.verify(attempt.otp, last))
}

/// Like [`hotp_for_attempt`], but without a login attempt.
pub(super) fn hotp_for_token(
    keyring: &Keyring,
    serial: &Serial,
    token: &TokenV1,
    hash: &str,
) -> Result<Hotp, TokenError> {
    let text = seed_text(keyring, serial, token)?;
    let key = seed::key_bytes(&text)?;
    Ok(Hotp::new(&key, hash_algorithm(token, hash), token.digits)?)
}

/// Returns the token's hash algorithm; an unknown name is treated as SHA-1.
fn hash_algorithm(token: &TokenV1, fallback: &str) -> HashAlgorithm {
    parse_hash(token_info::text(&token.info, "hashlib").unwrap_or(fallback)).unwrap_or_default()
}

/// Returns the request's seed, or a new one of `length` bytes if it asks for that. Fails if it does both.
pub(super) fn requested_seed(
    cx: &mut Context<'_>,
    request: &Init,
    length: usize,
) -> Result<Option<SecretText>, Refusal> {
    match &request.seed.provided {
        Some(_) if request.seed.generate => Err(Refusal::SeedAndGenkey),
        Some(input) => parse_seed(input).map(Some),
        None => Ok(request.seed.generate.then(|| seed::generate(&mut cx.random, length))),
    }
}

/// Validates and normalizes a user-supplied hex seed.
pub(super) fn parse_seed(input: &SecretText) -> Result<SecretText, Refusal> {
    seed::clean_hex(input).map_err(|problem| match problem {
        seed::SeedError::Empty => Refusal::MissingParameter("otpkey"),
        seed::SeedError::NotHex | seed::SeedError::OddLength | seed::SeedError::TooLong => {
            Refusal::InvalidSeed(problem)
        }
    })
}

/// Sets the OTP length and hash algorithm, which are common to all OATH token types.
pub(super) fn set_oath_params(request: &Init, draft: &mut TokenDraft, settings: &Settings, hash_name: &str) {
    super::device::record(draft.serial.as_str(), &mut draft.token.info, request.seed.generate);
    draft.token.digits = request.otplen.unwrap_or_else(|| settings.default_digits());
    let name = match parse_hash(hash_name) {
        Some(_) => hash_name.trim().to_ascii_lowercase(),
        None => hash_name.to_owned(),
    };
    draft.token.info.insert("hashlib".into(), InfoValue::Text(name.into()));
}

/// Rejects OTP lengths other than 6 and 8, which are the only ones that authenticator apps support.
pub(super) fn check_uri_digits(token: &TokenV1) -> Result<(), Refusal> {
    if matches!(token.digits, 6 | 8) {
        return Ok(());
    }
    Err(Refusal::invalid("otplen", text!(error_must_6_or_8, digits = token.digits)))
}

/// Builds the `otpauth` URI for an OATH token.
pub(super) fn oath_uri(new: NewSeed<'_>, moving_factor: MovingFactor) -> Result<SecretText, Refusal> {
    let NewSeed { token, seed, issuer, account, .. } = new;
    check_uri_digits(token)?;
    let key = seed::key_bytes(seed.expose().as_bytes()).map_err(Refusal::InvalidSeed)?;
    let hash = hash_algorithm(token, "sha1");
    Ok(otpauth::uri(&Otpauth { key: &key, digits: token.digits, hash, moving_factor, issuer, account }))
}
