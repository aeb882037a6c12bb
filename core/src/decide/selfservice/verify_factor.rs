//! Verifies a second factor to sign in, confirm a change, test a token or complete an enrollment.

use super::rights;
use crate::audit::CHALLENGE_CREATED;
use crate::audit::detail::{PUSH_CONFIRMED, Step};
use crate::decide::challenge;
use crate::decide::challenge::origin::{self, Responder};
use crate::decide::challenge::{ChallengeReply, StoredChallenge, TokenToChallenge};
use crate::decide::enrollment::passkey_standing;
use crate::decide::enrollment::passkey_standing::Standing;
use crate::decide::enrollment::pending;
use crate::decide::login::attempt::append_audit_detail;
use crate::decide::login::forward_learn;
use crate::decide::login::forward_server::{is_forwarded, require_second_factor, try_forward_without_token};
use crate::decide::login::grant::Evidence;
use crate::decide::login::offline::offline_data_for_token;
use crate::decide::login::pipeline::log_in_user;
use crate::decide::login::transaction::{ChallengeStatus, status};
use crate::decide::login::validate::{Check, UsedToken, Verdict};
use crate::decide::login::without_pin::{self, effective_token};
use crate::decide::person::factor::awaits_first_code;
use crate::decide::prelude::*;
use crate::decide::selfservice::account::unusable_reason;
use crate::decide::selfservice::pin_rule::set_first_pin;
use crate::decide::selfservice::session::{SelfServiceAction, Session, is_verified_upstream, select_token};
use crate::decide::stored::sessions::{IssuedSession, SessionKind};
use crate::decide::tokens::revocation::is_enrolled;
use crate::decide::usage::lockout::effective_fail_count;
use crate::policy::catalogue::selfservice::VERIFY;
use crate::record::SessionStage;
use crate::token::LoginModes;

/// The prompt for a token that needs no challenge.
const PROMPT: &str = "Please enter your otp";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum VerifyPurpose {
    /// The second step of sign-in, or a later step-up authentication.
    SignIn,
    /// `verify`: checks that a token works.
    Test,
    /// `activate_init`: confirms that a newly paired phone works.
    Activate,
    /// `finishocra2token`: completes an OCRA2 enrollment.
    FinishOcra,
}

#[derive(Clone, Debug)]
pub enum VerifyStep {
    /// Issues a challenge. The text is fixed so that an attacker with the password cannot control what the phone shows.
    Challenge,
    /// Submits an OTP or a passkey assertion.
    Answer(SecretText),
    /// Collects a response that the phone sent directly to the server.
    CollectPhoneResponse,
}

#[derive(Clone, Debug)]
pub struct VerifyFactor {
    pub purpose: VerifyPurpose,
    pub step: VerifyStep,
    /// The token to use. Defaults to the transaction's tokens, or to all tokens for a sign-in.
    pub serial: Option<String>,
    /// Restricts a sign-in to tokens of this effective type.
    pub effective_type: Option<TokenType>,
    pub transaction: Option<String>,
    /// The PIN of a token that is being set up.
    pub pin: Option<SecretText>,
}

#[derive(Clone, Debug, Default)]
pub struct VerifyOutcome {
    pub accepted: bool,
    /// Whether the answer was left unchecked because an external system is unavailable.
    pub is_outage: bool,
    pub prompt: Option<FactorPrompt>,
    pub new_session: Option<IssuedSession>,
    /// The resulting fail counter, if exactly one token was checked.
    pub fail_count: u32,
}

#[derive(Clone, Debug)]
pub struct FactorPrompt {
    /// The challenge, unless the token needs none.
    pub challenge: Option<ChallengeReply>,
    /// The prompt for a token that needs no challenge.
    pub prompt: &'static str,
    /// The token types that the user can respond with.
    pub types: Vec<TokenType>,
}

/// Returns true if devices of this type send their response directly to the server.
#[must_use]
pub const fn responds_out_of_band(token_type: TokenType) -> bool {
    matches!(token_type, TokenType::Push | TokenType::Qr)
}

type Tokens = Vec<(Serial, Arc<TokenV1>)>;

