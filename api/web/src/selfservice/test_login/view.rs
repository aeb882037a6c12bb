//! Renders the test login pages under `/auth`.

use maud::html;

use crate::components::form::text;
use crate::components::{Note, Tone, field, hidden_input};
use crate::selfservice::layout::{PortalPage, Viewer};

#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct TestLoginPage<'a> {
    pub(crate) address: &'a str,
    pub(crate) user: &'a str,
    /// Whether the PIN and the code have separate fields.
    pub(crate) has_separate_pin_field: bool,
    pub(crate) accepts_challenge_data: bool,
    pub(crate) accepted: Option<bool>,
    /// The transaction ID and message of the open challenge.
    pub(crate) challenge: Option<(&'a str, &'a str)>,
    /// The QR code as a `data:` URL.
    pub(crate) image: Option<&'a str>,
    pub(crate) poll_url: Option<&'a str>,
    /// Proves that this page issued the challenge.
    pub(crate) ticket: &'a str,
}

impl TestLoginPage<'_> {
    pub(crate) fn render(&self, viewer: Viewer<'_>) -> PortalPage {
        let secret = |name: &str, label: &str| {
            field(
                name,
                label,
                "",
                None,
                &html! { input.input id=(name) name=(name) type="password" autocomplete="off"; },
            )
        };
        let verdict = self.accepted.map(|accepted| match accepted {
            true => (Tone::Success, viewer.say("Login successful", "Anmeldung erfolgreich")),
            false => (Tone::Error, viewer.say("Login failed", "Anmeldung abgelehnt")),
        });
        let pages = [
            ("/auth/index", viewer.say("PIN and code in one field", "PIN und Code in einem Feld")),
            ("/auth/index3", viewer.say("PIN and code in separate fields", "PIN und Code getrennt")),
            ("/auth/challenge-response", viewer.say("Challenge-response", "Challenge-Response")),
        ];
        let body = html! {
            form.card.form-card method="post" action=(self.address) data-wait=[self.poll_url] {
                @if let Some((tone, title)) = verdict { div role="status" { (Note { tone, title, text: "", buttons: None }.inline()) } }
                @if let Some((transaction, message)) = self.challenge {
                    (hidden_input("user", self.user)) (hidden_input("transactionid", transaction)) (hidden_input("ticket", self.ticket))
                    @if let Some(image) = self.image { img.qr.large src=(image) alt=(viewer.say("QR code", "QR-Code")); }
                    @if !message.is_empty() { p { (message) } }
                    (secret("pass", viewer.say("Response", "Antwort")))
                } @else {
                    (field("user", viewer.say("Username", "Benutzername"), "", None, &text("user", "text", self.user)))
                    (secret("pass", if self.has_separate_pin_field || self.accepts_challenge_data { "PIN" } else { viewer.say("PIN and code", "PIN und Code") }))
                    @if self.has_separate_pin_field { (secret("otp", "Code")) }
                    @if self.accepts_challenge_data { (field("data", viewer.say("Challenge data", "Text für das Gerät"), "", None, &text("data", "text", ""))) }
                }
                button.button.main.wide { (viewer.say("Check", "Prüfen")) }
            }
            ul.else { @for (address, name) in pages { @if address != self.address { li { a href=(address) { (name) } } } } }
        };
        let lead = viewer.say(
            "This is a real login: it uses up the code, and a wrong code counts as a failed attempt.",
            "Dies ist eine echte Anmeldung: Der Code wird verbraucht, ein falscher zählt als Fehlversuch.",
        );
        PortalPage::narrow(viewer.say("Test a login", "Anmeldung testen"), lead, body)
    }
}
