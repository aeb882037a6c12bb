//! `/manage/history`: the list of configuration changes, differences between versions, and rollbacks.

use tessera_api_ops::audit::labels::action_label;
use tessera_api_ops::config_params::{audit_action, rollback_target};
use tessera_api_ops::impact::of_rollback;
use tessera_core::decide::config::{
    ChangeOptions, ConfigChange, ConfigDiff, ConfigHistory, ConfigItemDiff, ConfigReport, DiffConfig,
    GetConfigHistory, Operation, RollbackConfig, RollbackTarget,
};
use tessera_core::decide::impact::Impact;
use tessera_core::time::UnixMillis;

use crate::admin::context::AdminContext;
use crate::admin::flash::Flash;
use crate::admin::settings::view::Tab;
use crate::components::{extract_refusal, impact, text};
use crate::layout::Section;
use crate::prelude::*;

const PAGE_SIZE: usize = 30;
const DIFF_URL: &str = "/manage/history/diff";
const ROLLBACK_URL: &str = "/manage/history/rollback";

pub(crate) async fn list(call: Call) -> Result<Reply, Failure> {
    let ctx = AdminContext::open(&call, Section::Settings).await?;
    let request = GetConfigHistory {
        item: call.params.get_owned("item"),
        before: call.params.number("before")?,
        limit: Some(PAGE_SIZE),
    };
    let page = call.run_as_action("system/config/history", request).await?;
    let content = render_list(&ctx, &page, call.params.text("item").unwrap_or_default());
    Ok(ctx.page_with_flash(&call, Tab::History.name(ctx.language), &content))
}

pub(crate) async fn diff(call: Call) -> Result<Reply, Failure> {
    let ctx = AdminContext::open(&call, Section::Settings).await?;
    let request = DiffConfig { from: call.params.number("from")?, to: call.params.number("to")? };
    let diff = call.run_as_action("system/config/diff", request).await?;
    Ok(ctx.page(&diff_title(ctx.language, &diff), &render_diff(&ctx, &diff), None))
}

/// Shows a preview, whose form then confirms the rollback with the version that the preview was based on.
pub(crate) async fn rollback(mut call: Call) -> Result<Reply, Failure> {
    let ctx = AdminContext::open(&call, Section::Settings).await?;
    let sent: tessera_proto::RollbackConfig = call.params.parse()?;
    let (target, options) = (rollback_target(&sent)?, sent.options);
    let options = ChangeOptions { dry_run: options.expected_version.is_none(), ..options };
    let action = audit_action("config/rollback", options);
    let request = RollbackConfig { target, options };
    let preview = match call.run_as_action(action, request).await {
        Ok(report) if options.dry_run => Ok((of_rollback(&call, request, &report).await?, report)),
        Ok(_) => {
            let subject = ctx.say(msg::common_configuration);
            return Ok(Flash::new("roll-back", subject).redirect_to(&call, Tab::History.url()));
        }
        Err(failure) => Err(problem_text(call.page_request.language, &extract_refusal(failure)?)),
    };
    Ok(ctx.page(&rollback_title(ctx.language, target), &render_rollback(&ctx, target, &preview), None))
}

fn diff_title(language: Language, diff: &ConfigDiff) -> String {
    let ConfigDiff { from, to, .. } = diff;
    match diff.change {
        Some(_) => format!("Version {to}"),
        None => say!(language, history_changes_from_version_from, from, to),
    }
}

fn rollback_title(language: Language, target: RollbackTarget) -> String {
    match target {
        RollbackTarget::Version(version) => say!(language, history_roll_back_version_version, version),
        RollbackTarget::Undo(version) => say!(language, history_undo_change_in_version, version),
    }
}

fn render_list(ctx: &AdminContext, page: &ConfigHistory, filter: &str) -> Html {
    let label = ctx.say(msg::history_policy_realm_or_other);
    html! {
        div.work.person.settings {
            div.head { h1 { (ctx.say(msg::history_configuration_history)) } }
            (Tab::History.links(ctx.language))
            form.buttons.history-filter method="get" action=(Tab::History.url()) {
                (field("item", label, "", None, &text("item", "search", filter)))
                button.button { (ctx.say(msg::history_filter)) }
            }
            @if page.changes.is_empty() {
                p.soft { (ctx.say(msg::history_no_changes_found)) }
            } @else {
                ul.card.findings { @for change in &page.changes { (row(ctx, change)) } }
            }
            @if let Some(last) = page.changes.last().filter(|_| page.has_more) {
                @let url = format!("{}?item={}&before={}", Tab::History.url(), url_encode(filter), last.version);
                div.buttons { (button("", &url, None, ctx.say(msg::history_older_changes))) }
            }
        }
    }
}

