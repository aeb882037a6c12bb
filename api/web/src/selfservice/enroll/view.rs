//! Renders the pages for choosing and setting up a sign-in method.

use maud::{Html, html};
use tessera_core::decide::selfservice::pin_rule::PinRule;

use crate::components::{Icon, field};
use crate::selfservice::form_error::{FormError, error_note};
use crate::selfservice::layout::{Layout, PortalPage, Viewer};
use crate::selfservice::pin;

/// The enrollable token types, in display order. `stock` means claiming an existing token.
pub(crate) const ENROLLABLE_TYPES: [&str; 12] =
    ["totp", "fido2", "push", "tan", "stock", "sms", "email", "qr", "yubico", "hmac", "motp", "pw"];

pub(crate) fn needs_no_input(code: &str) -> bool {
    matches!(code, "totp" | "hmac" | "fido2" | "push" | "qr")
}

fn type_label(viewer: Viewer<'_>, code: &str) -> (Icon, (&'static str, &'static str)) {
    let (icon, [name, hint], [name_de, hint_de]) = match code {
        "totp" => (
            Icon::Phone,
            ["Authenticator app", "Your phone shows a code"],
            ["Authenticator-App", "Ihr Handy zeigt einen Code"],
        ),
        "fido2" => (
            Icon::Fingerprint,
            ["Passkey", "Fingerprint, face or security key"],
            ["Passkey", "Fingerabdruck, Gesicht oder Sicherheitsschlüssel"],
        ),
        "push" => (
            Icon::Phone,
            ["Push notification", "Approve sign-ins with a tap"],
            ["Push-Nachricht", "Sie bestätigen per Fingertipp"],
        ),
        "tan" => (
            Icon::Lines,
            ["Recovery codes", "Ten single-use codes"],
            ["Notfallcodes", "Zehn Codes auf Papier"],
        ),
        "stock" => (
            Icon::Token,
            ["Hardware token", "A device issued to you"],
            ["Hardware-Token", "Ein Gerät, das Sie bekommen haben"],
        ),
        "sms" => (
            Icon::Message,
            ["SMS", "We send a code to your phone"],
            ["SMS", "Wir senden einen Code an Ihr Handy"],
        ),
        "email" => (
            Icon::Envelope,
            ["Email", "We send a code to your inbox"],
            ["E-Mail", "Wir senden einen Code an Ihre Adresse"],
        ),
        "qr" => (
            Icon::Phone,
            ["QR code login", "Works when your phone is offline"],
            ["QR-Code-Anmeldung", "Funktioniert auch offline"],
        ),
        "yubico" => {
            (Icon::Key, ["YubiKey", "It types the code for you"], ["YubiKey", "Er tippt den Code für Sie"])
        }
        "hmac" => (
            Icon::Phone,
            ["Counter-based app (HOTP)", "Tap to get a new code"],
            ["Zählerbasierte App (HOTP)", "Ein neuer Code auf Knopfdruck"],
        ),
        "motp" => {
            (Icon::Phone, ["mOTP app", "An app with its own PIN"], ["mOTP-App", "Eine App mit eigener PIN"])
        }
        _ => (
            Icon::Lock,
            ["Second password", "A static password"],
            ["Zweites Passwort", "Ein festes Passwort"],
        ),
    };
    (icon, (viewer.say(name, name_de), viewer.say(hint, hint_de)))
}

pub(crate) fn type_list(viewer: Viewer<'_>, codes: &[&str]) -> Html {
    html! {
        @if !codes.is_empty() {
            ul.offers.block {
                @for code in codes {
                    @let (icon, label) = type_label(viewer, code);
                    (viewer.menu_item(&viewer.flow.url(&format!("new/{code}")), needs_no_input(code).then_some("begin"), icon, label))
                }
            }
        }
    }
}

pub(crate) fn type_picker(viewer: Viewer<'_>, codes: &[&str]) -> PortalPage {
    let lead = match codes {
        [] => viewer.say(
            "You cannot add a sign-in method yourself. Contact your help desk.",
            "Sie können selbst keine Anmeldemethode hinzufügen. Wenden Sie sich an Ihren Helpdesk.",
        ),
        _ => viewer.say(
            "Choose how you want to verify your identity.",
            "Wie möchten Sie bestätigen, dass Sie es sind?",
        ),
    };
    PortalPage::new(
        Layout::Task,
        viewer.say("Add a sign-in method", "Methode hinzufügen"),
        lead,
        type_list(viewer, codes),
    )
}

#[derive(Clone, Debug)]
pub(crate) struct EnrollForm<'a> {
    /// One of [`ENROLLABLE_TYPES`].
    pub(crate) code: &'a str,
    /// The prefilled phone number, email address or serial.
    pub(crate) value: &'a str,
    pub(crate) is_read_only: bool,
    /// Whether a code is accepted instead of a serial.
    pub(crate) accepts_code: bool,
    pub(crate) pin: Option<PinRule>,
    pub(crate) error: Option<FormError>,
}

impl EnrollForm<'_> {
    pub(crate) fn render(&self, viewer: Viewer<'_>) -> PortalPage {
        let line = |name: &str, kind: &str, label: &str| {
            let value = (kind != "password").then_some(self.value);
            field(
                name,
                label,
                "",
                None,
                &html! { input.input id=(name) name=(name) type=(kind) value=[value] readonly[self.is_read_only] autocomplete="off" required; },
            )
        };
        let content = html! {
            (error_note(viewer, self.error.as_ref()))
            @match self.code {
                "sms" => (line("typed", "tel", viewer.say("Phone number", "Handynummer"))),
                "email" => (line("typed", "email", viewer.say("Email address", "E-Mail-Adresse"))),
                "yubico" => (line("typed", "password", viewer.say("Touch your YubiKey", "Berühren Sie Ihren YubiKey"))),
                "pw" => (line("otpkey", "password", viewer.say("Second password", "Zweites Passwort"))),
                "motp" => {
                    (line("otpkey", "password", viewer.say("Secret shown in the app", "Secret aus der App")))
                    (line("otppin", "password", viewer.say("App PIN", "PIN der App")))
                }
                "stock" => {
                    (line("typed", "text", match self.accepts_code {
                        true => viewer.say("Serial number (on the back) or current code", "Seriennummer auf der Rückseite oder ein Code"),
                        false => viewer.say("Serial number (on the back)", "Seriennummer auf der Rückseite"),
                    }))
                    @if let Some(rule) = &self.pin { (pin::pin_input_field(rule, viewer, viewer.say("Choose a PIN", "Wählen Sie eine PIN"), false)) }
                }
                "tan" => p { (viewer.say(
                    "Each code signs you in once if you don’t have your phone. Any previous recovery codes will \
                     stop working.",
                    "Mit jedem Code können Sie sich einmal ohne Ihr Handy anmelden. Frühere Notfallcodes werden \
                     ungültig.",
                )) },
                _ => {}
            }
            button.button.main.wide { (if self.code == "tan" { viewer.say("Show my codes", "Codes anzeigen") } else { viewer.say("Set up", "Einrichten") }) }
        };
        let (_, (name, hint)) = type_label(viewer, self.code);
        PortalPage::narrow(
            name,
            &format!("{hint}."),
            viewer.form(&viewer.flow.url(&format!("new/{}", self.code)), "begin", "card form-card", &content),
        )
    }
}
