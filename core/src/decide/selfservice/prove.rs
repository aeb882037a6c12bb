//! Verifies a second factor to sign in, confirm a change, test a token or complete an enrollment.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::rights;
use crate::audit::CHALLENGE_CREATED;
use crate::audit::reason::FailureReason;
use crate::context::Context;
use crate::decide::challenge;
use crate::decide::challenge::origin::{self, Responder};
use crate::decide::challenge::{ChallengeReply, StoredChallenge, ToChallenge};
use crate::decide::login::factor;
use crate::decide::login::forward::forwarded_without_token;
use crate::decide::login::transaction::{ChallengeStatus, status};
use crate::decide::login::validate::{Check, UsedToken, Verdict, passed};
use crate::decide::selfservice::account::obstacle;
use crate::decide::selfservice::pin_rule::set_first_pin;
use crate::decide::selfservice::session::{Errand, Session, is_checked_elsewhere, pick};
use crate::decide::stored::sessions::{Door, Issued};
use crate::decide::tokens::first_code::is_awaited;
use crate::decide::tokens::pending;
use crate::decision::{Refusal, Stop};
use crate::policy::catalogue::selfservice::VERIFY;
use crate::record::{Stage, TokenType, TokenV1};
use crate::secret::SecretText;
use crate::token::Modes;
use crate::user::{Serial, TransactionId};

/// The prompt for a token that needs no challenge.
const PROMPT: &str = "Please enter your otp";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Aim {
    /// The second step of sign-in, or a later step-up.
    SignIn,
    /// `verify`.
    Try,
    /// `activate_init`: confirms that a newly paired phone works.
    Activate,
    /// `finishocra2token`.
    FinishOcra,
}

#[derive(Clone, Debug)]
pub enum Move {
    /// Issues a challenge. Its text is fixed, or anyone with the password could display arbitrary text on the phone.
    Ask,
    /// Submits an OTP or a passkey assertion.
    Answer(SecretText),
    /// Collects a response that the phone sent directly to the server.
    Collect,
}

/// Verifies a second factor.
#[derive(Clone, Debug)]
pub struct Prove {
    pub aim: Aim,
    pub step: Move,
    /// The token to use. Defaults to the transaction's tokens, or to all tokens for a sign-in.
    pub serial: Option<String>,
    /// Restricts a sign-in to tokens of this effective type.
    pub answers_as: Option<TokenType>,
    /// The challenge being answered.
    pub transaction: Option<String>,
    /// The PIN of a token that is being set up.
    pub pin: Option<SecretText>,
}

#[derive(Clone, Debug, Default)]
pub struct Proven {
    pub accepted: bool,
    /// The next prompt for the user.
    pub asked: Option<Asked>,
    /// The session's new secret.
    pub issued: Option<Issued>,
    /// The resulting fail counter, if exactly one token was checked.
    pub fail_count: u32,
}

#[derive(Clone, Debug)]
pub struct Asked {
    /// The challenge, unless the token needs none.
    pub challenge: Option<ChallengeReply>,
    /// The prompt for a token that needs no challenge.
    pub prompt: &'static str,
    /// The token types that can respond.
    pub types: Vec<TokenType>,
}

/// Returns true if devices of this type send their response directly to the server.
#[must_use]
pub const fn answers_online(token_type: TokenType) -> bool {
    matches!(token_type, TokenType::Push | TokenType::Qr)
}

type Tokens = Vec<(Serial, Arc<TokenV1>)>;

impl Errand for Prove {
    type Reply = Proven;

    fn admits(&self, stage: Stage) -> bool {
        matches!((stage, self.aim), (Stage::Password, Aim::SignIn) | (Stage::Invited, Aim::Try))
    }

    fn undelivered(mut reply: Proven, id: &TransactionId) -> Proven {
        reply.asked = reply.asked.and_then(|asked| {
            let left = Verdict { challenge: asked.challenge, ..Verdict::default() }.without(id).challenge?;
            Some(Asked { challenge: Some(left), ..asked })
        });
        reply
    }

