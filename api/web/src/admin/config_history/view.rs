//! Renders the list of changes, a difference, and the preview of a rollback.

use maud::{Html, html};
use tessera_api_ops::audit::labels::action_label;
use tessera_core::decide::config::{
    ChangeSummary, ConfigDiff, ConfigItemDiff, ConfigReport, HistoryPage, Operation, RollbackTarget,
};
use tessera_core::decide::impact::Impact;
use tessera_texts::{Language, msg, say};

use crate::admin::context::AdminContext;
use crate::admin::settings::view::Tab;
use crate::components::{
    Note, Tone, breadcrumbs, button, cancel_button, field, hidden_input, impact, text, url_encode,
};

const DIFF_URL: &str = "/manage/history/diff";
const ROLLBACK_URL: &str = "/manage/history/rollback";

pub(super) fn diff_title(language: Language, diff: &ConfigDiff) -> String {
    let ConfigDiff { from, to, .. } = diff;
    match diff.change {
        Some(_) => format!("Version {to}"),
        None => say!(language, history_changes_from_version_from, from, to),
    }
}

pub(super) fn rollback_title(language: Language, target: RollbackTarget) -> String {
    match target {
        RollbackTarget::Version(version) => say!(language, history_roll_back_version_version, version),
        RollbackTarget::Undo(version) => say!(language, history_undo_change_in_version, version),
    }
}

pub(super) fn list(ctx: &AdminContext, page: &HistoryPage, filter: &str) -> Html {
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

fn row(ctx: &AdminContext, change: &ChangeSummary) -> Html {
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

fn origin(ctx: &AdminContext, change: &ChangeSummary) -> Html {
    html! {
        p.soft {
            (ctx.local_time(change.at).render_with_day(ctx.language))
            " · " (action_label(ctx.language, &change.action).unwrap_or(&change.action))
            @for part in change.administrator.iter().chain(&change.client).filter(|part| !part.is_empty()) { " · " (part) }
        }
    }
}

pub(super) fn diff(ctx: &AdminContext, diff: &ConfigDiff) -> Html {
    let version = diff.to.to_string();
    let form = ctx.form(ROLLBACK_URL);
    let content = html! {
        @if let Some(change) = &diff.change {
            (origin(ctx, change))
            div.buttons {
                @if ctx.may_write() {
                    (form.button("", "undo", &version, ctx.say(msg::history_undo_change)))
                }
                @if diff.to < diff.current {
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

pub(super) fn rollback(
    ctx: &AdminContext,
    target: RollbackTarget,
    preview: &Result<(Option<Impact>, ConfigReport), String>,
) -> Html {
    let content = match preview {
        Ok((found, report)) => html! {
            @for warning in &report.warnings {
                (Note { tone: Tone::Warn, title: ctx.say(msg::common_warning), text: warning, buttons: None }.inline())
            }
            (items(ctx, &report.items))
            @if let Some(found) = found { (impact::render(ctx.language, found)) }
            @if !report.items.is_empty() { (confirmation(ctx, target, report)) }
        },
        Err(problem) => {
            let title = ctx.say(msg::history_nothing_changed);
            html! { div role="alert" { (Note { tone: Tone::Error, title, text: problem, buttons: None }.banner()) } }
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
