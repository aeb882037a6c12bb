//! Checks the submitted credential against a list of tokens.
//!
//! Each usable token is checked as a [`CandidateToken`] and becomes a [`CheckedToken`] with one [`CheckResult`]. An
//! [`Interruption`] defers a token, skips it, or stops the request. After all tokens have been checked, [`outcome`]
//! combines the results. The first row that applies to any token decides the login:
//!
//! | Result        | Meaning                                         | Login                   | Fail counter        |
//! |---------------|-------------------------------------------------|-------------------------|---------------------|
//! | `Valid`       | PIN and OTP are right                           | accepted, if only one   | reset, if accepted  |
//! | `Confirmed`   | the user confirmed on the phone                 | accepted                | unchanged           |
//! | `Declined`    | the user declined on the phone                  | rejected                | unchanged           |
//! | `Challenged`  | the request asks for a challenge                | challenged              | unchanged           |
//! | `WrongOtp`    | the PIN is right and the OTP is wrong           | rejected                | these tokens        |
//! | `Undecided`   | the phone has not confirmed                     | rejected                | `WrongAnswer` only  |
//! | `Unavailable` | a remote server or the resolver did not answer  | rejected                | `WrongAnswer` only  |
//! | `WrongAnswer` | the answer to a challenge is wrong              | rejected                | all tokens          |
//! | `Invalid`     | nothing matches                                 | rejected                | all tokens          |
//!
//! `Deferred` is temporary: the token needs a remote server, which [`upstream`] queries after the local tokens have
//! been checked. A repeat of the last accepted OTP is rejected without counting as a failure; see [`replay`].

mod input;
mod others;
mod outcome;
mod phone;
mod preference;
mod replay;
mod state;
mod target;

use std::collections::BTreeMap;
use std::sync::Arc;

use super::exceed::retire;
use super::validate::{UsedToken, Verdict};
use crate::audit::CHALLENGE_CREATED;
use crate::audit::reason::FailureReason;
use crate::configuration::Configuration;
use crate::context::Context;
use crate::decide::authentication::AuthContext;
use crate::decide::challenge;
use crate::decide::challenge::{StoredChallenge, ToChallenge};
use crate::decide::directory::account;
use crate::decide::pin::{PinCheck, Split};
use crate::decide::usage::last_access;
use crate::decide::usage::limits::{Obstacle, Occasion, UsageLimits, find_obstacle};
use crate::decide::usage::lock;
use crate::decision::{Refusal, Stop};
use crate::facts::Answer;
use crate::policy::value::OtpPinMode;
use crate::record::{Key, Record, TokenV1, UsageV1};
use crate::time::UnixMillis;
use crate::token::{Answered, Answering, Attempt, Modes, TokenFault, Verification, remember};
use crate::user::Serial;

use crate::token::forward;
pub(crate) use input::Login;
pub(crate) use outcome::detail;
use preference::Preference;
use state::{CheckResult, CheckedToken, Interruption, TokenInCheck};

/// Returns true if the request supplies data for a challenge.
fn has_input(options: &BTreeMap<String, String>) -> bool {
    options.contains_key("data") || options.contains_key("challenge")
}

/// Checks a login against each token in order.
pub(crate) fn check_tokens(
    cx: &mut Context<'_>,
    login: Login<'_>,
    serials: &[Serial],
) -> Result<Verdict, Stop> {
    if login.auth.user.is_none() {
        serials.iter().for_each(|serial| cx.note_login_with(serial));
    }
    let Some(serials) = account::allowed_tokens(cx, login.auth.user, serials)? else {
        return Ok(Verdict::default());
    };
    let serials = &*serials;
    let configuration = cx.view.configuration();
    let mut round = Round {
        login,
        prepend_pin: configuration.settings.prepends_pin(),
        preference: Preference::of_login(cx, &login, serials)?,
        pins: PinCheck::new(login.pin_mode(cx, serials)?, login.auth.user),
        stamp: last_access::stamp(&configuration.settings, cx.facts.now),
        configuration,
        candidates: Vec::with_capacity(serials.len()),
        skipped: None,
        may_ask: false,
    };
    for serial in serials {
        round.look_at(cx, serial)?;
    }
    round.ask_others(cx)?;
    round.conclude(cx)
}

