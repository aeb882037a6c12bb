//! The second-factor flow shared by sign-in and token verification.

use serde_json::Value;
use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::reply::svg_uri;
use tessera_core::decide::challenge::ChallengeReply;
use tessera_core::decide::selfservice::account::OwnToken;
use tessera_core::decide::selfservice::prove::{Aim, Move, Prove, Proven, Watch, answers_online};
use tessera_core::decide::stored::sessions::Issued;
use tessera_core::record::TokenType;
use tessera_core::token::challenge::Attribute;

use super::view::{FactorInput, Question};
use crate::selfservice::context::{PortalContext, form_error};
use crate::selfservice::layout::FormError;

pub(crate) struct OpenChallenge {
    transaction: String,
    message: String,
    /// The passkey assertion request.
    request: Option<String>,
}

pub(crate) enum Step {
    /// The factor was accepted. Holds the new session secret, if one was issued.
    Right(Option<Issued>),
    /// Show the form again, with a challenge or an error.
    Again(Option<OpenChallenge>, Option<FormError>),
}

/// Runs the submitted action against `token`, or against any token if it is `None`.
pub(crate) async fn step(
    call: &mut Call,
    aim: Aim,
    wanted: &str,
    token: Option<&OwnToken>,
) -> Result<Step, Failure> {
    let name = if aim == Aim::SignIn { "login" } else { "verify" };
    let otp = call.params.take_secret("otp").filter(|otp| !otp.expose().is_empty());
    let (pin, transaction) = (call.params.take_secret("pin"), call.params.owned("transaction"));
    let is_passkey = token.is_some_and(|token| token.answers_as == TokenType::Fido2);
    let watch = || {
        call.run_in_session(name, Watch { transaction: transaction.clone(), offline: false, signs_in: true })
    };
    let (step, mut failed) = match (wanted, otp) {
        ("ask", _) if token.is_some_and(OwnToken::needs_challenge) => (Some(Move::Ask), FormError::NotAsked),
        ("answer", Some(otp)) => {
            (Some(Move::Answer(otp)), if is_passkey { FormError::Passkey } else { FormError::Code })
        }
        ("answer", None) if transaction.is_some() => {
            (watch().await?.is_due.then_some(Move::Collect), FormError::NotYet)
        }
        _ => return Ok(Step::Again(None, None)),
    };
    if let Some(step) = step {
        let mut errand = Prove { pin, transaction: transaction.clone(), ..Prove::new(aim, step, None) };
        // Accept any of the user's passkeys. The browser picks the one that is available.
        if is_passkey && aim == Aim::SignIn {
            errand.answers_as = Some(TokenType::Fido2);
        } else {
            errand.serial = token.map(|token| token.row.serial.to_string());
        }
        match call.run_in_session(name, errand).await {
            Ok(Proven { accepted: true, issued, .. }) => return Ok(Step::Right(issued)),
            Ok(proven) => {
                if let Some(challenge) = proven.asked.and_then(|asked| asked.challenge) {
                    return Ok(Step::Again(Some(OpenChallenge::of(&challenge)), None));
                }
            }
            Err(failure) => failed = form_error(failure)?,
        }
    }
    if transaction.is_none() || is_passkey {
        return Ok(Step::Again(None, Some(failed)));
    }
    Ok(match watch().await?.challenges.into_iter().find(|status| status.open) {
        Some(status) => Step::Again(
            Some(OpenChallenge {
                transaction: status.transaction_id.to_string(),
                message: status.message,
                request: None,
            }),
            Some(failed),
        ),
        None => Step::Again(None, Some(FormError::Over)),
    })
}

impl OpenChallenge {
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

pub(crate) const fn has_digits(token: &OwnToken) -> bool {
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

/// Returns the code length shared by all `tokens`, or 0 if they differ.
pub(crate) fn common_digits(tokens: &[&OwnToken]) -> u32 {
    let digits = tokens.first().map_or(0, |token| token.row.digits);
    if tokens.iter().all(|token| token.row.digits == digits) { digits } else { 0 }
}

pub(crate) fn is_unpaired(token: &OwnToken) -> bool {
    answers_online(token.token_type)
        && matches!(token.unfinished.as_deref(), Some("unpaired" | "pairing_url_sent"))
}

impl PortalContext {
    pub(crate) fn question(
        &self,
        call: &Call,
        token: &OwnToken,
        open: Option<OpenChallenge>,
        error: Option<FormError>,
    ) -> Question {
        let way = self.way(call, token);
        let wanted = match &open {
            None if is_unpaired(token) => FactorInput::Pairing(way.serial.clone()),
            None if token.needs_challenge() => FactorInput::Challenge,
            Some(OpenChallenge { request: Some(request), .. }) => FactorInput::Passkey(request.clone()),
            Some(OpenChallenge { message, .. }) if token.answers_as == TokenType::Push => {
                let (button, takes_code) = tessera_core::token::push_wish(message);
                FactorInput::Phone { prompt: button.to_owned(), image: None, takes_code }
            }
            Some(OpenChallenge { message, .. })
                if matches!(token.answers_as, TokenType::Qr | TokenType::Ocra2) =>
            {
                FactorInput::Phone { prompt: String::new(), image: Some(svg_uri(message)), takes_code: true }
            }
            _ if has_digits(token) => FactorInput::Code(token.row.digits),
            _ => FactorInput::Text,
        };
        let is_early = matches!(wanted, FactorInput::Challenge)
            && !answers_online(token.token_type)
            && token.token_type != TokenType::Fido2;
        Question {
            address: way.trial_address(),
            name: way.name(self.language).to_owned(),
            serial: way.serial,
            transaction: open.map(|open| open.transaction).unwrap_or_default(),
            wanted,
            pin: self.account.pin_rule.clone().filter(|_| token.is_pending && !token.has_pin && !is_early),
            error,
            finishes: !token.is_finished(),
        }
    }
}