impl SelfServiceAction for VerifyFactor {
    type Reply = VerifyOutcome;

    fn is_allowed_at(&self, stage: SessionStage) -> bool {
        matches!(
            (stage, self.purpose),
            (SessionStage::Password, VerifyPurpose::SignIn) | (SessionStage::Invited, VerifyPurpose::Test)
        )
    }

    fn on_delivery_failure(mut reply: VerifyOutcome, id: &TransactionId) -> VerifyOutcome {
        reply.prompt = reply.prompt.and_then(|prompt| {
            let remaining = Verdict { challenge: prompt.challenge, ..Verdict::default() }
                .without_challenge(id)
                .challenge?;
            Some(FactorPrompt { challenge: Some(remaining), ..prompt })
        });
        reply
    }

    fn run(&self, cx: &mut Context<'_>, session: &mut Session) -> Result<VerifyOutcome, Stop> {
        let is_userservice_login =
            self.purpose == VerifyPurpose::SignIn && session.kind == SessionKind::Userservice;
        if is_userservice_login && session.record.stage == SessionStage::Complete {
            return Err(Refusal::Conflict(text!(error_session_already_signed_in)).into());
        }
        let (mut tokens, mut types, mut is_prompt) = (Vec::new(), Vec::new(), false);
        let login = log_in_user(cx, session.kind.entry(), &session.user, |cx, _| {
            let own_transaction = session.record.pending_challenge.as_ref().map(TransactionId::as_str);
            let transaction = match self.step {
                VerifyStep::Challenge => None,
                VerifyStep::Answer(_) if self.purpose != VerifyPurpose::SignIn => self.transaction.as_deref(),
                VerifyStep::Answer(_) if !is_userservice_login && self.transaction.is_none() => None,
                // Accept only this session's transaction, because any other belongs to a different login.
                VerifyStep::Answer(_) | VerifyStep::CollectPhoneResponse => own_transaction,
            };
            tokens = self.tokens(cx, session, transaction)?;
            types.extend(tokens.iter().map(|(_, token)| effective_token(cx, token).token_type));
            let needs_challenge = is_userservice_login
                || types.iter().any(|known| known.rules().profile().modes == LoginModes::Challenge);
            match &self.step {
                VerifyStep::Challenge if !needs_challenge => {
                    (cx.login.step, is_prompt) = (Some(Step::Intermediate), true);
                    Ok(Verdict::default())
                }
                VerifyStep::Challenge => self.issue_challenge(cx, session, &tokens),
                VerifyStep::Answer(submitted) => {
                    self.check_response(cx, session, &tokens, submitted, transaction)
                }
                VerifyStep::CollectPhoneResponse => collect_phone_response(cx, session, &tokens, transaction),
            }
        })?;
        session.is_login = tokens.iter().all(|(_, token)| is_enrolled(token));
        session.granted = login.granted();
        let verdict = login.verdict;
        let mut outcome = VerifyOutcome {
            accepted: verdict.accepted(),
            is_outage: cx.login.is_outage(),
            ..VerifyOutcome::default()
        };
        if let [(serial, token)] = tokens.as_slice() {
            outcome.fail_count =
                effective_fail_count(token.fail_count_max, &cx.view.usage(serial), cx.facts.now);
        }
        if let Some((_, evidence)) = session.granted.clone() {
            outcome.new_session = accept(cx, session, &evidence);
        } else if is_prompt {
            outcome.prompt = Some(FactorPrompt { challenge: None, prompt: PROMPT, types });
        } else if let Some(challenge) = verdict.challenge {
            let id = challenge.transaction_id();
            if session.record.pending_challenge.as_ref() != Some(id) {
                session.record.pending_challenge = Some(id.clone());
                outcome.new_session = is_userservice_login.then(|| session.reissue(cx));
            }
            outcome.prompt = Some(FactorPrompt { challenge: Some(challenge), prompt: PROMPT, types });
        }
        Ok(outcome)
    }
}

