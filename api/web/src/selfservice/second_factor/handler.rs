//! The second-factor flow shared by sign-in and token verification.

use serde_json::Value;
use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::reply::svg_uri;
use tessera_core::decide::challenge::ChallengeReply;
use tessera_core::decide::oidc::sign_in::Progress;
use tessera_core::decide::selfservice::account::OwnToken;
use tessera_core::decide::selfservice::verify_factor::{
    PollChallenges, VerifyFactor, VerifyOutcome, VerifyPurpose, VerifyStep, responds_out_of_band,
};
use tessera_core::record::TokenType;
use tessera_core::secret::SecretText;
use tessera_core::token::Attribute;

use super::view::{FactorForm, FactorInput};
use crate::flow::Flow;
use crate::selfservice::context::{PortalContext, form_error};
use crate::selfservice::form_error::FormError;

pub(crate) struct OpenChallenge {
    transaction: String,
    /// The first of the challenged tokens.
    pub(crate) serial: Option<String>,
    message: String,
    /// The passkey assertion request.
    request: Option<String>,
}

pub(crate) enum Step {
    /// The factor was accepted. Holds the new session secret, if one was issued.
    Accepted(Progress),
    /// Show the form again, with a challenge or an error.
    Prompt(Option<OpenChallenge>, Option<FormError>),
}

pub(crate) async fn has_open_challenge(call: &Call, flow: &Flow) -> Result<bool, Failure> {
    let (poll, _) =
        flow.run(call, "login", PollChallenges { is_sign_in: true, ..PollChallenges::default() }).await?;
    Ok(poll.challenges.iter().any(|status| status.open))
}

/// Runs the submitted action against `token`, or against any token if it is `None`.
pub(crate) async fn run_step(
    call: &mut Call,
    flow: &Flow,
    (purpose, action, otp): (VerifyPurpose, &str, Option<SecretText>),
    token: Option<&OwnToken>,
) -> Result<Step, Failure> {
    let name = if purpose == VerifyPurpose::SignIn { "login" } else { "verify" };
    let otp = otp.filter(|otp| !otp.expose().is_empty());
    let (pin, transaction) = (call.params.take_secret("pin"), call.params.get_owned("transaction"));
    let is_passkey = token.is_some_and(|token| token.effective_type == TokenType::Fido2);
    let poll = || {
        flow.run(
            call,
            name,
            PollChallenges { transaction: transaction.clone(), offline: false, is_sign_in: true },
        )
    };
    let (step, mut error) = match (action, otp) {
        ("ask", _) if token.is_some_and(|token| token.needs_challenge() && !token.needs_pin) => {
            (Some(VerifyStep::Challenge), FormError::ChallengeFailed)
        }
        ("answer", Some(otp)) => (
            Some(VerifyStep::Answer(otp)),
            if is_passkey { FormError::Passkey } else { FormError::WrongCode },
        ),
        ("answer", None) if transaction.is_some() => (
            poll().await?.0.phone_has_responded.then_some(VerifyStep::CollectPhoneResponse),
            FormError::Pending,
        ),
        _ => return Ok(Step::Prompt(None, None)),
    };
    if let Some(step) = step {
        let mut verification =
            VerifyFactor { pin, transaction: transaction.clone(), ..VerifyFactor::new(purpose, step, None) };
        // Accept any of the user's passkeys. The browser picks the one that is available.
        if is_passkey && purpose == VerifyPurpose::SignIn {
            verification.effective_type = Some(TokenType::Fido2);
        } else {
            verification.serial = token.map(|token| token.row.serial.to_string());
        }
        match flow.run(call, name, verification).await {
            Ok((VerifyOutcome { accepted: true, new_session, .. }, progress)) => {
                return Ok(Step::Accepted(Progress {
                    session: progress.session.or(new_session),
                    ..progress
                }));
            }
            Ok((VerifyOutcome { is_outage: true, .. }, _)) => error = FormError::Outage,
            Ok((outcome, _)) => {
                if let Some(challenge) = outcome.prompt.and_then(|prompt| prompt.challenge) {
                    return Ok(Step::Prompt(Some(OpenChallenge::from_reply(&challenge)), None));
                }
            }
            Err(failure) => error = form_error(failure)?,
        }
    }
    if transaction.is_none() || is_passkey {
        return Ok(Step::Prompt(None, Some(error)));
    }
    Ok(match poll().await?.0.challenges.into_iter().find(|status| status.open) {
        Some(status) => Step::Prompt(
            Some(OpenChallenge {
                transaction: status.transaction_id.to_string(),
                serial: Some(status.serial.to_string()),
                message: status.message,
                request: None,
            }),
            Some(error),
        ),
        None => Step::Prompt(None, Some(FormError::ChallengeClosed)),
    })
}

