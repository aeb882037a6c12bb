//! Renders the second-factor form: a code, a passkey or approval on a phone.

use maud::{Markup, html};
use tessera_core::decide::selfservice::pin_rule::PinRule;

use crate::components::form::encoded;
use crate::components::{field, hidden};
use crate::selfservice::layout::{FormError, Viewer, error_note};
use crate::selfservice::pin;

#[derive(Clone, Debug)]
pub(crate) enum FactorInput {
    /// A code that is submitted automatically at this length, or never if the length is 0.
    Code(u32),
    /// Free text, such as a password or a YubiKey OTP.
    Text,
    /// The phone responds out of band.
    Phone {
        prompt: String,
        /// The QR code as a `data:` URL.
        image: Option<String>,
        takes_code: bool,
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

#[derive(Clone, Debug)]
pub(crate) struct Question {
    pub(crate) address: String,
    /// Empty to accept any token.
    pub(crate) serial: String,
    pub(crate) transaction: String,
    pub(crate) name: String,
    pub(crate) wanted: FactorInput,
    /// Set if the user must also choose a PIN.
    pub(crate) pin: Option<PinRule>,
    pub(crate) error: Option<FormError>,
    /// Whether this completes an enrollment. If so, the QR code stays on the page after a wrong code.
    pub(crate) finishes: bool,
}

impl Question {
    pub(crate) fn show(&self, reader: Viewer<'_>, button: &str) -> Markup {
        let (mut wait, mut sign, mut make, mut does) = (None, None, None, "answer");
        match &self.wanted {
            FactorInput::Phone { .. } => wait = Some("/selfservice/waiting".to_owned()),
            FactorInput::Pairing(serial) => {
                (wait, does) = (Some(format!("/selfservice/waiting?serial={}", encoded(serial))), "ask");
            }
            FactorInput::Passkey(request) => sign = Some(request),
            FactorInput::NewPasskey(wished) => (make, does) = (Some(wished), "register"),
            FactorInput::Challenge => does = "ask",
            FactorInput::Code(_) | FactorInput::Text => {}
        }
        let stays = self.finishes && matches!(self.wanted, FactorInput::Code(_));
        let begins = sign.or(make).is_some() && self.pin.is_none() && self.error.is_none();
        html! {
            form.question #confirm method="post" action=(self.address) data-part=[stays.then_some("confirm")]
                data-wait=[wait] data-sign=[sign] data-passkey=[make] data-at-once[begins] {
                (hidden("csrf_token", reader.csrf)) (hidden("do", does))
                (hidden("serial", &self.serial)) (hidden("transaction", &self.transaction))
                (error_note(reader, self.error.as_ref()))
                @if let Some(rule) = &self.pin { (pin::input(rule, reader, reader.say("Choose a PIN", "Wählen Sie eine PIN"), false)) }
                (self.fields(reader, button))
            }
        }
    }

    fn fields(&self, reader: Viewer<'_>, class: &str) -> Markup {
        let wide = |text: &str| html! { button.button.wide.(class) { (text) } };
        html! {
            @match &self.wanted {
                FactorInput::Code(digits) => (self.code(reader, *digits, class)),
                FactorInput::Text => {
                    (field("otp", if self.name.is_empty() { "Code" } else { &self.name }, "", None,
                        &html! { input.input #otp type="password" name="otp" autocomplete="off" required autofocus; }))
                    (wide(reader.say("Confirm", "Bestätigen")))
                }
                FactorInput::Phone { prompt, image, takes_code } => {
                    @if let Some(image) = image {
                        p { (reader.say("Scan this with the app on your phone.", "Scannen Sie das mit der App auf Ihrem Handy.")) }
                        img.qr.large src=(image) alt=(reader.say("QR code", "QR-Code"));
                    } @else {
                        p { (reader.say("Open the app on your phone and confirm.", "Öffnen Sie die App auf Ihrem Handy und bestätigen Sie.")) }
                        @if !prompt.is_empty() { p { (reader.say("Tap ", "Tippen Sie auf ")) b.secret { (prompt) } } }
                    }
                    @if *takes_code {
                        (field("otp", reader.say("Code, if your phone shows one", "Code, falls Ihr Handy einen zeigt"), "", None,
                            &html! { input.input #otp name="otp" inputmode="numeric" autocomplete="off"; }))
                    }
                    (wide(reader.say("I have confirmed it", "Ich habe bestätigt")))
                }
                FactorInput::Pairing(_) => (wide(reader.say("I have scanned it", "Ich habe gescannt"))),
                FactorInput::Passkey(_) => { (hidden("otp", "")) (passkey_errors(reader)) (wide(reader.say("Use my passkey", "Passkey verwenden"))) }
                FactorInput::NewPasskey(_) => {
                    (hidden("attestationResponse", "")) (passkey_errors(reader))
                    (wide(reader.say("Create passkey", "Passkey anlegen")))
                }
                FactorInput::Challenge => (wide(reader.say("Send request", "Anfrage senden"))),
            }
        }
    }

    fn code(&self, reader: Viewer<'_>, digits: u32, class: &str) -> Markup {
        let name = &self.name;
        // On a phone, autofocus would scroll the QR code out of view.
        let has_focus = !self.finishes;
        html! {
            div {
                label.label for="otp" { "Code" @if !name.is_empty() && !self.finishes { span.soft { " · " (name) } } }
                div.try {
                    input.input.digits #otp name="otp" inputmode="numeric" autocomplete="one-time-code" data-digits=(digits)
                        aria-describedby="otp-help" required autofocus[has_focus];
                    button.button.(class) { (if self.finishes { reader.say("Finish", "Fertig") } else { reader.say("Confirm", "Bestätigen") }) }
                }
                p.soft.small.hint #otp-help {
                    (reader.say("Do not include your PIN.", "Ohne PIN davor."))
                    @if digits > 0 { " " (reader.say("The code is checked as soon as you finish typing.", "Er wird geprüft, sobald er vollständig ist.")) }
                }
            }
        }
    }
}

/// Renders hidden error messages that the script reveals as needed.
pub(crate) fn passkey_errors(reader: Viewer<'_>) -> Markup {
    let snags = [
        (
            "InvalidStateError",
            reader.say("This device already has your passkey.", "Dieses Gerät hat Ihren Passkey schon."),
        ),
        (
            "SecurityError",
            reader.say(
                "Passkeys do not work at this address. Contact your helpdesk.",
                "Unter dieser Adresse funktionieren keine Passkeys. Sagen Sie es Ihrem Helpdesk.",
            ),
        ),
        (
            "NotAllowedError",
            reader.say(
                "The request timed out or was cancelled. Try again.",
                "Es wurde abgebrochen oder hat zu lange gedauert. Versuchen Sie es noch einmal.",
            ),
        ),
        (
            "",
            reader.say("This browser does not support passkeys.", "Dieser Browser kann keine Passkeys verwenden."),
        ),
    ];
    html! {
        @for (name, text) in snags { p.problem role="alert" hidden data-problem=(name) { (text) } }
        noscript { p.soft.small { (reader.say("Passkeys need JavaScript.", "Passkeys brauchen JavaScript.")) } }
    }
}
