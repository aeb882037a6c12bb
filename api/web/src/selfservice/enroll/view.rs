//! Adding a way to log in: the choice, what some of them need to know, and what their devices are shown.

use maud::{Markup, html};
use tessera_core::decide::selfservice::pin_rule::PinRule;

use crate::components::{Icon, field, token};
use crate::selfservice::layout::{FormError, HOME, Layout, PortalPage, Viewer, error_note};
use crate::selfservice::pin;
use crate::selfservice::second_factor::view::Question;

/// What can be added, in the order in which it is offered: the types as calls name them, and `stock` for a token that exists.
pub(crate) const ADDABLE: [&str; 12] =
    ["totp", "fido2", "push", "tan", "stock", "sms", "email", "qr", "yubico", "hmac", "motp", "pw"];

/// Whether a type is set up without any question before.
pub(crate) fn begins_at_once(code: &str) -> bool {
    matches!(code, "totp" | "hmac" | "fido2" | "push" | "qr")
}

fn words(reader: Viewer<'_>, code: &str) -> (Icon, (&'static str, &'static str)) {
    let (icon, [name, hint], [named, hinted]) = match code {
        "totp" => (
            Icon::Phone,
            ["Authenticator app", "Your phone shows a code"],
            ["Authenticator-App", "Ihr Handy zeigt einen Code"],
        ),
        "fido2" => (
            Icon::Fingerprint,
            ["Passkey", "Fingerprint, face or security key"],
            ["Passkey", "Finger, Gesicht oder Sicherheitsschlüssel"],
        ),
        "push" => (
            Icon::Phone,
            ["Phone that asks", "You confirm with a tap"],
            ["Handy, das fragt", "Sie bestätigen per Fingertipp"],
        ),
        "tan" => {
            (Icon::Lines, ["Recovery codes", "Ten codes on paper"], ["Notfallcodes", "Zehn Codes auf Papier"])
        }
        "stock" => (
            Icon::Token,
            ["Hardware token", "A device that you were given"],
            ["Hardware-Token", "Ein Gerät, das Sie bekommen haben"],
        ),
        "sms" => (
            Icon::Message,
            ["SMS", "We send a code to your phone"],
            ["SMS", "Wir senden einen Code an Ihr Handy"],
        ),
        "email" => (
            Icon::Envelope,
            ["E-mail", "We send a code to your address"],
            ["E-Mail", "Wir senden einen Code an Ihre Adresse"],
        ),
        "qr" => (
            Icon::Phone,
            ["Phone that scans", "Works without a network"],
            ["Handy, das scannt", "Geht auch ohne Netz"],
        ),
        "yubico" => {
            (Icon::Key, ["YubiKey", "It types the code for you"], ["YubiKey", "Er tippt den Code für Sie"])
        }
        "hmac" => (
            Icon::Phone,
            ["App that counts", "A new code at each tap (HOTP)"],
            ["App, die zählt", "Ein neuer Code auf Knopfdruck (HOTP)"],
        ),
        "motp" => (
            Icon::Phone,
            ["mOTP app", "An app with a PIN of its own"],
            ["mOTP-App", "Eine App mit eigener PIN"],
        ),
        _ => (Icon::Lock, ["Second password", "Always the same"], ["Zweites Passwort", "Immer dasselbe"]),
    };
    (icon, (reader.say(name, named), reader.say(hint, hinted)))
}

pub(crate) fn offers(reader: Viewer<'_>, codes: &[&str]) -> Markup {
    html! {
        @if !codes.is_empty() {
            ul.offers.block {
                @for code in codes {
                    @let (icon, words) = words(reader, code);
                    (reader.offer(&format!("/selfservice/new/{code}"), begins_at_once(code).then_some("begin"), icon, words))
                }
            }
        }
    }
}

