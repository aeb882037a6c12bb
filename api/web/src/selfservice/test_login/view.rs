//! The pages under `/auth`: a login as a client would send it, to see whether it works.

use maud::html;

use crate::components::form::text;
use crate::components::{Note, Tone, field, hidden};
use crate::selfservice::layout::{Layout, PortalPage, Viewer};

/// What the page shows.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct TestLogin<'a> {
    /// Its own address.
    pub(crate) address: &'a str,
    /// The login that was typed.
    pub(crate) user: &'a str,
    /// Whether PIN and code have a field each.
    pub(crate) has_three_fields: bool,
    /// Whether a text for the challenge can be given.
    pub(crate) takes_data: bool,
    /// The verdict.
    pub(crate) accepted: Option<bool>,
    /// The challenge that is open, and its words.
    pub(crate) challenge: Option<(&'a str, &'a str)>,
    /// What is to be scanned, as an image in an address (`data:`).
    pub(crate) image: Option<&'a str>,
    /// Where to ask whether a phone has answered.
    pub(crate) wait: Option<&'a str>,
    /// Shows the server that this page has posed the challenge.
    pub(crate) ticket: &'a str,
}

impl TestLogin<'_> {
    /// The page.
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
            true => (Tone::Good, reader.say("The login was accepted", "Die Anmeldung wurde angenommen")),
            false => (Tone::Stop, reader.say("The login was refused", "Die Anmeldung wurde abgelehnt")),
        });
        let pages = [
            ("/auth/index", reader.say("PIN and code in one field", "PIN und Code in einem Feld")),
            ("/auth/index3", reader.say("PIN and code apart", "PIN und Code getrennt")),
            ("/auth/challenge-response", reader.say("With a challenge", "Mit Rückfrage")),
        ];
        let body = html! {
            form.card.door method="post" action=(self.address) data-wait=[self.wait] {
                @if let Some((tone, title)) = verdict { div role="status" { (Note { tone, title, text: "", buttons: None }.small()) } }
                @if let Some((transaction, message)) = self.challenge {
                    (hidden("user", self.user)) (hidden("transactionid", transaction)) (hidden("ticket", self.ticket))
                    @if let Some(image) = self.image { img.qr.large src=(image) alt=(reader.say("Code to scan", "Code zum Scannen")); }
                    @if !message.is_empty() { p { (message) } }
                    (secret("pass", reader.say("Answer", "Antwort")))
                } @else {
                    (field("user", reader.say("Login", "Benutzername"), "", None, &text("user", "text", self.user)))
                    (secret("pass", if self.has_three_fields || self.takes_data { "PIN" } else { reader.say("PIN and code", "PIN und Code") }))
                    @if self.has_three_fields { (secret("otp", "Code")) }
                    @if self.takes_data { (field("data", reader.say("Text for the device", "Text für das Gerät"), "", None, &text("data", "text", ""))) }
                }
                button.button.main.wide { (reader.say("Check", "Prüfen")) }
            }
            ul.else { @for (address, name) in pages { @if address != self.address { li { a href=(address) { (name) } } } } }
        };
        let lead = reader.say(
            "It counts like any other: a code is used up, a wrong one is counted.",
            "Sie zählt wie jede andere: Ein Code wird verbraucht, ein falscher gezählt.",
        );
        PortalPage::new(Layout::Narrow, reader.say("Test a login", "Anmeldung testen"), lead, body)
    }
}
