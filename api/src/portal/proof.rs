//! The steps of showing a second factor, which signing in and trying a token out have in common.

use serde_json::Value;
use tessera_core::decide::challenge::ChallengeReply;
use tessera_core::decide::selfservice::account::OwnToken;
use tessera_core::decide::selfservice::prove::{Aim, Move, Prove, Proven, Watch, answers_online};
use tessera_core::decide::stored::sessions::Issued;
use tessera_core::record::TokenType;
use tessera_core::token::challenge::Attribute;
use tessera_web::selfservice::frame::Snag;
use tessera_web::selfservice::question::{Question, Wanted};

use super::{Portal, snag};
use crate::call::Call;
use crate::error::Failure;
use crate::reply::svg_uri;

/// A challenge that can be answered.
pub(super) struct Open {
    transaction: String,
    message: String,
    /// What a browser signs.
    request: Option<String>,
}

/// Where a form has led.
pub(super) enum Step {
    /// The factor was right; with the session's new secret, if it has one.
    Right(Option<Issued>),
    /// The page is shown, with a challenge or what was wrong.
    Again(Option<Open>, Option<Snag>),
}

/// Does what the form wants with this token, or with any.
pub(super) async fn step(
    call: &mut Call,
    aim: Aim,
    wanted: &str,
    token: Option<&OwnToken>,
) -> Result<Step, Failure> {
    let name = if aim == Aim::SignIn { "login" } else { "verify" };
    let otp = call.params.take_secret("otp").filter(|otp| !otp.expose().is_empty());
    let (pin, transaction) = (call.params.take_secret("pin"), call.params.owned("transaction"));
    let is_passkey = token.is_some_and(|token| token.answers_as == TokenType::Fido2);
    let watch =
        || call.errand(name, Watch { transaction: transaction.clone(), offline: false, signs_in: true });
    let (step, mut failed) = match (wanted, otp) {
        ("ask", _) if token.is_some_and(OwnToken::needs_challenge) => (Some(Move::Ask), Snag::NotAsked),
        ("answer", Some(otp)) => {
            (Some(Move::Answer(otp)), if is_passkey { Snag::Passkey } else { Snag::Code })
        }
        ("answer", None) if transaction.is_some() => {
            (watch().await?.is_due.then_some(Move::Collect), Snag::NotYet)
        }
        _ => return Ok(Step::Again(None, None)),
    };
    if let Some(step) = step {
        let mut errand = Prove { pin, transaction: transaction.clone(), ..Prove::new(aim, step, None) };
        // Nobody has to know which of their passkeys is at hand: the browser finds it.
        if is_passkey && aim == Aim::SignIn {
            errand.answers_as = Some(TokenType::Fido2);
        } else {
            errand.serial = token.map(|token| token.row.serial.to_string());
        }
        match call.errand(name, errand).await {
            Ok(Proven { accepted: true, issued, .. }) => return Ok(Step::Right(issued)),
            Ok(proven) => {
                if let Some(challenge) = proven.asked.and_then(|asked| asked.challenge) {
                    return Ok(Step::Again(Some(Open::of(&challenge)), None));
                }
            }
            Err(failure) => failed = snag(failure)?,
        }
    }
    if transaction.is_none() || is_passkey {
        return Ok(Step::Again(None, Some(failed)));
    }
    Ok(match watch().await?.challenges.into_iter().find(|status| status.open) {
        Some(status) => Step::Again(
            Some(Open {
                transaction: status.transaction_id.to_string(),
                message: status.message,
                request: None,
            }),
            Some(failed),
        ),
        None => Step::Again(None, Some(Snag::Over)),
    })
}

impl Open {
    fn of(challenge: &ChallengeReply) -> Self {
        let requests =
            challenge.tokens().iter().flat_map(|token| &token.attributes).filter_map(|(name, told)| {
                let ("signrequest", Attribute::Json(text)) = (name.as_str(), told) else { return None };
                serde_json::from_str::<Value>(text).ok()
            });
        let request = requests.reduce(|mut all, other| {
            if let (Some(Value::Array(known)), Some(Value::Array(more))) =
                (all.get_mut("allowCredentials"), other.get("allowCredentials"))
            {
                known.extend(more.iter().cloned());
            }
            all
        });
        Self {
            transaction: challenge.transaction_id().to_string(),
            message: challenge.tokens().first().map(|token| token.message.clone()).unwrap_or_default(),
            request: request.map(|request| request.to_string()),
        }
    }
}

/// Whether a token's answers are a fixed number of digits.
pub(super) const fn has_digits(token: &OwnToken) -> bool {
    matches!(
        token.answers_as,
        TokenType::Hmac
            | TokenType::Totp
            | TokenType::Tan
            | TokenType::Sms
            | TokenType::Email
            | TokenType::Voice
    )
}

/// The number of digits that all of these have; 0 if they differ.
pub(super) fn common_digits(tokens: &[&OwnToken]) -> u32 {
    let digits = tokens.first().map_or(0, |token| token.row.digits);
    if tokens.iter().all(|token| token.row.digits == digits) { digits } else { 0 }
}

/// Whether the phone of a token has still to send its key.
pub(super) fn is_unpaired(token: &OwnToken) -> bool {
    answers_online(token.token_type)
        && matches!(token.unfinished.as_deref(), Some("unpaired" | "pairing_url_sent"))
}

impl Portal {
    /// The form for a token.
    pub(super) fn question(
        &self,
        call: &Call,
        token: &OwnToken,
        open: Option<Open>,
        snag: Option<Snag>,
    ) -> Question {
        let way = self.way(call, token);
        let wanted = match &open {
            None if is_unpaired(token) => Wanted::Pairing(way.serial.clone()),
            None if token.needs_challenge() => Wanted::Challenge,
            Some(Open { request: Some(request), .. }) => Wanted::Passkey(request.clone()),
            Some(Open { message, .. }) if token.answers_as == TokenType::Push => {
                let (button, takes_code) = tessera_core::token::push_wish(message);
                Wanted::Phone { prompt: button.to_owned(), image: None, takes_code }
            }
            Some(Open { message, .. }) if matches!(token.answers_as, TokenType::Qr | TokenType::Ocra2) => {
                Wanted::Phone { prompt: String::new(), image: Some(svg_uri(message)), takes_code: true }
            }
            _ if has_digits(token) => Wanted::Code(token.row.digits),
            _ => Wanted::Text,
        };
        let is_early = matches!(wanted, Wanted::Challenge)
            && !answers_online(token.token_type)
            && token.token_type != TokenType::Fido2;
        Question {
            address: way.trial_address(),
            name: way.name(self.language).to_owned(),
            serial: way.serial,
            transaction: open.map(|open| open.transaction).unwrap_or_default(),
            wanted,
            pin: self.pin_words().filter(|_| token.is_pending && !token.has_pin && !is_early),
            snag,
            finishes: !token.is_finished(),
        }
    }
}