fn row(ctx: &AdminContext, change: &ConfigChange) -> Html {
    let more = change.item_count.saturating_sub(change.first_items.len() as u64);
    html! {
        li {
            p {
                a href={ (DIFF_URL) "?to=" (change.version) } { (ctx.say(msg::history_version)) (change.version) }
                ": " (change.first_items.join(", "))
                @if more > 0 { (say!(ctx.language, history_and_more_more, more)) }
            }
            (origin(ctx, change))
        }
    }
}

fn origin(ctx: &AdminContext, change: &ConfigChange) -> Html {
    html! {
        p.soft {
            (ctx.local_time(UnixMillis(change.unix_millis)).render_with_day(ctx.language))
            " · " (action_label(ctx.language, &change.action).unwrap_or(&change.action))
            @for part in change.administrator.iter().chain(&change.client).filter(|part| !part.is_empty()) { " · " (part) }
        }
    }
}

fn render_diff(ctx: &AdminContext, diff: &ConfigDiff) -> Html {
    let version = diff.to.to_string();
    let form = ctx.form(ROLLBACK_URL);
    let content = html! {
        @if let Some(change) = &diff.change {
            (origin(ctx, change))
            div.buttons {
                @if ctx.may_write() {
                    (form.button("", "undo", &version, ctx.say(msg::history_undo_change)))
                }
                @if diff.has_later_changes {
                    @if ctx.may_write() {
                        (form.button("", "version", &version,
                            ctx.say(msg::history_roll_back_version)))
                    }
                    (button("", &format!("{DIFF_URL}?from={version}"), None,
                        ctx.say(msg::history_show_later_changes)))
                }
            }
        }
        (items(ctx, &diff.items))
    };
    subpage(ctx, &diff_title(ctx.language, diff), &content)
}

fn render_rollback(
    ctx: &AdminContext,
    target: RollbackTarget,
    preview: &Result<(Option<Impact>, ConfigReport), String>,
) -> Html {
    let content = match preview {
        Ok((found, report)) => html! {
            @for warning in &report.warnings {
                (Note::new(Tone::Warn, ctx.say(msg::common_warning), warning).inline())
            }
            (items(ctx, &report.items))
            @if let Some(found) = found { (impact::render(ctx.language, found)) }
            @if !report.items.is_empty() { (confirmation(ctx, target, report)) }
        },
        Err(problem) => {
            let title = ctx.say(msg::history_nothing_changed);
            html! { div role="alert" { (Note::new(Tone::Error, title, problem).banner()) } }
        }
    };
    subpage(ctx, &rollback_title(ctx.language, target), &content)
}

fn confirmation(ctx: &AdminContext, target: RollbackTarget, report: &ConfigReport) -> Html {
    let (name, number) = match target {
        RollbackTarget::Version(version) => ("version", version),
        RollbackTarget::Undo(version) => ("undo", version),
    };
    let content = html! {
        (hidden_input("expected_version", &report.version.to_string()))
        p { (ctx.say(msg::history_these_changes_take_effect)) }
        div.buttons {
            button.button.main name=(name) value=(number) { (ctx.say(msg::history_apply_changes)) }
            (cancel_button(ctx.language, Tab::History.url()))
        }
    };
    ctx.form(ROLLBACK_URL).wrap("question", &content)
}

fn subpage(ctx: &AdminContext, title: &str, content: &Html) -> Html {
    let parents = [Tab::Settings, Tab::History].map(|tab| (tab.url(), tab.name(ctx.language)));
    html! { div.work.person.settings { (breadcrumbs(&parents, "")) div.head { h1 { (title) } } (content) } }
}

fn items(ctx: &AdminContext, items: &[ConfigItemDiff]) -> Html {
    let operation = |item: &ConfigItemDiff| match Operation::named(&item.operation) {
        Some(Operation::Added) => ctx.say(msg::history_added),
        Some(Operation::Changed) | None => ctx.say(msg::common_changed),
        Some(Operation::Removed) => ctx.say(msg::history_removed),
    };
    html! {
        @if items.is_empty() { p { (ctx.say(msg::history_there_no_differences)) } }
        @for item in items {
            section.card.item-diff {
                h2 { (item.item) " " span.soft { (operation(item)) } }
                dl {
                    @for field in &item.fields {
                        dt { (field.name) }
                        dd {
                            @if let Some(before) = &field.before { del.code { "− " (before) } }
                            @if let Some(after) = &field.after { ins.code { "+ " (after) } }
                        }
                    }
                }
            }
        }
    }
}
