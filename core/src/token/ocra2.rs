//! `ocra2`: challenge-response with OCRA, RFC 6287.

mod callback;
mod challenge_builder;
mod rollout;
pub(crate) mod used_steps;

pub(crate) use rollout::{SHARED_SECRET, shared_secret_context};

use std::collections::BTreeMap;

use data_encoding::HEXLOWER;
use serde::Deserialize;
use zeroize::Zeroizing;

use super::challenge::read_data;
use super::hmac::requested_seed;
use super::{AnsweredChallenge, OtpPair, ResyncUpdate, device_pin};
use crate::algo::hotp::WINDOW_MAX;
use crate::algo::ocra::{Input, Suite, verify_code};
use crate::algo::otpauth::form_encode;
use crate::algo::seed;
use crate::algo::totp::window_around;
use crate::policy::catalogue::authentication::QRTANURL;
use crate::record::AutoResync;
use crate::record::token_info::InvalidTokenInfo;
use crate::token::Attribute;
use crate::token::init::CallbackParams;
use crate::token::prelude::*;

pub(super) struct Ocra2;

/// LinOTP's token info key for the OCRA suite.
const SUITE: &str = "ocrasuite";
const SEED_BYTES: usize = 20;
/// The number of digits in an untruncated response.
const UNTRUNCATED_DIGITS: u32 = 10;

#[derive(Deserialize)]
struct ChallengeData {
    challenge: String,
    #[serde(default)]
    session: String,
    /// The text that the server built the challenge from. `None` if the client supplied the challenge itself.
    input: Option<String>,
}