/// The choice.
pub(crate) fn choice(reader: Viewer<'_>, codes: &[&str]) -> PortalPage {
    let lead = match codes {
        [] => reader.say(
            "You cannot add one yourself. Ask your helpdesk.",
            "Sie können selbst keinen hinzufügen. Fragen Sie Ihren Helpdesk.",
        ),
        _ => reader.say(
            "How do you want to confirm that it is you?",
            "Wie möchten Sie bestätigen, dass Sie es sind?",
        ),
    };
    PortalPage::new(
        Layout::Task,
        reader.say("Add a way to log in", "Anmeldeweg hinzufügen"),
        lead,
        offers(reader, codes),
    )
}

/// What a type has to know before it begins.
#[derive(Clone, Debug)]
pub(crate) struct EnrollForm<'a> {
    /// One of [`ADDABLE`].
    pub(crate) code: &'a str,
    /// The number, address or serial as far as it is known.
    pub(crate) typed: &'a str,
    /// Whether that cannot be changed.
    pub(crate) is_fixed: bool,
    /// Whether a code will do instead of a serial.
    pub(crate) finds_by_code: bool,
    /// The rule for the PIN of a token from stock.
    pub(crate) pin: Option<PinRule>,
    /// Why it did not work.
    pub(crate) error: Option<FormError>,
}

impl EnrollForm<'_> {
    /// The page.
    pub(crate) fn show(&self, reader: Viewer<'_>) -> PortalPage {
        let line = |name: &str, kind: &str, label: &str| {
            let value = (kind != "password").then_some(self.typed);
            field(
                name,
                label,
                "",
                None,
                &html! { input.input id=(name) name=(name) type=(kind) value=[value] readonly[self.is_fixed] autocomplete="off" required; },
            )
        };
        let content = html! {
            (error_note(reader, self.error.as_ref()))
            @match self.code {
                "sms" => (line("typed", "tel", reader.say("Phone number", "Handynummer"))),
                "email" => (line("typed", "email", reader.say("E-mail address", "E-Mail-Adresse"))),
                "yubico" => (line("typed", "password", reader.say("Touch your YubiKey", "Berühren Sie Ihren YubiKey"))),
                "pw" => (line("otpkey", "password", reader.say("Second password", "Zweites Passwort"))),
                "motp" => {
                    (line("otpkey", "password", reader.say("Secret that the app shows", "Geheimnis, das die App zeigt")))
                    (line("otppin", "password", reader.say("PIN of the app", "PIN der App")))
                }
                "stock" => {
                    (line("typed", "text", match self.finds_by_code {
                        true => reader.say("Serial number on its back, or a code it shows", "Seriennummer auf der Rückseite oder ein Code"),
                        false => reader.say("Serial number on its back", "Seriennummer auf der Rückseite"),
                    }))
                    @if let Some(rule) = &self.pin { (pin::input(rule, reader, reader.say("Choose a PIN", "Wählen Sie eine PIN"), false)) }
                }
                "tan" => p { (reader.say(
                    "Each code lets you in once when your phone is gone. Codes that you got earlier stop working.",
                    "Mit jedem Code kommen Sie einmal hinein, wenn Ihr Handy weg ist. Frühere Codes gelten dann nicht mehr.",
                )) },
                _ => {}
            }
            button.button.main.wide { (if self.code == "tan" { reader.say("Show my codes", "Codes anzeigen") } else { reader.say("Set it up", "Einrichten") }) }
        };
        let (_, (name, hint)) = words(reader, self.code);
        PortalPage::new(
            Layout::Narrow,
            name,
            &format!("{hint}."),
            reader.form(&format!("/selfservice/new/{}", self.code), "begin", "card door", &content),
        )
    }
}

/// What a phone scans. It is in this reply only.
#[derive(Clone, Copy)]
// Not `Debug`: it holds a seed.
pub(crate) struct ToScan<'a> {
    /// The code, as an image in an address (`data:`).
    pub(crate) image: &'a str,
    /// What it says, for a phone that shows this page.
    pub(crate) url: &'a str,
    /// The key to type instead; empty for apps that are paired.
    pub(crate) key: &'a str,
    /// Whether an older phone goes.
    pub(crate) replaces: bool,
    /// The second step.
    pub(crate) question: &'a Question,
}