impl OpenChallenge {
    fn from_reply(challenge: &ChallengeReply) -> Self {
        let requests =
            challenge.tokens().iter().flat_map(|token| &token.attributes).filter_map(|(name, attribute)| {
                let ("signrequest", Attribute::Json(text)) = (name.as_str(), attribute) else { return None };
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
            serial: challenge.tokens().first().map(|token| token.serial.to_string()),
            message: challenge.tokens().first().map(|token| token.message.clone()).unwrap_or_default(),
            request: request.map(|request| request.to_string()),
        }
    }
}

/// Returns true if the token has a clock or counter that can get out of sync.
pub(crate) const fn can_drift(token: &OwnToken) -> bool {
    matches!(token.token_type, TokenType::Hmac | TokenType::Totp)
}

pub(crate) const fn uses_numeric_codes(token: &OwnToken) -> bool {
    matches!(
        token.effective_type,
        TokenType::Hmac
            | TokenType::Totp
            | TokenType::Tan
            | TokenType::Sms
            | TokenType::Email
            | TokenType::Voice
    )
}

/// Returns the code length shared by all `tokens`, or 0 if they differ.
pub(crate) fn common_otp_length(tokens: &[&OwnToken]) -> u32 {
    let digits = tokens.first().map_or(0, |token| token.row.digits);
    if tokens.iter().all(|token| token.row.digits == digits) { digits } else { 0 }
}

pub(crate) fn is_unpaired(token: &OwnToken) -> bool {
    responds_out_of_band(token.token_type)
        && matches!(token.pairing_state.as_deref(), Some("unpaired" | "pairing_url_sent"))
}

impl PortalContext {
    pub(crate) fn factor_form(
        &self,
        call: &Call,
        token: &OwnToken,
        open: Option<OpenChallenge>,
        error: Option<FormError>,
    ) -> FactorForm {
        let method = self.token_card(call, token);
        let input = match &open {
            None if is_unpaired(token) => FactorInput::Pairing(method.serial.clone()),
            None if token.needs_pin && token.needs_challenge() => FactorInput::Pin,
            None if token.needs_pin => FactorInput::with_pin(call),
            None if token.needs_challenge() => FactorInput::Challenge,
            Some(OpenChallenge { request: Some(request), .. }) => FactorInput::Passkey(request.clone()),
            Some(OpenChallenge { message, .. }) if token.effective_type == TokenType::Push => {
                let (button, takes_code) = tessera_core::token::parse_push_prompt(message);
                FactorInput::Phone {
                    prompt: button.to_owned(),
                    image: None,
                    takes_code,
                    needs_refresh: token.uses_privacyidea_app,
                }
            }
            Some(OpenChallenge { message, .. })
                if matches!(token.effective_type, TokenType::Qr | TokenType::Ocra2) =>
            {
                FactorInput::Phone {
                    prompt: String::new(),
                    image: Some(svg_uri(message)),
                    takes_code: true,
                    needs_refresh: false,
                }
            }
            _ if uses_numeric_codes(token) => FactorInput::Code(token.row.digits),
            _ => FactorInput::Text,
        };
        let needs_challenge = matches!(input, FactorInput::Challenge)
            && !responds_out_of_band(token.token_type)
            && token.token_type != TokenType::Fido2;
        FactorForm {
            address: method.verify_url(&self.flow),
            name: method.name(self.language).to_owned(),
            serial: method.serial,
            transaction: open.map(|open| open.transaction).unwrap_or_default(),
            input,
            pin: self
                .account
                .pin_rule
                .clone()
                .filter(|_| token.is_pending && !token.has_pin && !needs_challenge)
                .filter(|_| token.token_type != TokenType::Fido2 || self.account.passkeys_need_pin),
            error,
            completes_enrollment: !token.is_finished(),
        }
    }
}
