//! The `forward_learn` policy: after the old server accepts a login, the local token that generates that OTP is
//! advanced to match.
//!
//! Learning never changes the reply, counts a failure or sends a message. For that reason it does not use
//! [`super::attempt`].

use super::check_request::Check;
use super::forward_server::{local_copy, policy, suggests_token};
use super::tokenless_user::{has_local_rule, is_explained_by_exemption};
use super::verdict::{UsedToken, Verdict};
use crate::decide::auth_context::AuthContext;
use crate::decide::directory::user::{KnownUser, non_empty, tokens_of};
use crate::decide::foreign_pin;
use crate::decide::person::enrollment::Enrollment;
use crate::decide::person::required::record_upstream_factor;
use crate::decide::pin::{PinCheck, PinOtpSplit, otp_pin_mode};
use crate::decide::prelude::*;
use crate::decide::usage::limits::{UsageContext, UsageLimits, find_unusable_reason};
use crate::decide::usage::{last_access, lockout};
use crate::decision::Defect;
use crate::policy::value::OtpPinMode;
use crate::record::LearnedLoginsV1;
use crate::token::{Attempt, LoginModes, Proof, ResponseMode, Verification, forward, pw};

/// How long a user's statistics are kept after their last forwarded login.
const STATISTICS_SECONDS: u64 = 90 * 86_400;

/// The result that Tessera would have reached on its own, without the old server.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Outcome {
    Accepted,
    Rejected(&'static str),
    /// The credential may belong to a token that cannot be checked a second time, such as a push token.
    Unchecked,
}

/// Updates the user's tokens and the statistics after a forwarded login.
pub(crate) fn learn(
    cx: &mut Context<'_>,
    user: &KnownUser,
    check: &Check,
    verdict: &Verdict,
) -> Result<(), Stop> {
    if !verdict.is_verified() || cx.is_dry_run() || !policy::find(cx, user)?.is_some_and(|found| found.learns)
    {
        return Ok(());
    }
    // Any input works under some exemptions, so a stranger could otherwise make a user need a token after the switch.
    let submitted = check.pass.as_ref().map_or("", |pass| pass.expose());
    if suggests_token(check) && !is_explained_by_exemption(cx, user, submitted)? {
        record_upstream_factor(cx, user)?;
    }
    let outcome = match check_locally(cx, user, check, verdict) {
        Ok(outcome) => outcome,
        // The old server has used up the OTP, so a local problem must not fail the login.
        Err(Stop::Refuse(refusal)) => {
            cx.note(&refusal.to_string());
            Outcome::Rejected("the local check failed")
        }
        Err(Stop::Defect(Defect::Seal(_))) => Outcome::Rejected("a secret could not be decrypted"),
        Err(stop @ (Stop::Ask(_) | Stop::Defect(_))) => return Err(stop),
    };
    // The old server may have named another token, or the user may have this one in another realm.
    local_copy::consume(cx, user, submitted);
    match outcome {
        Outcome::Accepted => cx.note("forward_learn: would be accepted"),
        Outcome::Rejected(reason) => cx.note(&format!("forward_learn: would be rejected because {reason}")),
        Outcome::Unchecked => cx.note("forward_learn: cannot be checked"),
    }
    count_login(cx, user, outcome);
    Ok(())
}

fn check_locally(
    cx: &mut Context<'_>,
    user: &KnownUser,
    check: &Check,
    verdict: &Verdict,
) -> Result<Outcome, Stop> {
    let mut serials = tokens_of(cx, user);
    if serials.is_empty() {
        let enrollment = Enrollment::without_forwarding(cx, user)?;
        let has_rule = has_local_rule(cx, user, check, &enrollment)?;
        return Ok(if has_rule { Outcome::Unchecked } else { Outcome::Rejected("the user has no token") });
    }
    let used = verdict.remote_serial();
    serials.retain(|serial| used.as_ref().is_none_or(|used| serial == used));
    let mode = otp_pin_mode(cx, AuthContext::new(cx, &check.source, Some(user)), &serials)?;
    let mut learner = Learner {
        user,
        check,
        submitted: check.pass.as_ref().map_or("", |pass| pass.expose()),
        is_response: non_empty(check.transaction_id.as_deref()).is_some(),
        pins: PinCheck::new(mode, Some(user)),
    };
    let mut candidates: Vec<Candidate> =
        serials.into_iter().filter_map(|serial| Candidate::load(cx, serial)).collect();
    // Static credentials come last, because checking one may require a slow hash.
    candidates.sort_by_key(Candidate::is_static);
    let outcome = learner.check_candidates(cx, &candidates)?;
    foreign_pin::replace_hashes(cx, learner.pins.take_verified_pins())?;
    Ok(outcome)
}