impl ToScan<'_> {
    /// The page.
    pub(crate) fn show(&self, reader: Viewer<'_>) -> PortalPage {
        let apps = match (self.key, self.url.starts_with("otpauth:")) {
            ("", true) => reader.say(
                "You need the app privacyIDEA Authenticator.",
                "Sie brauchen die App privacyIDEA Authenticator.",
            ),
            ("", false) => reader
                .say("You need the app LinOTP Authenticator.", "Sie brauchen die App LinOTP Authenticator."),
            _ => reader.say(
                "Any will do: Google Authenticator, Microsoft Authenticator, Aegis, 2FAS.",
                "Jede eignet sich: Google Authenticator, Microsoft Authenticator, Aegis, 2FAS.",
            ),
        };
        let body = html! {
            ol.steps data-address=(self.question.address) {
                li.card.step {
                    div.text {
                        h2 { (reader.say("Add this account to your authenticator app", "Fügen Sie das Konto Ihrer Authenticator-App hinzu")) }
                        p.soft { (apps) " " span.far { (reader.say("Choose “add” or “+” in the app, then point the camera here.", "Wählen Sie dort „Hinzufügen“ oder „+“ und richten Sie die Kamera hierher.")) } }
                        @if !self.key.is_empty() {
                            details data-secret {
                                summary { (reader.say("I cannot scan it", "Ich kann nicht scannen")) }
                                p { (reader.say("Type this key into the app: ", "Geben Sie diesen Schlüssel in die App ein: ")) span.code { (self.key) } }
                            }
                        }
                    }
                    div.scan data-secret {
                        a.button.main.wide.near href=(self.url) { (reader.say("Open the app", "App öffnen")) }
                        p.soft.small.near { (reader.say("or scan this with another phone", "oder mit einem anderen Handy scannen")) }
                        img.qr src=(self.image) alt=(reader.say("Code to scan", "Code zum Scannen"));
                    }
                }
                li.card.step { div.text {
                    h2 { (if self.key.is_empty() { reader.say("Confirm once on the phone", "Bestätigen Sie einmal am Handy") }
                        else { reader.say("Enter the code the app shows", "Geben Sie den Code aus der App ein") }) }
                    (self.question.show(reader, "main"))
                } }
            }
            p.soft.small.after {
                (reader.say("Your phone counts as soon as that has worked. Until then nothing has changed.", "Ihr Handy zählt, sobald das geklappt hat. Bis dahin ändert sich nichts."))
                @if self.replaces { " " (reader.say("From then on the old one does not.", "Das alte gilt danach nicht mehr.")) }
            }
        };
        let title = if self.replaces {
            reader.say("Set up your new phone", "Richten Sie Ihr neues Handy ein")
        } else {
            reader.say("Set up your phone", "Richten Sie Ihr Handy ein")
        };
        PortalPage::new(
            Layout::Task,
            title,
            reader.say("Two steps, about a minute.", "Zwei Schritte, etwa eine Minute."),
            body,
        )
    }
}

/// New recovery codes.
pub(crate) fn recovery_codes(reader: Viewer<'_>, codes: &[String]) -> PortalPage {
    let lead = reader.say(
        "Print them or write them down, and keep them away from your phone. Each works once. They are shown only now.",
        "Drucken Sie sie aus oder schreiben Sie sie ab, und bewahren Sie sie nicht beim Handy auf. Jeder gilt einmal. Sie sehen sie nur jetzt.",
    );
    let body = html! {
        div.block data-address=(HOME) { (token::code_list(codes)) }
        p.after { a.button.main href=(HOME) { (Icon::Check) (reader.say("I have kept them", "Ich habe sie notiert")) } }
    };
    PortalPage::new(Layout::Task, reader.say("Your recovery codes", "Ihre Notfallcodes"), lead, body)
}