/// Handles a request with a serial but no `pass`. Triggers a challenge if the token type allows that without a PIN.
///
/// # Errors
/// Fails if `pass` is required or the token cannot be challenged.
pub(crate) fn trigger(
    cx: &mut Context<'_>,
    auth: AuthContext<'_>,
    serials: &[Serial],
    options: &BTreeMap<String, String>,
) -> Result<Verdict, Stop> {
    let Some(serials) = account::allowed_tokens(cx, None, serials)? else { return Ok(Verdict::default()) };
    let serials = &*serials;
    let mut tokens = Vec::new();
    for serial in serials {
        let Some(token) = cx.view.token(serial) else { continue };
        let usage = cx.view.usage(serial);
        let occasion = Occasion { now: cx.facts.now, realm: None, entry: auth.entry };
        let usable = matches!(find_obstacle(&token, &usage, occasion), Ok(None));
        if usable && has_input(options) && token.token_type.rules().is_challenged_without_pin(cx, &token)? {
            tokens.push(ToChallenge { serial: serial.clone(), token, posed: None });
        }
    }
    if tokens.is_empty() {
        return Err(Refusal::MissingParameter("pass").into());
    }
    let challenge = challenge::create(cx, &tokens, auth, options)?;
    crate::decide::rights::selection::note_serials(cx, serials);
    detail(cx, CHALLENGE_CREATED);
    let token = match serials {
        [only] => cx.view.token(only).map(|token| UsedToken::noted(cx, only, token.token_type)),
        _ => None,
    };
    Ok(Verdict { challenge: Some(challenge), token, ..Verdict::default() })
}

struct Round<'a> {
    login: Login<'a>,
    configuration: Arc<Configuration>,
    prepend_pin: bool,
    preference: Preference,
    pins: PinCheck<'a>,
    stamp: Option<UnixMillis>,
    candidates: Vec<CheckedToken>,
    /// The most recent reason for skipping a token.
    skipped: Option<FailureReason>,
    /// Whether upstream OTP servers may be queried yet.
    may_ask: bool,
}

impl<'a> Round<'a> {
    fn look_at(&mut self, cx: &mut Context<'_>, serial: &Serial) -> Result<(), Stop> {
        let Some(token) = cx.view.token(serial) else { return Ok(()) };
        let usage = lock::current(&token, cx.view.usage(serial), cx.facts.now);
        let Login { auth, is_second_step, .. } = self.login;
        let realm = auth.user.filter(|_| !is_second_step).map(|user| &user.realm);
        let occasion = Occasion { now: cx.facts.now, realm, entry: auth.entry };
        let limits = match find_obstacle(&token, &usage, occasion) {
            Ok(None) => UsageLimits::of(&token.info),
            Ok(Some(obstacle)) => {
                if !retire(cx, self.login.auth.user, serial, &token, obstacle)? {
                    self.skip(cx, (serial, &token), usage, obstacle)?;
                } else {
                    self.skipped = obstacle.reason().or(self.skipped);
                }
                return Ok(());
            }
            Err(fault) => Err(fault),
        };
        let mut subject = TokenInCheck { serial, token: &token, usage, target: None, is_copied: false };
        let looked = match (limits, forward::find(cx, &token)) {
            (Ok(limits), Ok(target)) => {
                subject.target = target;
                match self.examine(cx, &mut subject) {
                    Ok(result) => Ok((limits, result)),
                    Err(Interruption::Deferred) => Ok((limits, CheckResult::Deferred)),
                    Err(Interruption::Stop(stop)) => return Err(stop),
                    Err(Interruption::Token(fault) | Interruption::Unanswered(fault)) => Err(fault),
                }
            }
            (Err(fault), _) => Err(fault.into()),
            (_, Err(fault)) => Err(fault),
        };
        let TokenInCheck { usage, target, is_copied, .. } = subject;
        match looked {
            Ok((limits, result)) => {
                let serial = serial.clone();
                self.candidates.push(CheckedToken {
                    serial,
                    token,
                    usage,
                    target,
                    limits,
                    result,
                    is_copied,
                });
            }
            // One unusable token does not keep the user from logging in with another one.
            Err(fault) => cx.note(&format!("token {serial}: {fault}")),
        }
        Ok(())
    }

