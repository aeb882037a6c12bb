//! `/manage/branding/mail/{kind}`: edits and previews an email template.

use tessera_core::message::template::Mail;
use tessera_core::settings::branding::mail::{MailKind, MailPart, MailTemplate, TemplateError};

use super::setting_field::{SettingField, save};
use crate::admin::context::AdminContext;
use crate::admin::flash::Flash;
use crate::admin::settings::view::Tab;
use crate::layout::Section;
use crate::prelude::*;

pub(crate) async fn page(call: Call) -> Result<Reply, Failure> {
    let ctx = AdminContext::open(&call, Section::Settings).await?;
    ctx.require_permission("system/read")?;
    let kind = MailKind::named(call.path_param("kind"))
        .ok_or_else(|| Refusal::invalid("kind", "expected invitation, reminder or notice"))?;
    let title = mail_name(ctx.language, kind);
    let action = call.params.text("action").filter(|_| call.page_request.is_post);
    let configuration = call.shared.node.configuration();
    let mut template = MailTemplate::load(kind, |key| configuration.settings.text(key));
    let mut fields = MailPart::ALL.map(|part| {
        let mut field = SettingField::read(&call, &kind.key(part));
        if field.value.is_empty() || action == Some("default") {
            template.default_text(part).clone_into(&mut field.value);
        }
        field.problem =
            kind.check(part, &field.value).err().map(|error| template_problem(ctx.language, &error));
        field
    });
    if action == Some("save") {
        ctx.require_permission("system/write")?;
        let parts = fields.iter().zip(MailPart::ALL);
        let changes = parts.filter_map(|(field, part)| field.change(&template.default_text(part))).collect();
        if save(&call, changes, &mut fields).await? {
            return Ok(Flash::new("save", title).redirect_to(&call, &mail_url(kind)));
        }
    }
    let [subject, body] = &fields;
    template.subject.clone_from(&subject.value);
    template.body.clone_from(&body.value);
    let is_valid = subject.problem.is_none() && body.problem.is_none();
    let preview = is_valid.then(|| template.preview());
    Ok(ctx.page_with_flash(&call, title, &render(&ctx, kind, &fields, preview.as_ref())))
}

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
    language.say(match kind {
        MailKind::Invitation => msg::branding_invitation,
        MailKind::Reminder => msg::branding_reminder,
        MailKind::Notice => msg::common_security_notice,
    })
}

fn template_problem(language: Language, error: &TemplateError) -> String {
    match error {
        TemplateError::TooLong(limit) => say!(language, branding_use_at_most_limit, limit),
        TemplateError::UnknownPlaceholder(name) => say!(language, branding_name_not_valid_placeholder, name),
        TemplateError::MissingLink => say!(language, branding_include_link_with_space),
        TemplateError::LinkInSubject => say!(language, branding_remove_link_from_subject),
    }
}

/// `fields` are the subject and the body. There is no `preview` if one of them is invalid.
fn render(ctx: &AdminContext, kind: MailKind, fields: &[SettingField; 2], preview: Option<&Mail>) -> Html {
    let title = mail_name(ctx.language, kind);
    let placeholders = PLACEHOLDERS.iter().filter(|(name, ..)| kind.placeholders().contains(name));
    html! {
        div.work.person.settings {
            (breadcrumbs(&[(Tab::Branding.url(), Tab::Branding.name(ctx.language))], title))
            div.head { h1 { (title) } }
            div.halves {
                (form(ctx, kind, fields))
                section.question {
                    h2 { (ctx.say(msg::common_preview)) }
                    div.card.mail #preview {
                        @if let Some(mail) = preview {
                            h3 { (mail.subject.expose()) }
                            p { (mail.body.expose()) }
                        } @else {
                            p.soft { (ctx.say(msg::branding_fix_marked_fields)) }
                        }
                    }
                    h2 { (ctx.say(msg::branding_placeholders)) }
                    dl.facts {
                        @for (name, text) in placeholders {
                            dt.code { "${" (name) "}" } dd { (ctx.say(*text)) }
                        }
                    }
                }
            }
        }
    }
}

fn form(ctx: &AdminContext, kind: MailKind, fields: &[SettingField; 2]) -> Html {
    let [subject, body] = fields;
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
        form method="post" action=(mail_url(kind)) data-draft="preview subject-problem body-problem" {
            (hidden_input("csrf_token", &ctx.csrf))
            fieldset.question disabled[!ctx.may_write()] {
                (field(&subject.key, ctx.say(msg::common_subject), "", None, &subject_input))
                (field(&body.key, ctx.say(msg::common_body), ctx.say(msg::branding_sent_as_plain_text), None, &body_input))
                @if ctx.may_write() {
                    div.buttons {
                        button.button.main name="action" value="save" { (ctx.say(msg::common_save)) }
                        noscript { button.button { (ctx.say(msg::branding_update_preview)) } }
                        button.button name="action" value="default" { (ctx.say(msg::branding_load_default_text)) }
                    }
                }
            }
        }
    }
}
