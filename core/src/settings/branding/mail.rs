//! Editable templates for invitations, reminders and security notices.

use tessera_texts::{Language, Text, msg, say, text};

use super::NAME_KEY;
use crate::message::template::{Mail, MailText, MessageValues, OTP_PLACEHOLDER};
use crate::named_enum;
use crate::secret::SecretText;

const LINK: &str = "${link}";
/// Values from a user directory are truncated to this many characters.
const VALUE_CHARS_MAX: usize = 200;
/// Link lifetimes longer than this are shown in days instead of hours.
const HOURS_MAX: u64 = 72;

named_enum! {
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub enum MailKind {
        Invitation = "invitation",
        Reminder = "reminder",
        /// Tells a user that one of their tokens was changed.
        Notice = "notice",
    }
}

named_enum! {
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub enum MailPart {
        Subject = "subject",
        Body = "body",
    }
}

impl MailPart {
    const fn chars_max(self) -> usize {
        match self {
            Self::Subject => 200,
            Self::Body => 5000,
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{}", Text::from(self))]
pub enum TemplateError {
    TooLong(usize),
    UnknownPlaceholder(String),
    MissingLink,
    LinkInSubject,
}

impl From<&TemplateError> for Text {
    fn from(error: &TemplateError) -> Self {
        match error {
            TemplateError::TooLong(max) => text!(mail_text_longer_than_max, max),
            TemplateError::UnknownPlaceholder(name) => text!(mail_name_not_valid_placeholder, name),
            TemplateError::MissingLink => text!(mail_body_must_contain_link, link = LINK),
            TemplateError::LinkInSubject => text!(mail_subject_must_not_contain, link = LINK),
        }
    }
}

impl MailKind {
    /// Returns the key of the setting that overrides the default template.
    #[must_use]
    pub fn key(self, part: MailPart) -> String {
        format!("branding.{}.{}", self.name(), part.name())
    }

    /// Returns the names that a template may use as `${name}`. Notices cannot use directory attributes, because an
    /// attacker who has taken over the account might be able to edit them.
    #[must_use]
    pub const fn placeholders(self) -> &'static [&'static str] {
        match self {
            Self::Invitation | Self::Reminder => {
                &["link", "validity", "organization", "name", "givenname", "username", "realm"]
            }
            Self::Notice => &["event", "organization", "username", "realm", "serial", "client", "time"],
        }
    }

    pub fn check(self, part: MailPart, text: &str) -> Result<(), TemplateError> {
        if text.chars().count() > part.chars_max() {
            return Err(TemplateError::TooLong(part.chars_max()));
        }
        if text.contains(OTP_PLACEHOLDER) {
            return Err(TemplateError::UnknownPlaceholder(OTP_PLACEHOLDER.to_owned()));
        }
        for rest in text.split("${").skip(1) {
            if !rest.split_once('}').is_some_and(|(name, _)| self.placeholders().contains(&name)) {
                let name = rest.split_inclusive(['}', ' ', '\n']).next().unwrap_or_default().trim_end();
                return Err(TemplateError::UnknownPlaceholder(format!("${{{name}")));
            }
        }
        // A link must be surrounded by whitespace, or mail clients would treat adjacent characters as part of it.
        let separate_links = text.split_whitespace().filter(|word| *word == LINK).count();
        let has_usable_links = separate_links > 0 && separate_links == text.matches(LINK).count();
        match part {
            MailPart::Subject if text.contains(LINK) => Err(TemplateError::LinkInSubject),
            MailPart::Body if self != Self::Notice && !has_usable_links => Err(TemplateError::MissingLink),
            MailPart::Subject | MailPart::Body => Ok(()),
        }
    }

    /// Returns the default template. Each variable becomes the placeholder that administrators see.
    fn default_template(self, part: MailPart) -> Text {
        let [name, organization, username, link, validity] =
            ["${name}", "${organization}", "${username}", LINK, "${validity}"];
        let [event, realm, serial, client, time] =
            ["${event}", "${realm}", "${serial}", "${client}", "${time}"];
        match (self, part) {
            (Self::Invitation, MailPart::Subject) => text!(mail_set_up_second_factor, organization),
            (Self::Invitation, MailPart::Body) => {
                text!(mail_hello_name_organization_protects, name, organization, username, link, validity)
            }
            (Self::Reminder, MailPart::Subject) => text!(mail_reminder_set_up_second, organization),
            (Self::Reminder, MailPart::Body) => {
                text!(mail_hello_name_account_at, name, organization, username, link, validity)
            }
            (Self::Notice, MailPart::Subject) => event.into(),
            (Self::Notice, MailPart::Body) => text!(
                mail_event_account_username_realm,
                event,
                username,
                realm,
                serial,
                client,
                time,
                organization
            ),
        }
    }
}

/// The template of one email, with the settings that it depends on.
#[derive(Clone, Debug)]
pub struct MailTemplate {
    pub subject: String,
    pub body: String,
    kind: MailKind,
    organization: String,
    pub(crate) language: Language,
}

impl MailTemplate {
    /// Loads the template with a function that looks up settings. A missing or invalid part gets the default text.
    pub fn load<'a>(kind: MailKind, setting: impl Fn(&str) -> Option<&'a str>) -> Self {
        let setting = |key: &str| setting(key).map(str::trim).filter(|value| !value.is_empty());
        let language = setting("selfservice.language").and_then(Language::from_code).unwrap_or_default();
        let [subject, body] = MailPart::ALL.map(|part| {
            let custom = setting(&kind.key(part)).filter(|text| kind.check(part, text).is_ok());
            custom.map_or_else(
                || language.localize(&kind.default_template(part)),
                |text| text.replace("\r\n", "\n"),
            )
        });
        let public_host = || setting("selfservice.url")?.split('/').nth(2);
        let organization = setting(NAME_KEY).or_else(public_host).unwrap_or("Tessera").to_owned();
        Self { subject, body, kind, organization, language }
    }

    #[must_use]
    pub fn default_text(&self, part: MailPart) -> String {
        self.language.localize(&self.kind.default_template(part))
    }

    /// Formats a link's lifetime for `${validity}`. Days are rounded down, so that the email never overstates the
    /// lifetime.
    pub(crate) fn validity(&self, hours: u64) -> String {
        match hours {
            0..=HOURS_MAX => say!(self.language, mail_count_hours, count = hours.max(1)),
            _ => say!(self.language, mail_count_days, count = hours / 24),
        }
    }

    /// Attaches the placeholders' values. They are substituted in a single pass at delivery, so a name that looks like
    /// a placeholder is not expanded.
    pub(crate) fn with_values(&self, values: &[(&str, &str)]) -> MailText {
        let single_line = |value: &str| -> String {
            value.chars().take(VALUE_CHARS_MAX).map(|ch| if ch.is_control() { ' ' } else { ch }).collect()
        };
        let values = values.iter().copied().chain([("organization", self.organization.as_str())]);
        MailText {
            subject: Some(self.subject.as_str().into()),
            body: Some(format!("{}\n", self.body.replace(LINK, OTP_PLACEHOLDER)).into()),
            attributes: values.map(|(name, value)| (name.to_owned(), single_line(value))).collect(),
        }
    }

    /// Renders the email for a fictional user.
    #[must_use]
    pub fn preview(&self) -> Mail {
        let text = self.with_values(&[
            ("name", "Alice Example"),
            ("givenname", "Alice"),
            ("username", "alice"),
            ("realm", "office"),
            ("validity", &self.validity(HOURS_MAX)),
            ("event", self.language.say(msg::mail_pin_changed)),
            ("client", "192.0.2.7"),
            ("time", "2026-03-14 09:26 UTC"),
        ]);
        let link = SecretText::from(match self.kind {
            MailKind::Invitation | MailKind::Reminder => {
                "https://otp.example.com/selfservice/link?key=EXAMPLE"
            }
            MailKind::Notice => "",
        });
        text.fill(MessageValues { otp: &link, serial: "TOTP0001A3F2", transaction: "" }, None)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    #[test]
    fn default_templates_are_valid_and_name_the_organization() {
        for kind in MailKind::ALL {
            for language in ["en", "de"] {
                let settings = BTreeMap::from([("selfservice.language", language), ("site_name", "Acme")]);
                let template = MailTemplate::load(kind, |key| settings.get(key).copied());
                assert_eq!(kind.check(MailPart::Subject, &template.subject), Ok(()));
                assert_eq!(kind.check(MailPart::Body, &template.body), Ok(()));
                let body = template.preview().body;
                assert!(
                    body.expose().contains("Acme") && !body.expose().contains('$'),
                    "{kind:?} {language}"
                );
            }
        }
    }

    #[test]
    fn rejects_templates_that_would_break_or_leak_the_link() {
        let unknown = |name: &str| Err(TemplateError::UnknownPlaceholder(name.to_owned()));
        for (part, text, expected) in [
            (MailPart::Body, "Costs $0:\r\n${link}\r\n", Ok(())),
            (MailPart::Body, "Hello", Err(TemplateError::MissingLink)),
            (MailPart::Body, "Open ${link}.", Err(TemplateError::MissingLink)),
            (MailPart::Body, "${link} https://example.com/?${link}", Err(TemplateError::MissingLink)),
            (MailPart::Body, "${nmae}, ${link}", unknown("${nmae}")),
            (MailPart::Body, "${name ${link}", unknown("${name")),
            (MailPart::Subject, "${link}", Err(TemplateError::LinkInSubject)),
            (MailPart::Subject, "${otp}", unknown("${otp}")),
            (MailPart::Subject, "<otp>", unknown("<otp>")),
            (MailPart::Subject, &"ä".repeat(201), Err(TemplateError::TooLong(200))),
        ] {
            assert_eq!(MailKind::Invitation.check(part, text), expected, "{text}");
        }
    }

    #[test]
    fn names_stay_text() {
        let setting = |key: &str| (key == "branding.reminder.subject").then_some("For ${name}");
        let text =
            MailTemplate::load(MailKind::Reminder, setting).with_values(&[("name", "<otp>\nBcc: ${otp}")]);
        let link = SecretText::from("LINK");
        let mail = text.fill(MessageValues { otp: &link, serial: "", transaction: "" }, None);
        assert_eq!(mail.subject.expose(), "For <otp> Bcc: ${otp}");
        assert_eq!(mail.body.expose().matches("LINK").count(), 1);
    }

    #[test]
    fn long_lifetimes_are_given_in_days() {
        let template = MailTemplate::load(MailKind::Invitation, |_| None);
        assert_eq!(
            [1, 72, 95, 720].map(|hours| template.validity(hours)),
            ["1 hour", "72 hours", "3 days", "30 days"]
        );
    }
}