struct Candidate {
    serial: Serial,
    token: Arc<TokenV1>,
    /// The token that verifies the OTP: the target of a forward token, or else the token itself.
    otp_serial: Serial,
    otp_token: Arc<TokenV1>,
}

impl Candidate {
    fn load(cx: &mut Context<'_>, serial: Serial) -> Option<Self> {
        let token = cx.view.token(&serial)?;
        let (otp_serial, otp_token) = match forward::find(cx, &token).ok()? {
            Some(target) => (target.serial, target.token),
            None => (serial.clone(), token.clone()),
        };
        Some(Self { serial, token, otp_serial, otp_token })
    }

    fn is_static(&self) -> bool {
        matches!(self.otp_token.token_type, TokenType::Pw | TokenType::Spass)
    }
}

enum OtpCheck {
    Valid(Proof),
    Wrong,
    /// The OTP cannot be checked, because that would require the old server's challenge, or an upstream server on which
    /// the OTP has already been used.
    Unverifiable,
}

struct Learner<'a> {
    user: &'a KnownUser,
    check: &'a Check,
    submitted: &'a str,
    /// Whether the request answers a challenge issued by the old server.
    is_response: bool,
    pins: PinCheck<'a>,
}

impl<'a> Learner<'a> {
    fn check_candidates(&mut self, cx: &mut Context<'_>, candidates: &[Candidate]) -> Result<Outcome, Stop> {
        let (mut matches, mut has_unchecked) = (Vec::new(), false);
        for candidate in candidates {
            if candidate.is_static() && (self.is_response || !matches.is_empty()) {
                break;
            }
            match self.check_otp(cx, candidate, &candidate.otp_token)? {
                OtpCheck::Valid(_) if candidate.is_static() && !self.accepts_pin(cx, candidate)? => {}
                OtpCheck::Valid(proof) => matches.push((candidate, proof)),
                OtpCheck::Wrong => {}
                OtpCheck::Unverifiable => has_unchecked |= self.is_usable(cx, candidate),
            }
        }
        if matches.is_empty() {
            return if has_unchecked { Ok(Outcome::Unchecked) } else { self.catch_up(cx, candidates) };
        }
        let mut outcomes = Vec::new();
        for (candidate, proof) in matches {
            outcomes.push(self.consume_otp(cx, candidate, proof)?);
        }
        Ok(match outcomes.iter().filter(|outcome| **outcome == Outcome::Accepted).count() {
            0 => outcomes.pop().unwrap_or(Outcome::Unchecked),
            1 => Outcome::Accepted,
            _ => Outcome::Rejected("several tokens match"),
        })
    }

    /// Searches the resync window, for a token that was used directly at the old server. One in a thousand OTPs of any
    /// other token matches by chance, which would move the counter past the device for good. So this comes last, when no
    /// other token explains the login, and the match must be the only one.
    fn catch_up(&mut self, cx: &mut Context<'_>, candidates: &[Candidate]) -> Result<Outcome, Stop> {
        let mut matches = Vec::new();
        for candidate in candidates {
            let token = &candidate.otp_token;
            if !matches!(token.token_type, TokenType::Hmac | TokenType::Totp | TokenType::Sms) {
                continue;
            }
            let widened = TokenV1 { count_window: token.sync_window, ..TokenV1::clone(token) };
            if let OtpCheck::Valid(proof) = self.check_otp(cx, candidate, &widened)? {
                matches.push((candidate, proof));
            }
        }
        let Some((candidate, proof)) = matches.pop() else {
            return Ok(Outcome::Rejected("no token matches this OTP"));
        };
        if !matches.is_empty() {
            return Ok(Outcome::Rejected("several tokens appear to be out of sync"));
        }
        self.consume_otp(cx, candidate, proof)?;
        Ok(Outcome::Rejected("the token was out of sync, and has now caught up"))
    }

