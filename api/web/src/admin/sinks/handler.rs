//! `/manage/sinks`: event sinks.

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::params::Params;
use tessera_api_http::reply::Reply;
use tessera_api_ops::sinks::{read, run_test};
use tessera_core::decide::system::sinks::{DEFAULT_BATCH_SIZE, ListSinks, RemoveSink, SetSink, SinkStatus};
use tessera_core::decision::Refusal;
use tessera_core::record::SinkSecret;
use tessera_core::user::RealmName;

use super::view::{Dialog, PAGE, SinkForm, SinksPage, clear_parameter, new_secret_page};
use crate::admin::context::AdminContext;
use crate::admin::flash::Flash;
use crate::components::form::form_problem;
use crate::layout::Section;

pub(crate) async fn page(mut call: Call) -> Result<Reply, Failure> {
    let Some(action) = call.params.get_owned("action") else { return render_page(&call, None, None).await };
    match run_action(&mut call, &action).await {
        Ok(reply) => Ok(reply),
        Err(failure) => render_page(&call, None, Some(&form_problem(failure)?)).await,
    }
}

async fn run_action(call: &mut Call, action: &str) -> Result<Reply, Failure> {
    let SinkForm { name, is_enabled, is_strict, cleared, .. } = submitted_form(&call.params);
    match action {
        "create" | "edit" => {
            let mut request = SetSink {
                is_new: Some(action == "create"),
                is_enabled: Some(is_enabled),
                is_strict: Some(is_strict),
                ..read(&mut call.params)?
            };
            // The form never shows a stored secret, so an empty field keeps it.
            request
                .secrets
                .retain(|kind, secret| !secret.expose().trim().is_empty() || cleared.contains(kind));
            if let Some(secret) = call.run_as_action("system/setSink", request).await? {
                let ctx = AdminContext::open(call, Section::Sinks).await?;
                let content = new_secret_page(ctx.language, &name, secret.expose());
                return Ok(ctx.page(Section::Sinks.name(ctx.language), &content, None));
            }
        }
        "remove" => call.run_as_action("system/delSink", RemoveSink(name.as_str().into())).await?,
        "try" => {
            let outcome = run_test(call).await?;
            return render_page(call, Some(Dialog::Tested { name, outcome }), None).await;
        }
        _ => return Err(Refusal::Invalid("unknown action".to_owned()).into()),
    }
    Ok(Flash::new(action, &name).redirect_to(call, PAGE))
}

fn submitted_form(params: &Params) -> SinkForm {
    let text = |name| params.text(name).unwrap_or_default().trim().to_owned();
    SinkForm {
        name: text("name"),
        url: text("url"),
        is_enabled: params.is_set("enabled"),
        types: text("types"),
        realms: text("realms"),
        format: text("format"),
        framing: text("framing"),
        is_strict: params.is_set("strict_confirmation"),
        batch_size: text("batch_size"),
        ca_certificate: text("ca_certificate"),
        cleared: SinkSecret::ALL.into_iter().filter(|kind| params.is_set(&clear_parameter(*kind))).collect(),
    }
}

fn stored_form(SinkStatus { name, sink, .. }: &SinkStatus) -> SinkForm {
    SinkForm {
        name: name.to_string(),
        url: sink.url.to_string(),
        is_enabled: sink.is_enabled,
        types: sink.filter.types.join(", "),
        realms: sink.filter.realms.iter().map(RealmName::as_str).collect::<Vec<_>>().join(", "),
        format: sink.format.name().to_owned(),
        framing: sink.syslog.framing.name().to_owned(),
        is_strict: sink.syslog.is_strict,
        batch_size: sink.batch_size.to_string(),
        ca_certificate: sink.ca_certificate.as_deref().unwrap_or_default().to_owned(),
        cleared: Vec::new(),
    }
}

fn requested_dialog(params: &Params, sinks: &[SinkStatus]) -> Dialog {
    let stored = sinks.iter().find(|sink| Some(sink.name.as_str()) == params.text("about"));
    let selected = if params.has("action") { Some(submitted_form(params)) } else { stored.map(stored_form) };
    let blank =
        || SinkForm { is_enabled: true, batch_size: DEFAULT_BATCH_SIZE.to_string(), ..SinkForm::default() };
    match (params.text("action").or(params.text("ask")), selected) {
        (Some("create"), selected) => Dialog::Create(selected.unwrap_or_else(blank)),
        (Some("edit"), Some(selected)) => Dialog::Edit(selected),
        (Some("remove"), Some(selected)) => Dialog::Remove(selected.name),
        _ => Dialog::Closed,
    }
}

async fn render_page(call: &Call, dialog: Option<Dialog>, problem: Option<&str>) -> Result<Reply, Failure> {
    let ctx = AdminContext::open(call, Section::Sinks).await?;
    let sinks = call.run_as_action("system/getSinks", ListSinks).await?;
    let page = SinksPage {
        dialog: dialog.unwrap_or_else(|| requested_dialog(&call.params, &sinks)),
        sinks,
        node: call.shared.node.name(),
        problem,
        may_write: ctx.has_right("system/write"),
        csrf: &ctx.csrf,
    };
    Ok(ctx.page_with_flash(call, Section::Sinks.name(ctx.language), &page.render(ctx.language)))
}
