//! `/manage/branding/mail/{kind}`: edits and previews an email template.

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::reply::Reply;
use tessera_core::decision::Refusal;
use tessera_core::settings::branding::mail::{MailKind, MailPart, MailTemplate};

use super::view::{MailPage, mail_name, mail_url, template_problem};
use crate::admin::branding::setting_field::{SettingField, save};
use crate::admin::context::AdminContext;
use crate::admin::flash::Flash;
use crate::layout::Section;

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
    let page = MailPage {
        kind,
        subject,
        body,
        preview: is_valid.then(|| template.preview()),
        may_write: ctx.has_right("system/write"),
        csrf: &ctx.csrf,
    };
    Ok(ctx.page_with_flash(&call, title, &page.render(ctx.language)))
}