    /// Consumes the OTP, even if Tessera would have rejected the login for another reason.
    fn consume_otp(
        &mut self,
        cx: &mut Context<'_>,
        candidate: &Candidate,
        proof: Proof,
    ) -> Result<Outcome, Stop> {
        let mut usage = Arc::unwrap_or_clone(cx.view.usage(&candidate.otp_serial));
        candidate.otp_token.token_type.rules().advance(&mut usage, proof);
        cx.view.put_usage(&candidate.otp_serial, usage);
        UsedToken::record(cx, &candidate.serial, candidate.token.token_type);
        if !self.is_usable(cx, candidate) {
            return Ok(Outcome::Rejected("the token is disabled, locked, expired or not allowed here"));
        }
        if !self.accepts_pin(cx, candidate)? {
            let is_unknown = self.pins.last_hash_failed() || self.pins.resolver_unavailable();
            return Ok(if is_unknown {
                Outcome::Unchecked
            } else {
                Outcome::Rejected("the PIN does not match")
            });
        }
        let mut usage = Arc::unwrap_or_clone(cx.view.usage(&candidate.serial));
        lockout::clear_lockout(&mut usage);
        UsageLimits::from_info(&candidate.token.info).unwrap_or_default().count_success(&mut usage);
        if let Some(at) = last_access::access_time_to_record(&cx.view.configuration().settings, cx.facts.now)
        {
            (usage.last_match_at, usage.last_success_at) = (Some(at), Some(at));
        }
        cx.view.put_usage(&candidate.serial, usage);
        pw::replace_foreign_hash(cx, &candidate.otp_serial)?;
        Ok(Outcome::Accepted)
    }

    fn check_otp(
        &self,
        cx: &mut Context<'_>,
        candidate: &Candidate,
        token: &TokenV1,
    ) -> Result<OtpCheck, Stop> {
        let rules = token.token_type.rules();
        let profile = rules.profile();
        if profile.modes == LoginModes::Challenge && profile.response_mode != ResponseMode::Anytime {
            let needs_transaction = profile.response_mode == ResponseMode::ByTransaction;
            return Ok(if needs_transaction && !self.is_response {
                OtpCheck::Wrong
            } else {
                OtpCheck::Unverifiable
            });
        }
        let (configuration, usage) = (cx.view.configuration(), cx.view.usage(&candidate.otp_serial));
        let otp = rules.normalize_otp(self.split(cx, candidate).otp);
        let stored = (&candidate.otp_serial, token, &*usage);
        let mut attempt = Attempt::standalone(stored, otp.expose(), &cx.facts, &configuration.settings);
        attempt.login = Some((&self.user.login, self.user.realm.as_str()));
        match rules.question(&attempt) {
            Ok(Some(question @ Question::VerifyForeignHash { .. })) => {
                attempt.answer = Some(cx.ask(question)?);
            }
            Ok(Some(_)) => return Ok(OtpCheck::Unverifiable),
            Ok(None) => {}
            Err(_) => return Ok(OtpCheck::Wrong),
        }
        Ok(match rules.verify(&attempt) {
            Ok(Verification::Accepted(proof)) => OtpCheck::Valid(proof),
            Ok(_) | Err(_) => OtpCheck::Wrong,
        })
    }

    fn split(&self, cx: &mut Context<'_>, candidate: &Candidate) -> PinOtpSplit<'a> {
        let (token, prepends_pin) = (&candidate.otp_token, cx.view.configuration().settings.prepends_pin());
        // Always split the PIN off, so that the OTP is found even if the two servers have different `otppin` policies.
        token.token_type.rules().split(token, OtpPinMode::TokenPin, prepends_pin, self.submitted)
    }

    fn accepts_pin(&mut self, cx: &mut Context<'_>, candidate: &Candidate) -> Result<bool, Stop> {
        let split = self.split(cx, candidate);
        // The PIN was already sent in the request that triggered the challenge.
        if self.is_response && split.pin.is_empty() {
            return Ok(true);
        }
        self.pins.accepts(cx, &candidate.serial, &candidate.token, split.pin)
    }

    fn is_usable(&self, cx: &mut Context<'_>, candidate: &Candidate) -> bool {
        let context =
            UsageContext { now: cx.facts.now, realm: Some(&self.user.realm), entry: self.check.source.entry };
        find_unusable_reason(&candidate.token, &cx.view.usage(&candidate.serial), context) == Ok(None)
    }
}

fn count_login(cx: &mut Context<'_>, user: &KnownUser, outcome: Outcome) {
    let key = key::LearnedLogins(user.owner.key_text());
    let (matched, unmatched, unchecked) =
        cx.view.get(&key).map_or((0, 0, 0), |logins| (logins.matched, logins.unmatched, logins.unchecked));
    let is_rejected = matches!(outcome, Outcome::Rejected(_));
    let logins = LearnedLoginsV1 {
        user: format!("{}@{}", user.login, user.realm).into(),
        matched: matched.saturating_add((outcome == Outcome::Accepted).into()),
        unmatched: unmatched.saturating_add(is_rejected.into()),
        unchecked: unchecked.saturating_add((outcome == Outcome::Unchecked).into()),
        is_latest_unmatched: is_rejected,
        expires_at: cx.facts.now.plus_seconds(STATISTICS_SECONDS),
    };
    cx.view.put(key, logins);
}
