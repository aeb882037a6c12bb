//! `totp`: time-based OTP, RFC 6238.

use super::hmac::{hotp_for_attempt, oath_uri, parse_seed, set_oath_params};
use super::{NewSeed, OTP_PROMPT, OtpPair, ResyncUpdate};
use crate::algo::HashAlgorithm;
use crate::algo::hotp::Hotp;
use crate::algo::otpauth::MovingFactor;
use crate::algo::seed::{self, parse_hash};
use crate::algo::totp::{clock_drift, step_at, window_around};
use crate::policy::catalogue::access::MAX_COUNT_TOTP;
use crate::record::AutoResync;
use crate::record::token_info::InvalidTokenInfo;
use crate::time::UnixMillis;
use crate::token::UpcomingOtps;
use crate::token::prelude::*;

pub(super) struct Totp;

/// Maximum number of time steps between the two OTPs of an automatic resync.
const AUTO_RESYNC_STEPS_MAX: u64 = 3;
/// How long the drift that a login has measured is relied on. Hardware tokens drift by a few seconds in that time.
const DRIFT_LIFETIME_SECONDS: u64 = 30 * 86_400;

impl TokenRules for Totp {
    fn profile(&self) -> &'static Profile {
        const PROFILE: Profile = Profile {
            supports_otp_lookup: true,
            otp_listing_limit: Some(&MAX_COUNT_TOTP),
            pin_triggers_challenge: true,
            prompt: OTP_PROMPT,
            ..Profile::new("totp", "TOTP", "TOTP", LoginModes::Both)
        };
        &PROFILE
    }

    fn enroll(&self, cx: &mut Context<'_>, request: &Init, draft: &mut TokenDraft) -> Result<(), Stop> {
        let configuration = cx.view.configuration();
        let settings = &configuration.settings;
        let fallback = settings.totp_hash();
        let hash_name = request.hashlib.as_deref().unwrap_or(fallback);
        // Unlike with `hmac`, generating a seed takes precedence over a seed supplied in the request.
        let seed = match &request.seed.provided {
            _ if request.seed.generate => seed::generate(&mut cx.random, generated_seed_len(hash_name)?),
            Some(input) => parse_seed(input)?,
            None => return Err(Refusal::MissingParameter("otpkey").into()),
        };
        set_oath_params(request, draft, settings, hash_name);
        let step = request.time_step.unwrap_or_else(|| default_step(settings));
        let window = request.time_window.unwrap_or_else(|| settings.totp_time_window_seconds().into());
        let info = &mut draft.token.info;
        info.insert("timeStep".into(), integer("timeStep", step)?);
        info.insert("timeWindow".into(), integer("timeWindow", window)?);
        draft.usage.time_shift = request.time_shift.unwrap_or_else(|| settings.totp_time_shift_seconds());
        draft.set_and_reveal_seed(seed);
        Ok(())
    }

    fn verify(&self, attempt: &Attempt<'_>) -> Result<Verification, TokenError> {
        let hotp = hotp_for_attempt(attempt, attempt.settings.totp_hash())?;
        let clock = Clock::from_attempt(attempt)?;
        let window = attempt.token.count_window.into();
        Ok(match hotp.find(attempt.otp, window_around(clock.current, window, window)) {
            Some(step) if step < attempt.usage.next_counter => Verification::WRONG,
            Some(step) => clock.accept(step, ResyncUpdate::Keep),
            None if attempt.settings.auto_resync_enabled() => auto_resync(attempt, &hotp, &clock),
            None => Verification::WRONG,
        })
    }

    /// While the drift is known, an OTP may be one step off. One from the rest of the window needs a second that follows
    /// it, as after the device's clock was corrected.
    fn verify_login(&self, attempt: &Attempt<'_>) -> Result<Verification, TokenError> {
        let (clock, usage) = (Clock::from_attempt(attempt)?, attempt.usage);
        let verification = self.verify(attempt)?;
        if !knows_drift(usage, clock.current, clock.step) {
            return Ok(verification);
        }
        let Verification::Accepted(proof) = verification else { return Ok(verification) };
        if proof.counter.abs_diff(clock.current) <= 1 {
            // An OTP cannot be typed early, but a late one may only have been typed slowly, so it counts half.
            let floor = usage.time_shift.saturating_sub_unsigned(clock.step / 2);
            return Ok(Verification::Accepted(Proof {
                time_shift: proof.time_shift.max(Some(floor)),
                ..proof
            }));
        }
        Ok(match usage.auto_resync.and_then(|first| proof.counter.checked_sub(first.counter)) {
            Some(1..=AUTO_RESYNC_STEPS_MAX) => {
                Verification::Accepted(Proof { resync: ResyncUpdate::Clear, ..proof })
            }
            _ => Verification::Refused(ResyncUpdate::Remember(AutoResync {
                counter: proof.counter,
                due_at: None,
            })),
        })
    }

    fn is_last_accepted_otp(&self, attempt: &Attempt<'_>) -> Result<bool, TokenError> {
        super::hmac::is_last_used_otp(attempt, attempt.settings.totp_hash())
    }

    fn nearby_otps(&self, attempt: &Attempt<'_>, window: u64) -> Result<Vec<SecretText>, TokenError> {
        let hotp = hotp_for_attempt(attempt, attempt.settings.totp_hash())?;
        let steps = window_around(Clock::from_attempt(attempt)?.current, window, window);
        let last = attempt.usage.next_counter.checked_sub(1);
        Ok(steps.chain(last).map(|step| hotp.code(step).as_str().into()).collect())
    }

    fn find_past_step(&self, attempt: &Attempt<'_>, seconds: u64) -> Result<Option<(u64, u64)>, TokenError> {
        let hotp = hotp_for_attempt(attempt, attempt.settings.totp_hash())?;
        let clock = Clock::from_attempt(attempt)?;
        let steps = seconds / clock.step;
        let found = hotp.find(attempt.otp, window_around(clock.current, steps, 0));
        Ok(found.map(|step| (step, clock.step)))
    }

    /// Adds the time shift, to be consistent with logins. LinOTP subtracts it when listing OTPs.
    fn upcoming_otps(&self, attempt: &Attempt<'_>, count: u32) -> Result<UpcomingOtps, TokenError> {
        let hotp = hotp_for_attempt(attempt, attempt.settings.totp_hash())?;
        let clock = Clock::from_attempt(attempt)?;
        let shift = attempt.usage.time_shift;
        let value = |step: u64| {
            let step_start = step.saturating_mul(clock.step).saturating_add_signed(shift.saturating_neg());
            (step, UnixMillis::from_seconds(step_start), SecretText::from(hotp.code(step).as_str()))
        };
        let steps = clock.current..clock.current.saturating_add(count.into());
        Ok(UpcomingOtps::Steps { values: steps.map(value).collect(), shift, length: clock.step })
    }

    fn resync(&self, attempt: &Attempt<'_>, pair: OtpPair<'_>) -> Result<Option<Proof>, TokenError> {
        let hotp = hotp_for_attempt(attempt, attempt.settings.totp_hash())?;
        let clock = Clock::from_attempt(attempt)?;
        let sync = attempt.token.sync_window.into();
        // The second OTP is the current one, so the pair starts one step earlier.
        let window = window_around(clock.current.saturating_sub(1), sync, sync);
        let unused = window.start.max(attempt.usage.next_counter)..window.end;
        Ok(hotp.find_pair(pair.first, pair.second, unused).and_then(|step| {
            let shift = clock.shift_for_step(step)?;
            Some(Proof { time_shift: Some(shift), ..Proof::with_counter(step) })
        }))
    }

    fn invalidate_after_restore(
        &self,
        token: &TokenV1,
        usage: &mut UsageV1,
        window: RestoreWindow<'_>,
    ) -> Result<(), TokenError> {
        let step = stored_step(token)?.unwrap_or_else(|| default_step(window.settings));
        let current = step_at(window.now.seconds(), usage.time_shift, step).ok_or(INVALID_STEP)?;
        // A device whose clock is fast may have used any of the later steps that a login accepts.
        let ahead = if knows_drift(usage, current, step) { 1 } else { token.count_window.into() };
        let last_used = current.saturating_add(if window.counters > 0 { ahead } else { 0 });
        usage.next_counter = usage.next_counter.max(last_used.saturating_add(1));
        usage.auto_resync = None;
        Ok(())
    }

    fn change_time_step(
        &self,
        token: &mut TokenV1,
        usage: &mut UsageV1,
        seconds: u64,
    ) -> Result<(), Refusal> {
        if !matches!(seconds, 30 | 60) {
            return Err(invalid_step(seconds));
        }
        let old =
            stored_step(token).map_err(|error| Refusal::Conflict(error.to_string().into()))?.unwrap_or(30);
        let rescaled = u128::from(usage.next_counter) * u128::from(old) / u128::from(seconds);
        usage.next_counter = u64::try_from(rescaled).unwrap_or(u64::MAX);
        // Discard the resync state, which is based on the old step length.
        usage.auto_resync = None;
        token.info.insert("timeStep".into(), integer("timeStep", seconds)?);
        Ok(())
    }

    fn otpauth_uri(&self, new: NewSeed<'_>) -> Result<Option<SecretText>, Refusal> {
        let step =
            stored_step(new.token).map_err(|error| Refusal::Invalid(error.to_string().into()))?.unwrap_or(30);
        if !matches!(step, 30 | 60) {
            return Err(invalid_step(step));
        }
        oath_uri(new, MovingFactor::Period(step)).map(Some)
    }
}