/// Records a verified factor. Returns the session's new secret if that has completed a sign-in to self-service.
fn accept(cx: &mut Context<'_>, session: &mut Session, evidence: &Evidence) -> Option<IssuedSession> {
    session.confirm(cx, evidence);
    if let Evidence::Token(serial) = evidence
        && session.proof.has_password
    {
        let standing =
            if session.kind == SessionKind::Admin { Standing::Administrator } else { Standing::User };
        passkey_standing::raise(cx, serial, standing);
    }
    if session.record.stage != SessionStage::Password
        || !matches!(session.kind, SessionKind::Portal | SessionKind::Userservice)
    {
        return None;
    }
    session.record.stage = SessionStage::Complete;
    Some(session.reissue(cx))
}

impl VerifyFactor {
    #[must_use]
    pub const fn new(purpose: VerifyPurpose, step: VerifyStep, serial: Option<String>) -> Self {
        Self { purpose, step, serial, effective_type: None, transaction: None, pin: None }
    }

    /// Returns the tokens to check, provided that the session may use them for this purpose.
    fn tokens(
        &self,
        cx: &mut Context<'_>,
        session: &Session,
        transaction: Option<&str>,
    ) -> Result<Tokens, Stop> {
        let mut tokens = if self.purpose == VerifyPurpose::SignIn {
            session.second_factors(cx)?
        } else {
            session.tokens(cx)?
        };
        if self.serial.is_none() && transaction.is_some() {
            tokens
                .retain(|(serial, token)| !challenges(cx, session, (serial, token), transaction).is_empty());
        } else if self.serial.is_some() || self.purpose != VerifyPurpose::SignIn {
            tokens = vec![select_token(cx, tokens, self.serial.as_deref())?];
        }
        if self.purpose == VerifyPurpose::SignIn {
            tokens.retain(|(_, token)| {
                token.active
                    && self
                        .effective_type
                        .is_none_or(|requested| effective_token(cx, token).token_type == requested)
            });
            // Elsewhere, an SMS code is valid without its challenge, for the sake of stateless clients.
            if session.kind == SessionKind::Oidc && matches!(self.step, VerifyStep::Answer(_)) {
                tokens.retain(|(serial, token)| {
                    let modes = effective_token(cx, token).token_type.rules().profile().modes;
                    modes != LoginModes::Challenge
                        || (transaction.is_some()
                            && !challenges(cx, session, (serial, token), transaction).is_empty())
                });
            }
            return Ok(tokens);
        }
        let [(serial, token)] = tokens.as_slice() else {
            return Err(Refusal::NotFound("the transaction id must match exactly one open challenge".into())
                .about("transactionid")
                .into());
        };
        if !session.is_enrolling(serial, token) {
            self.check_permission(cx, session, token)?;
        } else if !matches!(self.step, VerifyStep::Challenge) || responds_out_of_band(token.token_type) {
            session.authorize_completion(cx, token)?;
            // The PIN is submitted with the final form.
            set_first_pin(cx, session, (serial, token), self.pin.as_ref())?;
        }
        Ok(cx.view.tokens(vec![serial.clone()]))
    }

    fn check_permission(&self, cx: &mut Context<'_>, session: &Session, token: &TokenV1) -> Result<(), Stop> {
        let unsupported =
            Refusal::Unsupported { operation: "activation", token_type: token.token_type.name() };
        let is_unfinished = token.token_type.rules().pending_state(&token.info).is_some();
        match (self.purpose, rights::activate_action(token.token_type)) {
            (VerifyPurpose::FinishOcra, _) if token.token_type == TokenType::Ocra2 => {
                session.require_permission(cx, &rights::enroll_action(TokenType::Ocra2))
            }
            // Anyone who knows the serial can pair LinOTP's app, so it is activation, not pairing, that adds a login
            // method and must be protected.
            (VerifyPurpose::Activate | VerifyPurpose::Test, Some(right)) if is_unfinished => {
                session.require_permission(cx, right)?;
                session.require_recent_mfa(cx)
            }
            (VerifyPurpose::Activate, Some(right)) => session.require_permission(cx, right),
            (VerifyPurpose::Activate | VerifyPurpose::FinishOcra, _) => Err(unsupported.into()),
            (VerifyPurpose::Test | VerifyPurpose::SignIn, _) if awaits_first_code(&token.info) => Ok(()),
            (VerifyPurpose::Test | VerifyPurpose::SignIn, _) => session.require_permission(cx, VERIFY.name),
        }
    }