    fn skip(
        &mut self,
        cx: &mut Context<'_>,
        (serial, token): (&Serial, &TokenV1),
        mut usage: Arc<UsageV1>,
        obstacle: Obstacle,
    ) -> Result<(), Stop> {
        self.skipped = obstacle.reason().or(self.skipped);
        if obstacle.counts_as_failure() {
            lock::fail(cx, self.login.auth.user, (serial, token), &mut usage)?;
            cx.view.put(Key::Usage(serial.clone()), Record::Usage(usage));
        }
        Ok(())
    }

    /// Handles the request as a plain login, a challenge response or a challenge request, as appropriate.
    fn examine(
        &mut self,
        cx: &mut Context<'_>,
        subject: &mut TokenInCheck<'_>,
    ) -> Result<CheckResult, Interruption> {
        let result = match subject.rules().profile().modes {
            Modes::Authenticate => return self.authenticate(cx, subject),
            Modes::Both if !self.is_preferred(subject) && !self.names_challenge(cx, subject) => {
                return self.authenticate(cx, subject);
            }
            Modes::Both if self.login.transaction.is_some() => return self.respond(cx, subject),
            Modes::Both => self.authenticate(cx, subject)?,
            Modes::Challenge if self.waits_for_phone(subject) => return self.ask_phone(cx, subject),
            Modes::Challenge if subject.rules().profile().answering == Answering::Anytime => {
                let result = self.answer_anytime(cx, subject)?;
                if self.login.transaction.is_some() {
                    return Ok(result);
                }
                result
            }
            Modes::Challenge if self.is_answer(cx, subject)? => return self.respond(cx, subject),
            Modes::Challenge => CheckResult::Invalid,
        };
        let asks = !matches!(
            result,
            CheckResult::Valid { .. } | CheckResult::Challenged(_) | CheckResult::Unanswered
        ) && subject.checks_pin()
            && (subject.is_challenged_by_pin() || has_input(self.login.options))
            && self.is_pin(cx, subject)?;
        Ok(if asks { CheckResult::Challenged(None) } else { result })
    }

    /// Returns true if the token should be challenged. For a forward token, its own type and its target's both count.
    fn is_preferred(&self, subject: &TokenInCheck<'_>) -> bool {
        [subject.token, subject.otp_token()].iter().any(|token| self.preference.includes(token.token_type))
    }

    /// Returns true if this token was challenged in the request's transaction. A `state` from an earlier login or
    /// another token is ignored.
    fn names_challenge(&self, cx: &mut Context<'_>, subject: &TokenInCheck<'_>) -> bool {
        self.login.transaction.is_some()
            && !self.login.challenges(cx, subject.serial, subject.token).is_empty()
    }

    /// Returns true if the request refers to a transaction that must be confirmed on the phone.
    fn waits_for_phone(&self, subject: &TokenInCheck<'_>) -> bool {
        let answering = subject.rules().profile().answering;
        answering == Answering::OnPhone && !self.login.by_phone() && self.login.transaction.is_some()
    }

    /// Returns true if the submitted credential is just the PIN.
    fn is_pin(&mut self, cx: &mut Context<'_>, subject: &TokenInCheck<'_>) -> Result<bool, Interruption> {
        let submitted = self.login.submitted.expose();
        Ok(self.pins.accepts(cx, subject.serial, subject.token, submitted)?)
    }

    fn is_answer(&mut self, cx: &mut Context<'_>, subject: &TokenInCheck<'_>) -> Result<bool, Interruption> {
        match subject.rules().profile().answering {
            Answering::ByTransaction | Answering::Anytime | Answering::BehindPin => {
                Ok(self.login.transaction.is_some() || self.login.posed.is_some())
            }
            Answering::OnPhone => Ok(self.login.by_phone()),
            Answering::WheneverOpen => {
                if self.login.submitted.expose().is_empty() || self.is_pin(cx, subject)? {
                    return Ok(false);
                }
                Ok(has_input(self.login.options) || !self.open_challenges(cx, subject).is_empty())
            }
        }
    }

    /// Returns the challenges that can be answered, newest first.
    fn open_challenges(&self, cx: &mut Context<'_>, subject: &TokenInCheck<'_>) -> Vec<StoredChallenge> {
        let rules = subject.rules();
        let settings = &self.configuration.settings;
        let mut found = self.login.challenges(cx, subject.serial, subject.token);
        found.retain(|challenge| {
            challenge.record.open && rules.may_answer(settings, challenge.record.received_count)
        });
        found
    }