impl TokenRules for Ocra2 {
    fn profile(&self) -> &'static Profile {
        const PROFILE: Profile = Profile {
            has_device_pin: true,
            pin_triggers_challenge: true,
            resync_needs_challenges: true,
            binds_transactions: true,
            response_mode: ResponseMode::WhileChallengeOpen,
            ..Profile::new("ocra2", "ocra2", "LSO2", LoginModes::Challenge)
        };
        &PROFILE
    }

    fn find_serial(&self, cx: &mut Context<'_>, request: &Init) -> Result<Option<Serial>, Stop> {
        match &request.ocra.activation_code {
            Some(_) => rollout::find(cx, request).map(Some),
            None => Ok(None),
        }
    }

    fn pending_state<'t>(&self, info: &'t TokenInfo) -> Option<&'t str> {
        rollout::phase(info)
    }

    fn enroll(&self, cx: &mut Context<'_>, request: &Init, draft: &mut TokenDraft) -> Result<(), Stop> {
        let suite = select_suite(request, &draft.token, &cx.view.configuration().settings)?;
        draft.token.digits = if suite.digits == 0 { UNTRUNCATED_DIGITS } else { suite.digits };
        token_info::set_text(&mut draft.token.info, SUITE, &suite.text);
        if let Some(pin) = &request.device_pin {
            draft.device_pin = Some(pin.clone());
        }
        if let Some(code) = &request.ocra.activation_code {
            return rollout::activate(cx, request, draft, &suite, code);
        }
        if request.ocra.shared_secret {
            return rollout::begin(cx, request, draft, &suite);
        }
        let seed = requested_seed(cx, request, SEED_BYTES)?.ok_or(Refusal::MissingParameter("otpkey"))?;
        // An odd number of hex digits would make the token unusable.
        seed::key_bytes(seed.expose().as_bytes()).map_err(Refusal::InvalidSeed)?;
        rollout::clear(&mut draft.token.info);
        draft.set_and_reveal_seed(seed);
        Ok(())
    }

    fn is_challenged_without_pin(&self, _: &mut Context<'_>, _: &TokenV1) -> Result<bool, Stop> {
        Ok(true)
    }

    fn may_answer(&self, settings: &Settings, wrong_answers: u32) -> bool {
        wrong_answers <= settings.ocra_wrong_answers_max()
    }

    /// Accepts a client-chosen challenge only if the suite includes a counter or time, which prevents replays.
    fn client_challenge(&self, token: &TokenV1, options: &BTreeMap<String, String>) -> Option<String> {
        let suite = stored_suite(token).ok()?;
        if !suite.counter && suite.step_seconds.is_none() {
            return None;
        }
        let session = options.get("ocra_session").map_or("", String::as_str);
        let challenge = options.get("challenge")?;
        Some(serde_json::json!({ "challenge": challenge, "session": session }).to_string())
    }

    fn issue_challenge(&self, cx: &mut Context<'_>, trigger: &Trigger<'_>) -> Result<NewChallenge, Stop> {
        let suite = stored_suite(trigger.token)?;
        let option =
            |name: &str| trigger.options.get(name).map(String::as_str).filter(|text| !text.is_empty());
        let input =
            option("challenge").or_else(|| option("message")).or_else(|| option("data")).unwrap_or_default();
        let session = option("ocra_session").unwrap_or_default();
        if suite.session.is_some_and(|length| session.len() > length) {
            return Err(Refusal::invalid("ocra_session", "longer than the suite allows").into());
        }
        let challenge = challenge_builder::generate(&mut cx.random, &suite, option("challenge_type"), input)?;
        let key = decrypt_key(cx, trigger.serial, trigger.token)?;
        let transaction = trigger.transaction_id.as_str();
        let callback_params = CallbackParams::from_options(trigger.options);
        let callback =
            callback::url(cx, &QRTANURL, &callback_params, (trigger.serial, trigger.token), transaction)?;
        // Keep the default text out of the challenge. Otherwise, every login would get the same challenge.
        let display =
            if input.is_empty() { super::phone::display_text(cx, trigger)? } else { input.to_owned() };
        let url = build_url("req", &[("tr", transaction), ("ch", &challenge), ("me", &display)], &callback);
        let url = format!("{url}&si={}", signature(&suite, &key, &url));
        Ok(NewChallenge {
            data: challenge_data(trigger.serial, (&challenge, &callback), input, session),
            attributes: vec![
                ("request", Attribute::Text(input.to_owned())),
                ("url", Attribute::Text(callback)),
                ("challenge", Attribute::Text(challenge)),
                ("ocraurl", Attribute::Code(url.clone())),
            ],
            message: url,
        })
    }

    fn verify(&self, attempt: &Attempt<'_>) -> Result<Verification, TokenError> {
        if rollout::awaits_activation(&attempt.token.info) {
            return Ok(Verification::WRONG);
        }
        let Some(answered) = attempt.challenge else { return Ok(Verification::WRONG) };
        let device = Device::from_attempt(attempt)?;
        let question: ChallengeData = read_data(answered.data)?;
        let is_unpredictable = question.input.as_deref().is_some_and(|input| {
            challenge_builder::is_unpredictable(&device.suite, input, &question.challenge)
        });
        let search = device.window(attempt, answered, is_unpredictable)?;
        let mut result = match device.matches(&question, attempt.otp, &search).next() {
            Some(position)
                if device.suite.counter
                    && position.saturating_add(device.counter_lookback) < attempt.usage.next_counter =>
            {
                Verification::WRONG
            }
            Some(position) => Verification::Accepted(Proof::with_counter(position)),
            None if attempt.settings.auto_resync_enabled() => device.auto_resync(attempt, &question),
            None => Verification::WRONG,
        };
        if let Verification::Accepted(proof) = &mut result
            && device.is_time_based()
            && (!is_unpredictable || proof.time_shift.is_some())
        {
            proof.info_updates.push(used_steps::close(attempt.now));
        }
        Ok(result)
    }

    fn invalidate_after_restore(
        &self,
        token: &TokenV1,
        usage: &mut UsageV1,
        window: RestoreWindow<'_>,
    ) -> Result<(), TokenError> {
        let suite = stored_suite(token)?;
        if suite.counter {
            usage.next_counter = usage.next_counter.saturating_add(window.counters);
        } else if suite.step_seconds.is_some() {
            let now = window.now.seconds().saturating_add_signed(usage.time_shift);
            usage.next_counter = usage.next_counter.max(now.saturating_add(1));
        }
        usage.auto_resync = None;
        Ok(())
    }

    /// Requires two responses and their corresponding challenges.
    fn resync(&self, attempt: &Attempt<'_>, pair: OtpPair<'_>) -> Result<Option<Proof>, TokenError> {
        let Some((first, second)) = pair.challenges else { return Ok(None) };
        let device = Device::from_attempt(attempt)?;
        let (first_question, second_question) = (read_data(first)?, read_data(second)?);
        let distances = match device.suite.step_seconds {
            _ if device.suite.counter => 1..=1,
            // Both responses can be from one step, but a response that is sent twice is not a pair.
            Some(step) if pair.first != pair.second => 0..=step.saturating_mul(2),
            _ => return Ok(None),
        };
        let search = device.sync_window(attempt);
        // In a window this wide, either response can also match elsewhere by chance.
        let firsts: Vec<u64> = device.matches(&first_question, pair.first, &search).collect();
        let second = device.matches(&second_question, pair.second, &search).find(|second| {
            firsts.iter().filter_map(|first| second.checked_sub(*first)).any(|gap| distances.contains(&gap))
        });
        Ok(second.map(|second| Proof {
            time_shift: device.clock_drift(attempt, second),
            info_updates: device
                .is_time_based()
                .then(|| used_steps::close(attempt.now))
                .into_iter()
                .collect(),
            ..Proof::with_counter(second)
        }))
    }

    fn on_success(&self, token: &TokenV1) -> Option<TokenV1> {
        rollout::finish(token)
    }

    fn on_wrong_answer(&self, token: &TokenV1, settings: &Settings, wrong_answers: u32) -> Option<TokenV1> {
        rollout::reset_activation(token, settings, wrong_answers)
    }
}

