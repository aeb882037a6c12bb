//! `/manage/stores/new` and `/manage/stores/{name}`: the pages around a resolver's form, and their dialogs.

use std::ops::ControlFlow;

use tessera_core::decide::system::strict::Checked;
use tessera_core::decide::users::resolver::{
    DelResolver, GetResolver, MigrateResolver, ResolverView, TestResolver,
};
use tessera_core::decide::users::resolver_overview::GetResolverOverview;
use tessera_core::decision::facts::ResolverTest;

use super::edit::EditPage;
use super::test_result::{TestResult, render_failure};
use super::view::{
    ResolverType, breadcrumb_nav, links, reachability_badge, realm_links, realm_url, resolver_url,
    type_picker, user_count,
};
use super::{fields, replacement, user_import};
use crate::admin::context::AdminContext;
use crate::admin::flash::Flash;
use crate::admin::forms::Editor;
use crate::components::{extract_refusal, select_field};
use crate::layout::{Notice, Section};
use crate::prelude::*;

/// `ANY /manage/stores/new`.
pub(crate) async fn new(call: Call) -> Result<Reply, Failure> {
    let ctx = AdminContext::open(&call, Section::Resolvers).await?;
    if !ctx.has_right("tools/import_users") {
        ctx.require_permission("system/write")?;
    }
    let from = match call.params.get_owned("from") {
        Some(name) => call.run_as_action("system/getResolver", GetResolver { resolver: Some(name) }).await?,
        None => None,
    };
    let kind =
        from.as_ref().map(fields::kind).or_else(|| call.params.text("kind").and_then(ResolverType::named));
    let (language, new) = (ctx.language, ctx.say(msg::resolver_new_resolver));
    let Some(kind) = kind.filter(|kind| *kind != ResolverType::Administrators) else {
        let head =
            html! { div { (breadcrumb_nav(language)) h1 { (ctx.say(msg::resolver_choose_resolver_type)) } } };
        return Ok(ctx.page(new, &html! { div.work.person { (head) (type_picker(&ctx)) } }, None));
    };
    let (title, outcome) = match kind == ResolverType::Imported {
        true => (kind.label(language), user_import::handle_form(&call, &ctx, None).await?),
        false => {
            (new, EditPage::new(kind, from.as_ref()).handle_form(&call, &ctx, Editor::open(&call)).await?)
        }
    };
    let form = match outcome {
        ControlFlow::Break(reply) => return Ok(reply),
        ControlFlow::Continue(form) => form,
    };
    let path = [("/manage/stores", Section::Resolvers.name(language)), ("/manage/stores/new", new)];
    let content =
        html! { div.work.person { div { (breadcrumbs(&path, "")) h1 { (kind.label(language)) } } (form) } };
    Ok(ctx.page(title, &content, None))
}

/// `ANY /manage/stores/{name}`.
pub(crate) async fn detail_page(call: Call) -> Result<Reply, Failure> {
    let name = call.path_param("name").to_owned();
    let ctx = AdminContext::open(&call, Section::Resolvers).await?;
    let editor = Editor::open(&call);
    let problem = match run_action(&call, &ctx, &name).await {
        Ok(Some(reply)) => return Ok(reply),
        Ok(None) => None,
        Err(failure) => Some(TestResult::from(&extract_refusal(failure)?).render(ctx.language)),
    };
    let overview = call
        .run_as_action("system/getResolvers", GetResolverOverview { probe_only: Some(name.clone()) })
        .await?;
    let found = overview.resolvers.iter().find(|(view, _)| view.name == name);
    let (view, realms) = found.ok_or_else(|| Refusal::UnknownResolver(name.clone()))?;
    let kind = fields::kind(view);
    let outcome = if kind == ResolverType::Imported && ctx.has_right("tools/import_users") {
        user_import::handle_form(&call, &ctx, Some(&view.name)).await?
    } else if matches!(kind, ResolverType::Imported | ResolverType::Administrators) {
        ControlFlow::Continue(Html::default())
    } else {
        EditPage::from_view(view, kind, !realms.is_empty(), &ctx).handle_form(&call, &ctx, editor).await?
    };
    let form = match outcome {
        ControlFlow::Break(reply) => return Ok(reply),
        ControlFlow::Continue(form) => form,
    };
    let (language, count) = (ctx.language, count_users(&call, view).await?);
    let failure = overview.unavailable_resolvers.get(&view.spec);
    let mut targets = fields::other_resolvers(&overview, &[name.as_str()]);
    targets.retain(|_| ctx.has_right("tools/migrate_resolver"));
    let dialog = match call.params.text("ask") {
        Some("move") => Some(transfer_dialog(&ctx, &name, &targets, false)),
        Some("replace") => Some(transfer_dialog(&ctx, &name, &targets, true)),
        Some("remove") => Some(removal_dialog(&ctx, view, realms)),
        _ => None,
    };
    let content = html! {
        div.work.person {
            div.head {
                div.named { (breadcrumb_nav(language)) h1 { (name) } }
                @if ctx.may_write() && dialog.is_none() && kind != ResolverType::Administrators { (buttons(language, view, !targets.is_empty())) }
            }
            p.soft {
                (kind.label(language)) " · "
                @if let Some(count) = count { (user_count(language, count)) " · " }
                (realm_links(language, realms)) " · " (reachability_badge(language, failure.is_none()))
            }
            @if !view.linked.is_empty() { p.soft { (say!(language, resolver_counts_as_holding_same, linked = view.linked.join(", "))) } }
            @if let Some(problem) = problem { (problem) }
            @else if let Some(failure) = failure.filter(|_| call.params.text("action").is_none()) { (render_failure(language, failure)) }
            (dialog.unwrap_or(form))
        }
    };
    Ok(page_with_flash(&call, &ctx, &name, &content))
}

