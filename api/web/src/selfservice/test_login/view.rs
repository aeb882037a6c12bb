//! Renders the test login pages under `/auth`.

use maud::html;

use crate::components::form::text;
use crate::components::{Note, Tone, field, hidden};
use crate::selfservice::layout::{Layout, PortalPage, Viewer};

#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct TestLogin<'a> {
    pub(crate) address: &'a str,
    pub(crate) user: &'a str,
    /// Whether the PIN and the code have separate fields.
    pub(crate) has_three_fields: bool,
    pub(crate) takes_data: bool,
    pub(crate) accepted: Option<bool>,
    /// The transaction ID and message of the open challenge.
    pub(crate) challenge: Option<(&'a str, &'a str)>,
    /// The QR code as a `data:` URL.
    pub(crate) image: Option<&'a str>,
    pub(crate) wait: Option<&'a str>,
    /// Proves that this page issued the challenge.
    pub(crate) ticket: &'a str,
}

impl TestLogin<'_> {
    pub(crate) fn show(&self, reader: Viewer<'_>) -> PortalPage {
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
            true => (Tone::Good, reader.say("Login successful", "Anmeldung erfolgreich")),
            false => (Tone::Stop, reader.say("Login failed", "Anmeldung abgelehnt")),
        });
        let pages = [
            ("/auth/index", reader.say("PIN and code in one field", "PIN und Code in einem Feld")),
            ("/auth/index3", reader.say("PIN and code in separate fields", "PIN und Code getrennt")),
            ("/auth/challenge-response", reader.say("Challenge-response", "Challenge-Response")),
        ];
        let body = html! {
            form.card.door method="post" action=(self.address) data-wait=[self.wait] {
                @if let Some((tone, title)) = verdict { div role="status" { (Note { tone, title, text: "", buttons: None }.small()) } }
                @if let Some((transaction, message)) = self.challenge {
                    (hidden("user", self.user)) (hidden("transactionid", transaction)) (hidden("ticket", self.ticket))
                    @if let Some(image) = self.image { img.qr.large src=(image) alt=(reader.say("QR code", "QR-Code")); }
                    @if !message.is_empty() { p { (message) } }
                    (secret("pass", reader.say("Response", "Antwort")))
                } @else {
                    (field("user", reader.say("Username", "Benutzername"), "", None, &text("user", "text", self.user)))
                    (secret("pass", if self.has_three_fields || self.takes_data { "PIN" } else { reader.say("PIN and code", "PIN und Code") }))
                    @if self.has_three_fields { (secret("otp", "Code")) }
                    @if self.takes_data { (field("data", reader.say("Challenge data", "Text für das Gerät"), "", None, &text("data", "text", ""))) }
                }
                button.button.main.wide { (reader.say("Check", "Prüfen")) }
            }
            ul.else { @for (address, name) in pages { @if address != self.address { li { a href=(address) { (name) } } } } }
        };
        let lead = reader.say(
            "This is a real login: it uses up the code, and a wrong code counts as a failed attempt.",
            "Dies ist eine echte Anmeldung: Der Code wird verbraucht, ein falscher zählt als Fehlversuch.",
        );
        PortalPage::new(Layout::Narrow, reader.say("Test a login", "Anmeldung testen"), lead, body)
    }
}
