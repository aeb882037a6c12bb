//! Renders the second-factor form: a code, a passkey or approval on a phone.

use maud::{Html, html};
use tessera_api_http::call::Call;
use tessera_core::decide::selfservice::pin_rule::PinRule;
use tessera_texts::msg;

use crate::components::{authenticator, field, hidden_input, token, url_encode};
use crate::flow::{Flow, with_query};
use crate::selfservice::form_error::{FormError, error_note};
use crate::selfservice::layout::Viewer;
use crate::selfservice::pin;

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