    fn run(&self, cx: &mut Context<'_>, session: &mut Session) -> Result<Proven, Stop> {
        let is_linotps_login = self.aim == Aim::SignIn && session.door == Door::Userservice;
        if is_linotps_login && session.record.stage == Stage::Complete {
            return Err(Refusal::Other("the session is already signed in".to_owned()).into());
        }
        let remembered = session.record.asked.as_ref().map(ToString::to_string);
        let transaction = match self.step {
            Move::Ask => None,
            Move::Answer(_) if self.aim != Aim::SignIn => self.transaction.clone(),
            Move::Answer(_) if !is_linotps_login && self.transaction.is_none() => None,
            // Use only this session's transaction. Any other was confirmed for a different login.
            Move::Answer(_) | Move::Collect => remembered,
        };
        let transaction = transaction.as_deref();
        let tokens = self.tokens(cx, session, transaction)?;
        let types: Vec<TokenType> =
            tokens.iter().map(|(_, token)| factor::answering(cx, token).token_type).collect();
        let needs_challenge =
            is_linotps_login || types.iter().any(|known| known.rules().profile().modes == Modes::Challenge);
        let verdict = match &self.step {
            Move::Ask if !needs_challenge => {
                let asked = Some(Asked { challenge: None, prompt: PROMPT, types });
                return Ok(Proven { asked, ..Proven::default() });
            }
            Move::Ask => self.ask(cx, session, &tokens)?,
            Move::Answer(typed) => self.answer(cx, session, &tokens, typed, transaction)?,
            Move::Collect => collect(cx, session, &tokens, transaction)?,
        };
        let mut proven = Proven { accepted: verdict.accepted, ..Proven::default() };
        if let [(serial, _)] = tokens.as_slice() {
            proven.fail_count = cx.view.usage(serial).fail_count;
        }
        if verdict.accepted {
            session.confirm(cx);
            if session.record.stage == Stage::Password {
                session.record.stage = Stage::Complete;
                proven.issued = Some(session.reissue(cx)?);
            }
        } else if let Some(challenge) = verdict.challenge {
            let id = challenge.transaction_id();
            if session.record.asked.as_ref() != Some(id) {
                session.record.asked = Some(id.clone());
                proven.issued = is_linotps_login.then(|| session.reissue(cx)).transpose()?;
            }
            proven.asked = Some(Asked { challenge: Some(challenge), prompt: PROMPT, types });
        }
        Ok(proven)
    }
}

impl Prove {
    /// Creates a step without a transaction.
    #[must_use]
    pub const fn new(aim: Aim, step: Move, serial: Option<String>) -> Self {
        Self { aim, step, serial, answers_as: None, transaction: None, pin: None }
    }

    /// Returns the tokens to check, provided that the session may use them for this purpose.
    fn tokens(
        &self,
        cx: &mut Context<'_>,
        session: &Session,
        transaction: Option<&str>,
    ) -> Result<Tokens, Stop> {
        let mut tokens = if self.aim == Aim::SignIn { session.proofs(cx)? } else { session.tokens(cx)? };
        if self.serial.is_none() && transaction.is_some() {
            tokens
                .retain(|(serial, token)| !challenges(cx, session, (serial, token), transaction).is_empty());
        } else if self.serial.is_some() || self.aim != Aim::SignIn {
            tokens = vec![pick(cx, tokens, self.serial.as_deref())?];
        }
        if self.aim == Aim::SignIn {
            tokens.retain(|(_, token)| {
                token.active
                    && self.answers_as.is_none_or(|wanted| factor::answering(cx, token).token_type == wanted)
            });
            return Ok(tokens);
        }
        let [(serial, token)] = tokens.as_slice() else {
            return Err(Refusal::Other("the transaction id does not match exactly one open challenge".to_owned()).into());
        };
        if !session.sets_up(serial, token) {
            self.require_right(cx, session, token)?;
        } else if !matches!(self.step, Move::Ask) || answers_online(token.token_type) {
            session.require_still_first(cx, token)?;
            // The PIN is submitted with the final form.
            set_first_pin(cx, session, (serial, token), self.pin.as_ref())?;
        }
        Ok(cx.view.token(serial).map(|token| (serial.clone(), token)).into_iter().collect())
    }