    /// Checks the PIN, then the OTP if the PIN is correct. With a resolver password the order is reversed, so that
    /// guessing does not lock directory accounts.
    fn authenticate(
        &mut self,
        cx: &mut Context<'_>,
        subject: &mut TokenInCheck<'_>,
    ) -> Result<CheckResult, Interruption> {
        let split = self.split(subject);
        let otp_first = self.pins.mode() == OtpPinMode::Password;
        if !otp_first && !self.accepts_pin(cx, subject, &split)? {
            return Ok(CheckResult::Invalid);
        }
        let verification = match self.verify(cx, subject, split.otp, None) {
            // Only a correct PIN shows that this is more than a guess.
            Err(Interruption::Unanswered(fault))
                if self.pins.mode() == OtpPinMode::TokenPin
                    && subject.checks_pin()
                    && !split.pin.is_empty() =>
            {
                cx.note(&format!("token {}: {fault}", subject.serial));
                return Ok(CheckResult::Unanswered);
            }
            verification => verification?,
        };
        Ok(match verification {
            Verification::Accepted(_) if otp_first && !self.accepts_pin(cx, subject, &split)? => {
                if self.pins.store_is_silent() { CheckResult::Unanswered } else { CheckResult::Invalid }
            }
            Verification::Accepted(mut proof) => {
                let told = proof.lengths.take();
                let lengths = self.login.auth_info.then(|| told.unwrap_or_else(|| split.lengths()));
                CheckResult::Valid { proof, lengths, answered: None }
            }
            Verification::Asked(posed) if self.is_preferred(subject) => CheckResult::Challenged(Some(posed)),
            Verification::Refused(_)
            | Verification::Asked(_)
            | Verification::Declined { .. }
            | Verification::Rejected { .. } => {
                if otp_first {
                    CheckResult::Invalid
                } else {
                    CheckResult::WrongOtp
                }
            }
        })
    }

    /// Accepts PIN plus OTP, or the bare OTP if a transaction is given. Either answers the newest challenge.
    fn answer_anytime(
        &mut self,
        cx: &mut Context<'_>,
        subject: &mut TokenInCheck<'_>,
    ) -> Result<CheckResult, Interruption> {
        let result = self.authenticate(cx, subject)?;
        if let CheckResult::Valid { proof, lengths, .. } = result {
            let answered = self.open_challenges(cx, subject).into_iter().next();
            return Ok(CheckResult::Valid { proof, lengths, answered });
        }
        if self.login.transaction.is_none() {
            return Ok(result);
        }
        let answered = self.respond(cx, subject)?;
        Ok(if matches!(answered, CheckResult::Valid { .. }) { answered } else { result })
    }

    /// Checks a challenge response: the bare OTP or, for some token types, PIN plus OTP.
    fn respond(
        &mut self,
        cx: &mut Context<'_>,
        subject: &mut TokenInCheck<'_>,
    ) -> Result<CheckResult, Interruption> {
        if let Some(posed) = self.login.posed {
            let verified = self.verify(cx, subject, self.login.submitted.expose(), Some(posed))?;
            return Ok(match verified {
                Verification::Accepted(proof) => CheckResult::Valid { proof, lengths: None, answered: None },
                Verification::Refused(_)
                | Verification::Asked(_)
                | Verification::Declined { .. }
                | Verification::Rejected { .. } => CheckResult::WrongAnswer,
            });
        }
        let challenges = self.open_challenges(cx, subject);
        let split = self.split(subject);
        let behind_pin = match subject.rules().profile().answering {
            Answering::WheneverOpen => self.accepts_pin(cx, subject, &split)?,
            Answering::BehindPin if !split.pin.is_empty() => {
                if !self.accepts_pin(cx, subject, &split)? {
                    return Ok(CheckResult::WrongAnswer);
                }
                true
            }
            Answering::ByTransaction | Answering::Anytime | Answering::BehindPin | Answering::OnPhone => {
                false
            }
        };
        let otp = match self.login.transaction {
            _ if behind_pin => split.otp,
            Some(_) if !challenges.is_empty() => self.login.submitted.expose(),
            _ => return Ok(CheckResult::Invalid),
        };
        let by_transaction = self.login.transaction.is_some();
        for found in challenges {
            let (data, posed_at) = (&*found.record.data, found.record.created_at);
            let answered = Answered { data, by_transaction, posed_at };
            match self.verify(cx, subject, otp, Some(answered))? {
                Verification::Accepted(proof) => {
                    return Ok(CheckResult::Valid { proof, lengths: None, answered: Some(found.clone()) });
                }
                Verification::Asked(posed) => return Ok(CheckResult::Challenged(Some(posed))),
                Verification::Declined { reason } => {
                    return Ok(CheckResult::Declined { answered: found.clone(), reason });
                }
                Verification::Refused(_) | Verification::Rejected { .. } => {}
            }
        }
        if let Some(data) =
            subject.rules().posed_by_client(subject.otp_token(), self.login.options).filter(|_| behind_pin)
        {
            let answered = Answered { data: &data, by_transaction: false, posed_at: cx.facts.now };
            if let Verification::Accepted(proof) = self.verify(cx, subject, otp, Some(answered))? {
                return Ok(CheckResult::Valid { proof, lengths: None, answered: None });
            }
        }
        Ok(CheckResult::WrongAnswer)
    }