/// Returns true if the token was used recently enough for its stored drift to be trusted.
fn knows_drift(usage: &UsageV1, current: u64, step: u64) -> bool {
    usage.next_counter > 0
        && current.saturating_sub(usage.next_counter).saturating_mul(step) < DRIFT_LIFETIME_SECONDS
}

/// The current time as seen by the token.
struct Clock {
    /// Cluster time in seconds, not adjusted for the device's clock drift.
    now: u64,
    /// Length of a step in seconds, at least 1.
    step: u64,
    /// The device's estimated current time step.
    current: u64,
}

impl Clock {
    fn from_attempt(attempt: &Attempt<'_>) -> Result<Self, TokenError> {
        let step = stored_step(attempt.token)?.unwrap_or_else(|| default_step(attempt.settings));
        let now = attempt.now.seconds();
        let current = step_at(now, attempt.usage.time_shift, step).ok_or(INVALID_STEP)?;
        Ok(Self { now, step, current })
    }

    /// Accepts a match at `step` and updates the clock drift accordingly.
    fn accept(&self, step: u64, update: ResyncUpdate) -> Verification {
        match clock_drift(step, self.now, self.step) {
            Some(shift) => Verification::Accepted(Proof {
                time_shift: Some(shift),
                resync: update,
                ..Proof::with_counter(step)
            }),
            None => Verification::WRONG,
        }
    }

