//! Renders an email template's form next to its preview.

use maud::{Html, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;
use tessera_core::message::template::Mail;
use tessera_core::settings::branding::mail::{MailKind, TemplateError};

use crate::admin::branding::setting_field::SettingField;
use crate::admin::settings::view::Tab;
use crate::components::breadcrumbs::breadcrumbs;
use crate::components::{field, hidden_input};

/// Each placeholder with its English and German description.
const PLACEHOLDERS: [(&str, &str, &str); 11] = [
    ("link", "Enrollment link (required)", "Einrichtungslink (erforderlich)"),
    ("validity", "Time until the link expires", "Restliche Gültigkeit des Links"),
    ("event", "Description of the change", "Beschreibung der Änderung"),
    ("organization", "Organization name", "Name der Organisation"),
    ("name", "Full name", "Vollständiger Name"),
    ("givenname", "First name", "Vorname"),
    ("username", "Username", "Benutzername"),
    ("realm", "Realm", "Realm"),
    ("serial", "Token serial", "Seriennummer des Tokens"),
    ("client", "IP address or origin of the change", "IP-Adresse oder Urheber der Änderung"),
    ("time", "Time of the change", "Zeitpunkt der Änderung"),
];

pub(crate) fn mail_url(kind: MailKind) -> String {
    format!("{}/mail/{}", Tab::Branding.url(), kind.name())
}

pub(crate) const fn mail_name(language: Language, kind: MailKind) -> &'static str {
    match kind {
        MailKind::Invitation => language.say("Invitation", "Einladung"),
        MailKind::Reminder => language.say("Reminder", "Erinnerung"),
        MailKind::Notice => language.say("Security notice", "Sicherheitshinweis"),
    }
}

pub(super) fn template_problem(language: Language, error: &TemplateError) -> String {
    match error {
        TemplateError::TooLong(limit) => {
            say!(language, "Use at most {limit} characters.", "Verwenden Sie höchstens {limit} Zeichen.")
        }
        TemplateError::UnknownPlaceholder(name) => {
            say!(
                language,
                "{name} is not a valid placeholder for this email.",
                "{name} ist kein Platzhalter dieser E-Mail."
            )
        }
        TemplateError::MissingLink => say!(
            language,
            "Include ${{link}}, with a space or line break on both sides.",
            "Fügen Sie ${{link}} ein, mit Leerzeichen oder Zeilenumbruch davor und danach."
        ),
        TemplateError::LinkInSubject => say!(
            language,
            "Remove ${{link}} from the subject, because mail servers log subjects.",
            "Entfernen Sie ${{link}}, denn Mailserver protokollieren den Betreff."
        ),
    }
}

#[derive(Clone, Debug)]
pub(super) struct MailPage<'a> {
    pub(super) kind: MailKind,
    pub(super) subject: &'a SettingField,
    pub(super) body: &'a SettingField,
    /// The email preview, or `None` if a field is invalid.
    pub(super) preview: Option<Mail>,
    pub(super) may_write: bool,
    pub(super) csrf: &'a str,
}

impl MailPage<'_> {
    pub(super) fn render(&self, language: Language) -> Html {
        let title = mail_name(language, self.kind);
        let placeholders = PLACEHOLDERS.iter().filter(|(name, ..)| self.kind.placeholders().contains(name));
        html! {
            div.work.person.settings {
                (breadcrumbs(&[(Tab::Branding.url(), Tab::Branding.name(language))], title))
                div.head { h1 { (title) } }
                div.halves {
                    (self.form(language))
                    section.question {
                        h2 { (language.say("Preview", "Vorschau")) }
                        div.card.mail #preview {
                            @if let Some(mail) = &self.preview {
                                h3 { (mail.subject.expose()) }
                                p { (mail.body.expose()) }
                            } @else {
                                p.soft { (language.say("Fix the marked fields.", "Korrigieren Sie die markierten Felder.")) }
                            }
                        }
                        h2 { (language.say("Placeholders", "Platzhalter")) }
                        dl.facts {
                            @for (name, english, german) in placeholders {
                                dt.code { "${" (name) "}" } dd { (language.say(english, german)) }
                            }
                        }
                    }
                }
            }
        }
    }

    fn form(&self, language: Language) -> Html {
        let Self { subject, body, .. } = self;
        // The live preview replaces these elements, so they must exist even when there is no error to show.
        let problem = |id: &str, field: &SettingField| {
            html! { div id=(id) { @if let Some(text) = &field.problem { p.problem role="alert" { (text) } } } }
        };
        let subject_input = html! { (subject.text_input()) (problem("subject-problem", subject)) };
        let body_input = html! {
            textarea.input id=(body.key) name=(body.key) rows="16" { (body.value) }
            (body.original_input()) (problem("body-problem", body))
        };
        html! {
            form method="post" action=(mail_url(self.kind)) data-draft="preview subject-problem body-problem" {
                (hidden_input("csrf_token", self.csrf))
                fieldset.question disabled[!self.may_write] {
                    (field(&subject.key, language.say("Subject", "Betreff"), "", None, &subject_input))
                    (field(&body.key, language.say("Body", "Text"), language.say("Sent as plain text.", "Wird als reiner Text gesendet."), None, &body_input))
                    @if self.may_write {
                        div.buttons {
                            button.button.main name="action" value="save" { (language.say("Save", "Speichern")) }
                            noscript { button.button { (language.say("Update preview", "Vorschau aktualisieren")) } }
                            button.button name="action" value="default" { (language.say("Load default text", "Standardtext laden")) }
                        }
                    }
                }
            }
        }
    }
}