    fn split(&self, subject: &TokenInCheck<'_>) -> Split<'a> {
        let submitted: &'a str = self.login.submitted.expose();
        subject.rules().split(subject.otp_token(), self.pins.mode(), self.prepend_pin, submitted)
    }

    /// Verifies an OTP according to the token type. A rejected OTP still updates the auto-resync state.
    fn verify(
        &self,
        cx: &mut Context<'_>,
        subject: &mut TokenInCheck<'_>,
        otp: &str,
        challenge: Option<Answered<'_>>,
    ) -> Result<Verification, Interruption> {
        let rules = subject.rules();
        let otp = rules.read_otp(otp);
        let target = subject.target.as_ref();
        let mut attempt = Attempt {
            serial: target.map_or(subject.serial, |target| &target.serial),
            token: subject.otp_token(),
            usage: target.map_or(&subject.usage, |target| &target.usage),
            otp: otp.expose(),
            // Only upstream servers use this. They have their own users, so they get the login name as submitted.
            login: self.login.auth.user.map(|user| (user.typed.as_str(), user.realm.as_str())),
            challenge,
            answer: None,
            now: cx.facts.now,
            settings: &self.configuration.settings,
            keyring: cx.facts.keyring,
        };
        let answer: Answer;
        if let Some(question) = rules.question(&attempt)? {
            if !self.may_ask {
                return Err(Interruption::Deferred);
            }
            answer = cx.ask(question).map_err(Interruption::Stop)?.clone();
            if let Answer::Unavailable(problem) = &answer {
                cx.note(problem);
            }
            attempt.answer = Some(&answer);
        }
        let verification = match rules.verify(&attempt) {
            Err(fault @ TokenFault::Unusable(_)) if attempt.answer.is_some() => {
                return Err(Interruption::Unanswered(fault));
            }
            verification => verification?,
        };
        if let Verification::Rejected { reason, is_copied } = &verification {
            cx.note(&format!("token {}: {reason}", subject.serial));
            subject.is_copied |= *is_copied;
        }
        if let (Verification::Refused(memory), Some(target)) = (&verification, &mut subject.target) {
            target.memory = *memory;
        } else if let Verification::Refused(memory) = &verification {
            let mut after = UsageV1::clone(&subject.usage);
            remember(&mut after, *memory);
            if after.auto_resync != subject.usage.auto_resync {
                subject.usage = Arc::new(after);
            }
        }
        Ok(verification)
    }

    fn accepts_pin(
        &mut self,
        cx: &mut Context<'_>,
        subject: &TokenInCheck<'_>,
        split: &Split<'_>,
    ) -> Result<bool, Interruption> {
        if !subject.checks_pin() {
            return Ok(true);
        }
        if self.pins.accepts(cx, subject.serial, subject.token, split.pin)? {
            return Ok(true);
        }
        // A space before the OTP may or may not be part of the PIN. Never retry against a resolver, which may count
        // wrong passwords.
        match split.pin_without_gap() {
            Some(pin)
                if subject.rules().profile().skips_blanks && self.pins.mode() == OtpPinMode::TokenPin =>
            {
                Ok(self.pins.accepts(cx, subject.serial, subject.token, pin)?)
            }
            _ => Ok(false),
        }
    }
}
