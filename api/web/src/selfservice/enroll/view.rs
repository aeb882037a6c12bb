//! Renders the pages for choosing and setting up a sign-in method.

use maud::{Markup, html};
use tessera_core::decide::selfservice::pin_rule::PinRule;

use crate::components::{Icon, authenticator, field, token};
use crate::selfservice::layout::{FormError, Layout, PortalPage, Viewer, error_note};
use crate::selfservice::pin;
use crate::selfservice::second_factor::view::FactorForm;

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

pub(crate) fn type_list(viewer: Viewer<'_>, codes: &[&str]) -> Markup {
    html! {
        @if !codes.is_empty() {
            ul.offers.block {
                @for code in codes {
                    @let (icon, label) = type_label(viewer, code);
                    (viewer.menu_item(&format!("/selfservice/new/{code}"), needs_no_input(code).then_some("begin"), icon, label))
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
        PortalPage::new(
            Layout::Narrow,
            name,
            &format!("{hint}."),
            viewer.form(&format!("/selfservice/new/{}", self.code), "begin", "card form-card", &content),
        )
    }
}

/// The page that shows the enrollment QR code. This is the only time that the code is shown.
#[derive(Clone, Copy)]
// Does not implement `Debug`, because it contains a token seed.
pub(crate) struct ScanPage<'a> {
    /// The QR code as a `data:` URL.
    pub(crate) image: &'a str,
    /// The QR code's content, offered as a link for use on the phone itself.
    pub(crate) url: &'a str,
    /// The key for manual entry; empty for apps that use pairing.
    pub(crate) key: &'a str,
    pub(crate) is_replacement: bool,
    pub(crate) factor_form: &'a FactorForm,
}

impl ScanPage<'_> {
    pub(crate) fn render(&self, viewer: Viewer<'_>) -> PortalPage {
        let app_hint = authenticator::suitable_apps(viewer.language, self.url);
        let body = html! {
            ol.steps data-address=(self.factor_form.address) {
                li.card.step {
                    div.text {
                        h2 { (viewer.say("Add this account to your authenticator app", "Fügen Sie das Konto in Ihrer Authenticator-App hinzu")) }
                        p.soft { (app_hint) " " span.far { (viewer.say("Tap “Add” or “+” in the app, then scan the QR code.", "Tippen Sie dort auf „Hinzufügen“ oder „+“ und scannen Sie den QR-Code.")) } }
                        @if !self.key.is_empty() {
                            details data-secret {
                                summary { (viewer.say("Can’t scan the code?", "Scannen nicht möglich?")) }
                                p { (viewer.say("Type this key into the app: ", "Geben Sie diesen Schlüssel in die App ein: ")) span.code { (self.key) } }
                                (authenticator::manual_settings(viewer.language, self.url))
                            }
                        }
                    }
                    div.scan data-secret {
                        a.button.main.wide.near href=(self.url) { (viewer.say("Open the app", "App öffnen")) }
                        p.soft.small.near { (viewer.say("or scan this with another phone", "oder mit einem anderen Handy scannen")) }
                        img.qr src=(self.image) alt=(viewer.say("QR code", "QR-Code"));
                    }
                }
                li.card.step { div.text {
                    h2 { (if self.key.is_empty() { viewer.say("Approve the request on your phone", "Bestätigen Sie die Anfrage am Handy") }
                        else { viewer.say("Enter the code from the app", "Geben Sie den Code aus der App ein") }) }
                    @if authenticator::is_privacyidea_link(self.url) { p.soft { (authenticator::refresh_hint(viewer.language)) } }
                    (self.factor_form.render(viewer, "main"))
                } }
            }
            p.soft.small.after {
                (viewer.say("Your phone is activated once you complete this step.", "Ihr Handy wird aktiviert, sobald Sie diesen Schritt abschließen."))
                @if self.is_replacement { " " (viewer.say("Your old phone will then no longer work for signing in.", "Mit dem alten Handy können Sie sich danach nicht mehr anmelden.")) }
            }
        };
        let title = if self.is_replacement {
            viewer.say("Set up your new phone", "Richten Sie Ihr neues Handy ein")
        } else {
            viewer.say("Set up your phone", "Richten Sie Ihr Handy ein")
        };
        PortalPage::new(
            Layout::Task,
            title,
            viewer.say("Two steps, about a minute.", "Zwei Schritte, etwa eine Minute."),
            body,
        )
    }
}

pub(crate) fn recovery_codes(viewer: Viewer<'_>, codes: &[String], next: &str) -> PortalPage {
    let lead = viewer.say(
        "Print these codes or write them down, and store them separately from your phone. Each works once. They \
         will not be shown again.",
        "Drucken oder notieren Sie diese Codes und bewahren Sie sie getrennt vom Handy auf. Jeder Code gilt einmal. Die Codes werden nur jetzt angezeigt.",
    );
    let body = html! {
        div.block data-address=(next) { (token::code_list(viewer.language, codes)) }
        p.after { a.button.main href=(next) { (Icon::Check) (viewer.say("I have saved them", "Ich habe sie notiert")) } }
    };
    PortalPage::new(Layout::Task, viewer.say("Your recovery codes", "Ihre Notfallcodes"), lead, body)
}
