//! The prompt for a second factor (a code, a passkey or approval on a phone), shared by sign-in and token verification.

use serde_json::Value;
use tessera_api_http::reply::svg_uri;
use tessera_core::decide::challenge::ChallengeReply;
use tessera_core::decide::oidc::sign_in::Progress;
use tessera_core::decide::selfservice::account::OwnToken;
use tessera_core::decide::selfservice::pin_rule::PinRule;
use tessera_core::decide::selfservice::verify_factor::{
    PollChallenges, VerifyFactor, VerifyOutcome, VerifyPurpose, VerifyStep, responds_out_of_band,
};
use tessera_core::token::Attribute;

use super::context::{PortalContext, form_error};
use super::form_error::{FormError, error_note};
use super::layout::Viewer;
use super::pin;
use crate::components::{authenticator, token};
use crate::flow::{Flow, with_query};
use crate::prelude::*;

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
            (Some(VerifyStep::Challenge), FormError::Message(msg::portal_we_could_not_reach))
        }
        ("answer", Some(otp)) if is_passkey => {
            (Some(VerifyStep::Answer(otp)), FormError::Message(msg::portal_passkey_not_accepted_try))
        }
        ("answer", Some(otp)) => (Some(VerifyStep::Answer(otp)), FormError::WrongCode),
        ("answer", None) if transaction.is_some() => (
            poll().await?.0.phone_has_responded.then_some(VerifyStep::CollectPhoneResponse),
            FormError::Message(msg::portal_phone_not_responded_yet),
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
        None => Step::Prompt(None, Some(FormError::Message(msg::portal_request_declined_or_expired))),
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

const fn uses_numeric_codes(token: &OwnToken) -> bool {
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

#[derive(Clone, Debug)]
pub(crate) enum FactorInput {
    /// A numeric code. The form auto-submits after this many digits; 0 disables auto-submit.
    Code(u32),
    /// Free text, such as a password or a YubiKey OTP.
    Text,
    /// An administrator's PIN and code, in one field.
    PinAndCode { is_pin_first: bool },
    /// An administrator's PIN, which opens the challenge.
    Pin,
    /// The user approves the login on their phone, which sends the response directly to the server.
    Phone {
        prompt: String,
        /// The QR code as a `data:` URL.
        image: Option<String>,
        takes_code: bool,
        /// Whether an app that is already open must be refreshed to show the request.
        needs_refresh: bool,
    },
    /// Waiting for the token with this serial to be paired.
    Pairing(String),
    /// A passkey assertion request.
    Passkey(String),
    /// Passkey creation options.
    NewPasskey(String),
    /// A button that issues the challenge.
    Challenge,
}

impl FactorInput {
    pub(crate) fn with_pin(call: &Call) -> Self {
        Self::PinAndCode { is_pin_first: call.shared.node.configuration().settings.prepends_pin() }
    }

    pub(crate) const fn asks_for_pin(&self) -> bool {
        matches!(self, Self::PinAndCode { .. } | Self::Pin)
    }
}

#[derive(Clone, Debug)]
pub(crate) struct FactorForm {
    pub(crate) address: String,
    /// Serial of the token to verify; empty to accept any of the user's tokens.
    pub(crate) serial: String,
    pub(crate) transaction: String,
    pub(crate) name: String,
    pub(crate) input: FactorInput,
    /// Set if the user must also choose a PIN.
    pub(crate) pin: Option<PinRule>,
    pub(crate) error: Option<FormError>,
    /// Whether this completes an enrollment. If so, the QR code stays on the page after a wrong code.
    pub(crate) completes_enrollment: bool,
}

impl FactorForm {
    pub(crate) fn render(&self, viewer: Viewer<'_>, button: &str) -> Html {
        let (mut wait, mut get_options, mut create_options, mut action) = (None, None, None, "answer");
        // An administrator's proof must stay out of URLs, so the script posts the form to ask.
        let is_admin = matches!(viewer.flow, Flow::Admin { .. });
        let poll_url = if is_admin { "/manage/waiting".to_owned() } else { viewer.flow.url("waiting") };
        match &self.input {
            FactorInput::Phone { .. } => wait = Some(poll_url),
            FactorInput::Pairing(serial) => {
                (wait, action) =
                    (Some(with_query(&poll_url, &format!("serial={}", url_encode(serial)))), "ask");
            }
            FactorInput::Passkey(request) => get_options = Some(request),
            FactorInput::NewPasskey(options) => (create_options, action) = (Some(options), "register"),
            FactorInput::Challenge => action = "ask",
            FactorInput::Code(_) | FactorInput::Text | FactorInput::PinAndCode { .. } | FactorInput::Pin => {}
        }
        let updates_in_place = self.completes_enrollment && matches!(self.input, FactorInput::Code(_));
        let is_first_step =
            get_options.or(create_options).is_some() && self.pin.is_none() && self.error.is_none();
        html! {
            form.question #confirm method="post" action=(self.address) data-part=[updates_in_place.then_some("confirm")]
                data-wait=[wait] data-sign=[get_options] data-passkey=[create_options] data-at-once[is_first_step] {
                (hidden_input("csrf_token", viewer.csrf)) (hidden_input("do", action)) (viewer.flow.hidden_fields())
                (hidden_input("serial", &self.serial)) (hidden_input("transaction", &self.transaction))
                (error_note(viewer, self.error.as_ref()))
                @if let Some(rule) = &self.pin { (pin::pin_input_field(rule, viewer, viewer.say(msg::portal_choose_pin), false)) }
                (self.fields(viewer, button))
            }
        }
    }

    fn fields(&self, viewer: Viewer<'_>, class: &str) -> Html {
        let wide_button = |text: &str| html! { button.button.wide.(class) { (text) } };
        html! {
            @match &self.input {
                FactorInput::Code(digits) => (self.code(viewer, *digits, class)),
                FactorInput::Text => {
                    (field("otp", if self.name.is_empty() { viewer.say(msg::common_code) } else { &self.name }, "", None,
                        &html! { input.input #otp type="password" name="otp" autocomplete="off" required autofocus; }))
                    (wide_button(viewer.say(msg::portal_confirm)))
                }
                FactorInput::PinAndCode { is_pin_first } => {
                    @let hint = match is_pin_first {
                        true => viewer.say(msg::portal_enter_tokens_pin_and),
                        false => viewer.say(msg::portal_enter_code_and_then),
                    };
                    (secret_field(viewer.say(msg::portal_pin_and_code), hint))
                    (wide_button(viewer.say(msg::portal_confirm)))
                }
                FactorInput::Pin => {
                    (secret_field(&format!("PIN · {}", self.name), viewer.say(msg::portal_enter_only_tokens_pin)))
                    (wide_button(viewer.say(msg::portal_send_request)))
                }
                FactorInput::Phone { prompt, image, takes_code, needs_refresh } => {
                    @if let Some(image) = image {
                        p { (viewer.say(msg::portal_scan_with_app_on)) }
                        img.qr.large src=(image) alt=(viewer.say(msg::common_qr_code));
                    } @else {
                        p { (viewer.say(msg::portal_open_app_on_phone)) }
                        @if !prompt.is_empty() { p { (viewer.say(msg::portal_tap)) b.secret { (prompt) } } }
                        @if *needs_refresh { p.soft { (authenticator::refresh_hint(viewer.language)) } }
                    }
                    @if *takes_code {
                        (field("otp", viewer.say(msg::portal_code_if_phone_shows), "", None,
                            &html! { input.input #otp name="otp" inputmode="numeric" autocomplete="off"; }))
                    }
                    (wide_button(viewer.say(msg::portal_i_confirmed)))
                }
                FactorInput::Pairing(_) => (wide_button(viewer.say(msg::portal_i_scanned))),
                FactorInput::Passkey(_) => { (hidden_input("otp", "")) (passkey_errors(viewer)) (wide_button(viewer.say(msg::common_use_my_passkey))) }
                FactorInput::NewPasskey(_) => {
                    (hidden_input("attestationResponse", "")) (passkey_errors(viewer))
                    (wide_button(viewer.say(msg::portal_create_passkey)))
                }
                FactorInput::Challenge if self.completes_enrollment => (wide_button(viewer.say(msg::common_continue))),
                FactorInput::Challenge => (wide_button(viewer.say(msg::portal_send_request))),
            }
        }
    }

    fn code(&self, viewer: Viewer<'_>, digits: u32, class: &str) -> Html {
        let name = &self.name;
        // On a phone, autofocus would scroll the QR code out of view.
        let has_focus = !self.completes_enrollment;
        html! {
            div {
                label.label for="otp" { (viewer.say(msg::common_code)) @if !name.is_empty() && !self.completes_enrollment { span.soft { " · " (name) } } }
                div.try {
                    input.input.digits #otp name="otp" inputmode="numeric" autocomplete="one-time-code" data-digits=(digits)
                        aria-describedby="otp-help" required autofocus[has_focus];
                    button.button.(class) { (if self.completes_enrollment { viewer.say(msg::common_finish) } else { viewer.say(msg::portal_confirm) }) }
                }
                p.soft.small.hint #otp-help {
                    (viewer.say(msg::portal_enter_only_code))
                    @if digits > 0 { " " (viewer.say(msg::common_code_checked_as_soon)) }
                }
            }
        }
    }
}

fn secret_field(label: &str, hint: &str) -> Html {
    let input = html! { input.input #otp type="password" name="otp" autocomplete="off" aria-describedby="otp-help" required autofocus; };
    field("otp", label, hint, None, &input)
}

pub(crate) fn passkey_errors(viewer: Viewer<'_>) -> Html {
    let wrong_domain = viewer.say(msg::portal_passkeys_do_not_work);
    let duplicate = viewer.say(msg::portal_device_already_passkey);
    token::passkey_errors(viewer.language, duplicate, wrong_domain)
}