    fn issue_challenge(
        &self,
        cx: &mut Context<'_>,
        session: &Session,
        tokens: &Tokens,
    ) -> Result<Verdict, Stop> {
        let (mut to_challenge, mut options) = (Vec::new(), BTreeMap::new());
        let login = &session.user.login;
        let own_page = if session.kind == SessionKind::Admin { "Administration" } else { "Selfservice" };
        let place = cx.login.application().map_or(own_page, |found| found.name.as_str()).to_owned();
        for (serial, token) in tokens {
            // Such a token is challenged by an answer that consists of its PIN.
            if session.needs_pin(cx, (serial, token))? {
                cx.record_failure_reason(FailureReason::MissingPass);
                continue;
            }
            let active_token =
                TokenV1 { active: token.active || awaits_first_code(&token.info), ..TokenV1::clone(token) };
            if let Some(reason) = unusable_reason(cx, session, serial, &active_token) {
                cx.record_failure_reason(reason.reason().unwrap_or(FailureReason::NoMatchingToken));
                continue;
            }
            // Set a message only for devices with a display. For SMS tokens, this message would override the text set
            // by the policy.
            if matches!(
                effective_token(cx, token).token_type,
                TokenType::Push | TokenType::Qr | TokenType::Ocra2
            ) {
                // Use a random challenge. An OCRA challenge derived from the fixed text below would always be the same,
                // and so would its response.
                options.insert("challenge_type".to_owned(), "random".to_owned());
                options.entry("data".to_owned()).or_insert_with(|| match self.purpose {
                    VerifyPurpose::SignIn => format!("{place} Login Request\nUser: {login}"),
                    VerifyPurpose::Test | VerifyPurpose::Activate | VerifyPurpose::FinishOcra => {
                        format!(
                            "Test of a {} token\nSerial: {serial}\nUser: {login}",
                            token.token_type.name()
                        )
                    }
                });
            }
            to_challenge.push(TokenToChallenge {
                serial: serial.clone(),
                token: token.clone(),
                prepared_challenge: None,
            });
        }
        if to_challenge.is_empty() {
            return Ok(Verdict::default());
        }
        let auth = session.auth_context(cx);
        let challenge = challenge::create(cx, &to_challenge, auth, &options)?;
        cx.audit.action_detail = CHALLENGE_CREATED.into();
        Ok(Verdict { challenge: Some(challenge), ..Verdict::default() })
    }

    fn check_response(
        &self,
        cx: &mut Context<'_>,
        session: &Session,
        tokens: &Tokens,
        submitted: &SecretText,
        transaction: Option<&str>,
    ) -> Result<Verdict, Stop> {
        if self.purpose == VerifyPurpose::SignIn
            && self.serial.is_none()
            && transaction.is_none()
            && is_verified_upstream(cx, &session.user)?
        {
            let check = Check { pass: Some(submitted.clone()), ..Check::default() };
            let verdict = try_forward_without_token(cx, &session.user, &check)?.unwrap_or_default();
            if is_forwarded(cx, &session.user)? {
                forward_learn::learn(cx, &session.user, &check, &verdict)?;
            }
            return require_second_factor(cx, &session.user, submitted, verdict);
        }
        let is_other_transaction = transaction.is_some()
            && transaction != session.record.pending_challenge.as_ref().map(TransactionId::as_str);
        // An approved push would authenticate anyone who supplies its transaction ID, regardless of the input, so only
        // the session's own transaction is accepted.
        let is_push =
            tokens.iter().any(|(_, token)| effective_token(cx, token).token_type == TokenType::Push);
        if submitted.expose().trim().is_empty() || (is_other_transaction && is_push) {
            return Ok(Verdict::rejected(cx, FailureReason::UnreadableInput));
        }
        let serials: Vec<Serial> = tokens.iter().map(|(serial, _)| serial.clone()).collect();
        let auth = session.auth_context(cx);
        without_pin::check(cx, auth, &serials, submitted, transaction)
    }
}