/// Selects the suite for enrollment. An existing token keeps its suite.
fn select_suite(request: &Init, token: &TokenV1, settings: &Settings) -> Result<Suite, Refusal> {
    let is_app_rollout = request.ocra.shared_secret || request.ocra.activation_code.is_some();
    let default = if is_app_rollout { settings.ocra_app_suite() } else { settings.ocra_suite() };
    let requested = request.ocra.suite.as_deref().filter(|suite| !suite.is_empty());
    let text = token_info::text(&token.info, SUITE).or(requested).unwrap_or(default);
    Suite::parse(text).map_err(|problem| Refusal::invalid(SUITE, problem.to_string()))
}

fn stored_suite(token: &TokenV1) -> Result<Suite, TokenError> {
    let error = InvalidTokenInfo { key: SUITE, expected: "an OCRA suite" };
    let text = token_info::text(&token.info, SUITE).ok_or(error)?;
    Suite::parse(text).map_err(|_| error.into())
}

fn challenge_data(
    serial: &Serial,
    (challenge, callback): (&str, &str),
    input: &str,
    session: &str,
) -> String {
    let mut data = serde_json::json!({
        "challenge": challenge, "serial": serial.as_str(), "input": input, "url": callback,
    });
    if let Some(members) = data.as_object_mut().filter(|_| !session.is_empty()) {
        members.insert("session".to_owned(), session.into());
    }
    data.to_string()
}

/// Decrypts the token's key, refusing the request if the key is unusable.
fn decrypt_key(cx: &Context<'_>, serial: &Serial, token: &TokenV1) -> Result<Zeroizing<Vec<u8>>, Stop> {
    let refuse = |problem: String| Stop::from(Refusal::Conflict(problem.into()));
    let text = seed_text(cx.facts.keyring, serial, token).map_err(|cause| {
        if let TokenError::Seal(error) = cause { error.into() } else { refuse(cause.to_string()) }
    })?;
    seed::key_bytes(&text).map_err(|problem| refuse(problem.to_string()))
}

/// Builds a URL for the app, with form-encoded parameters. An empty callback URL is left out.
fn build_url(action: &str, parameters: &[(&str, &str)], callback: &str) -> String {
    let all = parameters.iter().copied().chain((!callback.is_empty()).then_some(("u", callback)));
    let pairs: Vec<String> = all.map(|(name, value)| format!("{name}={}", form_encode(value))).collect();
    format!("lseqr://{action}?{}", pairs.join("&"))
}

/// Returns the signature that lets the app authenticate a URL.
fn signature(suite: &Suite, key: &[u8], url: &str) -> String {
    HEXLOWER.encode(&suite.hash.hmac(key, url.as_bytes()))
}

/// The counter and time ranges in which to search for a matching response.
struct SearchWindow {
    /// The counter values to try. The range contains a single value if the suite has no counter.
    counters: std::ops::Range<u64>,
    /// The range of times, in seconds. It contains only one value if the OCRA suite has no time step.
    seconds: std::ops::Range<u64>,
}

/// The parameters needed to compute the responses that a token's device would give.
struct Device {
    suite: Suite,
    key: Zeroizing<Vec<u8>>,
    pin: Zeroizing<Vec<u8>>,
    /// `max_check_challenge_retry`: how many counter values before the current one are still accepted.
    counter_lookback: u64,
}

impl Device {
    fn from_attempt(attempt: &Attempt<'_>) -> Result<Self, TokenError> {
        let text = seed_text(attempt.keyring, attempt.serial, attempt.token)?;
        let retry = token_info::limit(&attempt.token.info, "max_check_challenge_retry")?
            .unwrap_or_else(|| attempt.settings.ocra_retries_max().into());
        Ok(Self {
            suite: stored_suite(attempt.token)?,
            key: seed::key_bytes(&text)?,
            pin: device_pin(attempt.keyring, attempt.serial, attempt.token)?,
            counter_lookback: retry,
        })
    }

    const fn is_time_based(&self) -> bool {
        !self.suite.counter && self.suite.step_seconds.is_some()
    }