    fn require_right(&self, cx: &mut Context<'_>, session: &Session, token: &TokenV1) -> Result<(), Stop> {
        let unsupported =
            Refusal::Unsupported { operation: "activation", token_type: token.token_type.name() };
        let is_unfinished = token.token_type.rules().unfinished(&token.info).is_some();
        match (self.aim, rights::to_activate(token.token_type)) {
            (Aim::FinishOcra, _) if token.token_type == TokenType::Ocra2 => {
                session.require(cx, &rights::to_enroll(TokenType::Ocra2))
            }
            // Anyone who knows the serial can pair LinOTP's app, so activation is the step that adds a login method.
            (Aim::Activate | Aim::Try, Some(right)) if is_unfinished => {
                session.require(cx, right)?;
                session.require_fresh(cx)
            }
            (Aim::Activate, Some(right)) => session.require(cx, right),
            (Aim::Activate | Aim::FinishOcra, _) => Err(unsupported.into()),
            (Aim::Try | Aim::SignIn, _) if is_awaited(&token.info) => Ok(()),
            (Aim::Try | Aim::SignIn, _) => session.require(cx, VERIFY.name),
        }
    }

    fn ask(&self, cx: &mut Context<'_>, session: &Session, tokens: &Tokens) -> Result<Verdict, Stop> {
        let (mut wanted, mut options) = (Vec::new(), BTreeMap::new());
        let login = &session.user.login;
        for (serial, token) in tokens {
            let as_begun =
                TokenV1 { active: token.active || is_awaited(&token.info), ..TokenV1::clone(token) };
            if let Some(obstacle) = obstacle(cx, serial, &as_begun) {
                cx.note_failure(obstacle.reason().unwrap_or(FailureReason::NoMatchingToken));
                continue;
            }
            // Only devices with a display get a message. For SMS it would override the policy's text.
            if matches!(
                factor::answering(cx, token).token_type,
                TokenType::Push | TokenType::Qr | TokenType::Ocra2
            ) {
                // An OCRA challenge derived from this text would always be the same, and so would its response.
                options.insert("challenge_type".to_owned(), "random".to_owned());
                options.entry("data".to_owned()).or_insert_with(|| match self.aim {
                    Aim::SignIn => format!("Selfservice Login Request\nUser: {login}"),
                    Aim::Try | Aim::Activate | Aim::FinishOcra => {
                        format!(
                            "Test of a {} token\nSerial: {serial}\nUser: {login}",
                            token.token_type.name()
                        )
                    }
                });
            }
            wanted.push(ToChallenge { serial: serial.clone(), token: token.clone(), posed: None });
        }
        if wanted.is_empty() {
            return Ok(Verdict::default());
        }
        let auth = session.auth(cx);
        let challenge = challenge::create(cx, &wanted, auth, &options)?;
        cx.audit.action_detail = CHALLENGE_CREATED.into();
        Ok(Verdict { challenge: Some(challenge), ..Verdict::default() })
    }

    fn answer(
        &self,
        cx: &mut Context<'_>,
        session: &Session,
        tokens: &Tokens,
        typed: &SecretText,
        transaction: Option<&str>,
    ) -> Result<Verdict, Stop> {
        if self.aim == Aim::SignIn
            && self.serial.is_none()
            && transaction.is_none()
            && is_checked_elsewhere(cx, &session.user)?
        {
            let check = Check { pass: Some(typed.clone()), ..Check::default() };
            return Ok(forwarded_without_token(cx, &session.user, &check)?.unwrap_or_default());
        }
        let is_foreign =
            transaction.is_some() && transaction != session.record.asked.as_ref().map(TransactionId::as_str);
        // An approved push authenticates anyone who supplies its transaction id, regardless of the input.
        let is_push =
            tokens.iter().any(|(_, token)| factor::answering(cx, token).token_type == TokenType::Push);
        if typed.expose().trim().is_empty() || (is_foreign && is_push) {
            cx.note_failure(FailureReason::UnreadableInput);
            return Ok(Verdict::default());
        }
        let serials: Vec<Serial> = tokens.iter().map(|(serial, _)| serial.clone()).collect();
        let auth = session.auth(cx);
        factor::check(cx, auth, &serials, typed, transaction)
    }
}

