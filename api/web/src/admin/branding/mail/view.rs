//! Renders an email template's form next to its preview.

use maud::{Html, html};
use tessera_core::message::template::Mail;
use tessera_core::settings::branding::mail::{MailKind, TemplateError};
use tessera_texts::{Label, Language, msg, say};

use crate::admin::branding::setting_field::SettingField;
use crate::admin::settings::view::Tab;
use crate::components::breadcrumbs::breadcrumbs;
use crate::components::{field, hidden_input};

/// Each placeholder with its description.
const PLACEHOLDERS: [(&str, Label); 11] = [
    ("link", msg::branding_enrollment_link_required),
    ("validity", msg::branding_time_until_link_expires),
    ("event", msg::branding_description_change),
    ("organization", msg::common_organization_name),
    ("name", msg::branding_full_name),
    ("givenname", msg::branding_first_name),
    ("username", msg::common_username),
    ("realm", msg::common_realm),
    ("serial", msg::branding_token_serial),
    ("client", msg::branding_ip_address_or_origin),
    ("time", msg::branding_time_change),
];

pub(crate) fn mail_url(kind: MailKind) -> String {
    format!("{}/mail/{}", Tab::Branding.url(), kind.name())
}

pub(crate) const fn mail_name(language: Language, kind: MailKind) -> &'static str {
    match kind {
        MailKind::Invitation => language.say(msg::branding_invitation),
        MailKind::Reminder => language.say(msg::branding_reminder),
        MailKind::Notice => language.say(msg::common_security_notice),
    }
}

pub(super) fn template_problem(language: Language, error: &TemplateError) -> String {
    match error {
        TemplateError::TooLong(limit) => {
            say!(language, branding_use_at_most_limit, limit)
        }
        TemplateError::UnknownPlaceholder(name) => {
            say!(language, branding_name_not_valid_placeholder, name)
        }
        TemplateError::MissingLink => say!(language, branding_include_link_with_space),
        TemplateError::LinkInSubject => say!(language, branding_remove_link_from_subject),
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
                        h2 { (language.say(msg::common_preview)) }
                        div.card.mail #preview {
                            @if let Some(mail) = &self.preview {
                                h3 { (mail.subject.expose()) }
                                p { (mail.body.expose()) }
                            } @else {
                                p.soft { (language.say(msg::branding_fix_marked_fields)) }
                            }
                        }
                        h2 { (language.say(msg::branding_placeholders)) }
                        dl.facts {
                            @for (name, text) in placeholders {
                                dt.code { "${" (name) "}" } dd { (language.say(*text)) }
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
                    (field(&subject.key, language.say(msg::common_subject), "", None, &subject_input))
                    (field(&body.key, language.say(msg::common_body), language.say(msg::branding_sent_as_plain_text), None, &body_input))
                    @if self.may_write {
                        div.buttons {
                            button.button.main name="action" value="save" { (language.say(msg::common_save)) }
                            noscript { button.button { (language.say(msg::branding_update_preview)) } }
                            button.button name="action" value="default" { (language.say(msg::branding_load_default_text)) }
                        }
                    }
                }
            }
        }
    }
}