    /// Returns the window in which a login searches for a matching response. Transactions can be answered out of order,
    /// so their window extends further back.
    fn window(
        &self,
        attempt: &Attempt<'_>,
        answered: AnsweredChallenge<'_>,
        is_unpredictable: bool,
    ) -> Result<SearchWindow, TokenError> {
        let by_transaction = answered.found_by_transaction_id;
        let next = attempt.usage.next_counter;
        if self.suite.counter {
            let window = u64::from(attempt.token.count_window);
            let back = if by_transaction { window / 2 } else { 0 };
            return Ok(SearchWindow {
                counters: window_around(next, back, window),
                seconds: self.now(attempt),
            });
        }
        let Some(step) = self.suite.step_seconds else {
            return Ok(SearchWindow { counters: next..next.saturating_add(1), seconds: 0..1 });
        };
        let seconds = match token_info::limit(&attempt.token.info, "timeWindow")? {
            Some(seconds) => seconds,
            None => attempt.settings.ocra_time_window_seconds().into(),
        };
        let max_distance = (seconds / step).saturating_mul(step);
        let earliest = if is_unpredictable && used_steps::are_open(attempt.usage, answered)? {
            if by_transaction { 0 } else { next }
        } else {
            used_steps::end(attempt.usage, step)
        };
        Ok(self.time_window(attempt, max_distance, earliest))
    }

    fn sync_window(&self, attempt: &Attempt<'_>) -> SearchWindow {
        let sync = u64::from(attempt.token.sync_window);
        let next = attempt.usage.next_counter;
        match self.suite.step_seconds {
            Some(step) if !self.suite.counter => {
                let max_distance = (sync / 10).saturating_mul(step);
                self.time_window(attempt, max_distance, used_steps::end(attempt.usage, step))
            }
            _ => SearchWindow { counters: next..next.saturating_add(sync), seconds: self.now(attempt) },
        }
    }

    /// Returns the estimated device time as a one-second range, for suites that use both a counter and time.
    fn now(&self, attempt: &Attempt<'_>) -> std::ops::Range<u64> {
        let now = attempt.now.seconds().saturating_add_signed(attempt.usage.time_shift);
        now..now.saturating_add(1)
    }

    fn time_window(&self, attempt: &Attempt<'_>, max_distance: u64, earliest: u64) -> SearchWindow {
        let around = window_around(self.now(attempt).start, max_distance, max_distance);
        SearchWindow { counters: 0..1, seconds: around.start.max(earliest)..around.end }
    }

    /// Returns the counter values that produce `otp`, in ascending order. For a time-based suite, returns the start of
    /// each matching time step, in seconds.
    fn matches(
        &self,
        question: &ChallengeData,
        otp: &str,
        search: &SearchWindow,
    ) -> impl Iterator<Item = u64> {
        let length = self.suite.step_seconds.unwrap_or(1).max(1);
        let last = search.seconds.end.saturating_sub(1);
        let first = search.seconds.start;
        let steps = if last < first { 0..0 } else { first / length..(last / length).saturating_add(1) };
        let limit = usize::try_from(WINDOW_MAX).unwrap_or(usize::MAX);
        let time_based = self.is_time_based();
        let counters = search.counters.clone().take(limit);
        let candidates =
            counters.flat_map(move |counter| steps.clone().take(limit).map(move |step| (counter, step)));
        candidates.filter_map(move |(counter, step)| {
            let input = Input {
                counter,
                question: &question.challenge,
                pin: &self.pin,
                session: &question.session,
                step,
            };
            let position = if time_based { step.saturating_mul(length).max(first) } else { counter };
            verify_code(&self.suite, &self.key, &input, otp).then_some(position)
        })
    }

    /// Records a response that is outside the window, and accepts the next response if it directly follows the recorded
    /// one.
    fn auto_resync(&self, attempt: &Attempt<'_>, question: &ChallengeData) -> Verification {
        let time_based = self.is_time_based();
        if !self.suite.counter && !time_based {
            return Verification::WRONG;
        }
        let Some(position) = self.matches(question, attempt.otp, &self.sync_window(attempt)).next() else {
            return Verification::WRONG;
        };
        let step = self.suite.step_seconds.filter(|_| time_based).unwrap_or(1);
        let is_consecutive =
            attempt.usage.auto_resync.is_some_and(|seen| position.checked_sub(seen.counter) == Some(step));
        if !is_consecutive {
            return Verification::Refused(ResyncUpdate::Remember(AutoResync {
                counter: position,
                due_at: None,
            }));
        }
        Verification::Accepted(Proof {
            resync: ResyncUpdate::Clear,
            time_shift: self.clock_drift(attempt, position),
            ..Proof::with_counter(position)
        })
    }

    /// Returns the clock drift implied by a match at `position` (a time in seconds), or `None` if the suite is not
    /// time-based.
    fn clock_drift(&self, attempt: &Attempt<'_>, position: u64) -> Option<i64> {
        if !self.is_time_based() {
            return None;
        }
        i64::try_from(i128::from(position) - i128::from(attempt.now.seconds())).ok()
    }
}