    /// Returns the shift that places the device's current time in the middle of `step`.
    fn shift_for_step(&self, step: u64) -> Option<i64> {
        let length = i128::from(self.step);
        let middle = i128::from(step).checked_mul(length)?.checked_add(length / 2)?;
        i64::try_from(middle.checked_sub(i128::from(self.now))?).ok()
    }
}

/// Handles an OTP outside the window. The OTP is accepted if its time step closely follows the time step of the
/// previous out-of-window OTP, no matter how long ago the previous OTP was submitted.
fn auto_resync(attempt: &Attempt<'_>, hotp: &Hotp, clock: &Clock) -> Verification {
    // This search is centred on the end of the normal look-ahead window, which has already been searched.
    let centre = clock.current.saturating_add(attempt.token.count_window.into());
    let sync = attempt.token.sync_window.into();
    let found = hotp.find(attempt.otp, window_around(centre, sync, sync));
    let Some(step) = found.filter(|step| *step >= attempt.usage.next_counter) else {
        return Verification::WRONG;
    };
    let seen = ResyncUpdate::Remember(AutoResync { counter: step, due_at: None });
    match attempt.usage.auto_resync.map(|first| step.checked_sub(first.counter)) {
        Some(None | Some(0)) => Verification::WRONG,
        Some(Some(1..=AUTO_RESYNC_STEPS_MAX)) => clock.accept(step, ResyncUpdate::Clear),
        None | Some(Some(_)) => Verification::Refused(seen),
    }
}

const INVALID_STEP: InvalidTokenInfo = InvalidTokenInfo { key: "timeStep", expected: "a number of seconds" };

fn invalid_step(seconds: u64) -> Refusal {
    Refusal::invalid("timeStep", text!(error_must_30_or_60, seconds))
}

/// Returns the token's own time step in seconds, at least 1.
fn stored_step(token: &TokenV1) -> Result<Option<u64>, InvalidTokenInfo> {
    match token_info::integer(&token.info, "timeStep")? {
        None => Ok(None),
        Some(step) => u64::try_from(step).ok().filter(|step| *step > 0).map(Some).ok_or(INVALID_STEP),
    }
}

fn default_step(settings: &Settings) -> u64 {
    settings.totp_time_step_seconds().into()
}

fn generated_seed_len(hash_name: &str) -> Result<usize, Refusal> {
    parse_hash(hash_name).map(HashAlgorithm::output_len).ok_or_else(|| {
        Refusal::invalid(
            "hashlib",
            format!("cannot generate a seed for '{hash_name}'; expected sha1, sha256 or sha512"),
        )
    })
}

fn integer(name: &'static str, number: u64) -> Result<InfoValue, Refusal> {
    i64::try_from(number)
        .map(InfoValue::Integer)
        .map_err(|_| Refusal::invalid(name, format!("{number} is too large")))
}
