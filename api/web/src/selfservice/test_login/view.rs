//! Renders the test login pages under `/auth`.

use maud::html;
use tessera_texts::msg;

use crate::components::{Note, Tone, field, hidden_input, text};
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
            true => (Tone::Success, viewer.say(msg::portal_login_successful)),
            false => (Tone::Error, viewer.say(msg::portal_login_failed)),
        });
        let pages = [
            ("/auth/index", viewer.say(msg::portal_pin_and_code_in)),
            ("/auth/index3", viewer.say(msg::portal_pin_and_code_in_separate)),
            ("/auth/challenge-response", viewer.say(msg::portal_challenge_response)),
        ];
        let body = html! {
            form.card.form-card method="post" action=(self.address) data-wait=[self.poll_url] {
                @if let Some((tone, title)) = verdict { div role="status" { (Note::new(tone, title, "").inline()) } }
                @if let Some((transaction, message)) = self.challenge {
                    (hidden_input("user", self.user)) (hidden_input("transactionid", transaction)) (hidden_input("ticket", self.ticket))
                    @if let Some(image) = self.image { img.qr.large src=(image) alt=(viewer.say(msg::common_qr_code)); }
                    @if !message.is_empty() { p { (message) } }
                    (secret("pass", viewer.say(msg::common_response)))
                } @else {
                    (field("user", viewer.say(msg::common_username), "", None, &text("user", "text", self.user)))
                    (secret("pass", if self.has_separate_pin_field || self.accepts_challenge_data { viewer.say(msg::common_pin) } else { viewer.say(msg::portal_pin_and_code) }))
                    @if self.has_separate_pin_field { (secret("otp", viewer.say(msg::common_code))) }
                    @if self.accepts_challenge_data { (field("data", viewer.say(msg::portal_challenge_data), "", None, &text("data", "text", ""))) }
                }
                button.button.main.wide { (viewer.say(msg::portal_check)) }
            }
            ul.else { @for (address, name) in pages { @if address != self.address { li { a href=(address) { (name) } } } } }
        };
        let lead = viewer.say(msg::common_real_login_uses_up);
        PortalPage::narrow(viewer.say(msg::portal_test_login), lead, body)
    }
}