/// Runs what a dialog has submitted, if anything.
async fn run_action(call: &Call, ctx: &AdminContext, name: &str) -> Result<Option<Reply>, Failure> {
    Ok(Some(match call.params.text("action") {
        Some("remove") => {
            let request = DelResolver { resolver: Some(name.to_owned()) };
            call.run_as_action("system/delResolver", Checked { request, is_strict: true }).await?;
            Flash::new("remove", name).redirect_to(call, "/manage/stores")
        }
        Some("move") => {
            let request = MigrateResolver { from: Some(name.to_owned()), to: call.params.get_owned("to") };
            let moved = call.run_as_action("tools/migrate_resolver", request).await?;
            let page = format!("{}?of={}", resolver_url(name), moved.total);
            Flash { action: "move", subject: &moved.to.name, count: moved.tokens }.redirect_to(call, &page)
        }
        Some(action @ ("replace" | "preview-replacement")) => {
            Box::pin(replacement::page(call, ctx, name, action != "replace")).await?
        }
        _ => return Ok(None),
    }))
}

/// Counts imported users. Other resolver types are skipped because counting would require a full query.
async fn count_users(call: &Call, view: &ResolverView) -> Result<Option<u64>, Failure> {
    if fields::kind(view) != ResolverType::Imported {
        return Ok(None);
    }
    let test_result =
        call.run_as_action("admin/testresolver", TestResolver { name: Some(view.name.clone()) }).await?;
    Ok(match test_result.outcome {
        Ok(ResolverTest::RowCount(rows) | ResolverTest::RowsWithWarning { rows, .. }) => Some(rows),
        Ok(ResolverTest::Users { .. }) | Err(_) => None,
    })
}

fn page_with_flash(call: &Call, ctx: &AdminContext, name: &str, content: &Html) -> Reply {
    let Some(Flash { action: "move", subject: to, count }) = Flash::read(call) else {
        return ctx.page_with_flash(call, name, content);
    };
    let total: usize = call.params.text("of").and_then(|total| total.parse().ok()).unwrap_or(count);
    let text = match total.saturating_sub(count) {
        0 => say!(ctx.language, resolver_count_total_tokens_moved, count, total, to),
        remaining => say!(ctx.language, resolver_count_total_tokens_moved_no, count, total, to, remaining),
    };
    let tone = if count < total { Tone::Warn } else { Tone::Success };
    ctx.page(name, content, Some(Notice { tone, text: &text, undo: None }))
}

fn buttons(language: Language, view: &ResolverView, has_targets: bool) -> Html {
    let page_url = resolver_url(&view.name);
    let copy = format!("/manage/stores/new?from={}", url_encode(&view.name));
    html! {
        @if fields::kind(view) != ResolverType::Imported { (button("", &copy, None, language.say(msg::common_duplicate))) }
        @if has_targets {
            (button("", &format!("{page_url}?ask=replace"), Some(Icon::SWAP), language.say(msg::common_replace)))
            (button("", &format!("{page_url}?ask=move"), None, language.say(msg::resolver_move_tokens)))
        }
        (button("stop", &format!("{page_url}?ask=remove"), None, language.say(msg::common_delete_dialog)))
    }
}

fn render_dialog(ctx: &AdminContext, name: &str, title: &str, text: Label, content: &Html) -> Html {
    let body = html! { h2 { (title) } p.soft { (ctx.say(text)) } (content) };
    ctx.form(&resolver_url(name)).wrap("card question boxed", &body)
}

/// Asks for the resolver that takes over this one's tokens, or that `replaces` it everywhere.
fn transfer_dialog(ctx: &AdminContext, name: &str, targets: &[String], replaces: bool) -> Html {
    let (title, text) = match replaces {
        true => (msg::resolver_replace_resolver, msg::resolver_tokens_realms_applications_policies),
        false => (msg::resolver_move_tokens_another_resolver, msg::resolver_users_matched_by_username),
    };
    let (label, action, verb) = match replaces {
        true => (msg::resolver_new_resolver, "preview-replacement", msg::common_preview),
        false => (msg::resolver_target_resolver, "move", msg::resolver_move_tokens_label),
    };
    let options: Vec<_> = targets.iter().map(|name| (name.as_str(), name.as_str())).collect();
    let content = html! {
        (select_field("to", ctx.say(label), &options, ""))
        (dialog_buttons(ctx.language, "main", action, ctx.say(verb), &resolver_url(name)))
    };
    render_dialog(ctx, name, ctx.say(title), text, &content)
}

fn removal_dialog(ctx: &AdminContext, view: &ResolverView, realms: &[RealmName]) -> Html {
    let (language, name) = (ctx.language, &view.name);
    if !realms.is_empty() {
        return html! {
            div.card.question.boxed {
                h2 { (say!(language, resolver_name_still_in_use, name)) }
                p { (ctx.say(msg::resolver_remove_from_these_realms)) (links(language, realms.iter().map(RealmName::as_str), realm_url)) }
                div.buttons { (cancel_button(language, &resolver_url(name))) }
            }
        };
    }
    let text = match fields::kind(view) == ResolverType::Imported {
        true => msg::resolver_imported_users_will_deleted,
        false => msg::resolver_only_connection_settings_and,
    };
    let buttons =
        dialog_buttons(language, "stop", "remove", ctx.say(msg::common_delete), &resolver_url(name));
    render_dialog(ctx, name, &say!(language, common_delete_name, name), text, &buttons)
}