/// Returns the challenges of a token that were opened for this user at this entry point.
fn challenges(
    cx: &mut Context<'_>,
    session: &Session,
    token: (&Serial, &TokenV1),
    transaction: Option<&str>,
) -> Vec<StoredChallenge> {
    let auth = session.auth(cx);
    origin::answerable(cx, (auth, Responder::Client), token, transaction)
}

/// Accepts if a phone has confirmed the transaction.
fn collect(
    cx: &mut Context<'_>,
    session: &Session,
    tokens: &Tokens,
    transaction: Option<&str>,
) -> Result<Verdict, Stop> {
    for (serial, token) in tokens.iter().filter(|_| transaction.is_some()) {
        let answers_as = factor::answering(cx, token).token_type;
        let found = challenges(cx, session, (serial, token), transaction);
        if !answers_online(answers_as) || !found.iter().any(|found| found.record.valid && !found.record.open)
        {
            continue;
        }
        if answers_as == TokenType::Push {
            // This consumes the confirmation.
            let auth = session.auth(cx);
            return factor::check(
                cx,
                auth,
                std::slice::from_ref(serial),
                &SecretText::default(),
                transaction,
            );
        }
        UsedToken::noted(cx, serial, token.token_type);
        if is_awaited(&token.info) {
            pending::finish(cx, &session.user, serial)?;
        }
        return Ok(passed(cx, "confirmed on the phone"));
    }
    cx.note_failure(FailureReason::PushNotConfirmed);
    Ok(Verdict::default())
}

/// Polls the status of a transaction's challenges. Clients poll every two seconds, so nothing is written.
#[derive(Clone, Debug, Default)]
pub struct Watch {
    /// Defaults to the session's pending transaction.
    pub transaction: Option<String>,
    /// `use_offline`.
    pub offline: bool,
    /// Whether this is part of a sign-in. If so, the password suffices, and only the session's own transaction is
    /// visible.
    pub signs_in: bool,
}

/// The reply to [`PollChallenges`].
#[derive(Clone, Debug, Default)]
pub struct Watched {
    /// The unexpired challenges, answered ones first.
    pub challenges: Vec<ChallengeStatus>,
    /// Whether a phone has responded for this session, so that [`VerifyStep::Collect`] should follow.
    pub is_due: bool,
}

impl Errand for Watch {
    type Reply = Watched;
    const AUDITED: bool = false;

    fn admits(&self, _: Stage) -> bool {
        self.signs_in
    }

    fn run(&self, cx: &mut Context<'_>, session: &mut Session) -> Result<Watched, Stop> {
        let own = session.record.asked.as_ref().map(TransactionId::as_str);
        let wanted = self.transaction.as_deref().or(own);
        let mut watched = Watched::default();
        if wanted.is_none() || (self.signs_in && wanted != own) {
            return Ok(watched);
        }
        let tokens: BTreeMap<_, _> = session.tokens(cx)?.into_iter().chain(session.proofs(cx)?).collect();
        for (serial, token) in tokens {
            for found in challenges(cx, session, (&serial, &token), wanted) {
                let mut status = status(&found, token.token_type.stored_name());
                let is_answered = status.valid && !status.open;
                watched.is_due |=
                    is_answered && wanted == own && answers_online(factor::answering(cx, &token).token_type);
                if self.offline && is_answered {
                    let data = crate::decide::login::offline::data(cx, Some(&session.user), &serial)?;
                    status.offline = data.map(|data| data.info);
                }
                watched.challenges.push(status);
            }
        }
        watched.challenges.sort_by_key(|status| (!status.valid, status.confirmed.is_none()));
        Ok(watched)
    }
}