/// Returns the challenges of a token that were opened for this user at this entry point.
fn challenges(
    cx: &mut Context<'_>,
    session: &Session,
    token: (&Serial, &TokenV1),
    transaction: Option<&str>,
) -> Vec<StoredChallenge> {
    let auth = session.auth_context(cx);
    origin::eligible_challenges(cx, (auth, Responder::Client), token, transaction)
}

/// Succeeds if the transaction has been approved on the user's phone.
fn collect_phone_response(
    cx: &mut Context<'_>,
    session: &Session,
    tokens: &Tokens,
    transaction: Option<&str>,
) -> Result<Verdict, Stop> {
    for (serial, token) in tokens.iter().filter(|_| transaction.is_some()) {
        let effective_type = effective_token(cx, token).token_type;
        let found = challenges(cx, session, (serial, token), transaction);
        if !responds_out_of_band(effective_type)
            || !found.iter().any(|found| found.record.valid && !found.record.open)
        {
            continue;
        }
        if effective_type == TokenType::Push {
            // The check consumes the push confirmation.
            let auth = session.auth_context(cx);
            return without_pin::check(
                cx,
                auth,
                std::slice::from_ref(serial),
                &SecretText::default(),
                transaction,
            );
        }
        // An administrator's sign-in has no record that could forget its transaction.
        if session.kind == SessionKind::Admin {
            found.into_iter().for_each(|found| cx.view.delete(Key::Challenge(found.id)));
        }
        let used = UsedToken::record(cx, serial, token.token_type);
        if awaits_first_code(&token.info) {
            pending::finish(cx, &session.user, serial)?;
        }
        append_audit_detail(cx, PUSH_CONFIRMED);
        return Ok(Verdict::verified_by(used));
    }
    Ok(Verdict::rejected(cx, FailureReason::PushNotConfirmed))
}

/// Polls the status of a transaction's challenges. Clients poll every two seconds, so nothing is written.
#[derive(Clone, Debug, Default)]
pub struct PollChallenges {
    /// Defaults to the session's pending transaction.
    pub transaction: Option<String>,
    /// `use_offline`: whether to return data for offline use.
    pub offline: bool,
    /// Whether this is part of a sign-in. If so, the session only needs to have passed the password step, and only the
    /// session's own transaction is visible.
    pub is_sign_in: bool,
}

#[derive(Clone, Debug, Default)]
pub struct PollResult {
    /// The unexpired challenges, answered ones first.
    pub challenges: Vec<ChallengeStatus>,
    /// Whether the phone has responded for this session. If so, the next step is [`VerifyStep::CollectPhoneResponse`].
    pub phone_has_responded: bool,
}

impl SelfServiceAction for PollChallenges {
    type Reply = PollResult;
    const AUDITED: bool = false;

    fn is_allowed_at(&self, _: SessionStage) -> bool {
        self.is_sign_in
    }

    fn run(&self, cx: &mut Context<'_>, session: &mut Session) -> Result<PollResult, Stop> {
        let own_id = session.record.pending_challenge.as_ref().map(TransactionId::as_str);
        let requested = self.transaction.as_deref().or(own_id);
        let mut result = PollResult::default();
        if requested.is_none() || (self.is_sign_in && requested != own_id) {
            return Ok(result);
        }
        let tokens: BTreeMap<_, _> =
            session.tokens(cx)?.into_iter().chain(session.second_factors(cx)?).collect();
        for (serial, token) in tokens {
            for found in challenges(cx, session, (&serial, &token), requested) {
                let mut status = status(&found, token.token_type.stored_name());
                let is_answered = status.valid && !status.open;
                result.phone_has_responded |= is_answered
                    && requested == own_id
                    && responds_out_of_band(effective_token(cx, &token).token_type);
                if self.offline && is_answered {
                    let data = offline_data_for_token(cx, Some(&session.user), &serial)?;
                    status.offline_data = data.map(|data| data.info);
                }
                result.challenges.push(status);
            }
        }
        result.challenges.sort_by_key(|status| (!status.valid, status.confirmed.is_none()));
        Ok(result)
    }
}
