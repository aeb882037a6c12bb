//! Renders the list of recent token changes.

use maud::{Html, html};
use tessera_core::decide::undo::filter::UndoFilter;
use tessera_core::decide::undo::list::{OperationList, OperationSummary};
use tessera_core::record::UndoAction;
use tessera_core::time::UnixMillis;
use tessera_core::user::Serial;
use tessera_texts::{Language, msg, say};

use crate::admin::context::AdminContext;
use crate::components::{Note, Tone, breadcrumbs, button, field, select_field, text, url_encode};
use crate::layout::Section;

pub(super) fn title(language: Language) -> &'static str {
    language.say(msg::common_recent_changes)
}

/// Returns the parameters that select the same changes as `filter`.
pub(super) fn parameters(filter: &UndoFilter) -> impl Iterator<Item = (&'static str, String)> {
    let all = [
        ("operation", filter.operation.clone()),
        ("administrator", filter.administrator.clone()),
        ("change", filter.action.map(|action| action.name().to_owned())),
        ("serial", filter.serial.as_ref().map(Serial::to_string)),
        ("since", filter.since.map(|at| at.seconds().to_string())),
        ("before", filter.before.map(|at| at.seconds().to_string())),
    ];
    all.into_iter().filter_map(|(name, value)| Some((name, value?)))
}

fn review_url(filter: &UndoFilter) -> String {
    let pairs: Vec<String> =
        parameters(filter).map(|(name, value)| format!("{name}={}", url_encode(&value))).collect();
    format!("/manage/undo/review?{}", pairs.join("&"))
}

fn action_label(language: Language, action: UndoAction) -> &'static str {
    language.say(match action {
        UndoAction::Remove => msg::common_deleted,
        UndoAction::Disable => msg::common_disabled_inline,
        UndoAction::Unassign => msg::common_unassigned,
        UndoAction::Reassign => msg::undo_reassigned,
        UndoAction::SetRealms => msg::undo_moved_other_realms,
        UndoAction::Replace => msg::undo_replaced_by_import,
    })
}

pub(super) fn token_count(language: Language, count: u64) -> String {
    say!(language, common_token_count, count)
}

pub(super) fn describe(language: Language, summary: &OperationSummary) -> Html {
    html! {
        div {
            p { strong {
                @if let [serial] = summary.serials.as_slice() { (serial.as_str()) } @else { (token_count(language, summary.changes)) }
                " " (action_label(language, summary.action))
            } }
            // In UTC, like the search form, so that a time can be copied into it.
            p.soft { (&*summary.operation.actor) " · " (summary.at.format("%F %H:%M UTC")) }
        }
    }
}

pub(super) fn render_list(ctx: &AdminContext, filter: &UndoFilter, list: &OperationList) -> Html {
    let listed: u64 = list.operations.iter().map(|summary| summary.changes).sum();
    let (shown, total) = (ctx.language.number(listed), ctx.language.number(list.changes));
    let is_range = filter.administrator.is_some() && filter.since.is_some();
    html! {
        div.work.undo {
            div { (breadcrumbs(&[("/manage/tokens", Section::Tokens.name(ctx.language))], "")) h1 { (title(ctx.language)) } }
            (retention(ctx, list))
            (search_form(ctx, filter))
            @if may_undo(ctx) && is_range && list.changes > 1 {
                div.buttons { (button("main", &review_url(filter), None,
                    &say!(ctx.language, undo_undo_all_total_changes, total))) }
            }
            @if list.operations.is_empty() {
                div.empty { h2 { (ctx.say(msg::undo_no_changes_found)) } }
            } @else {
                ul.card.lines { @for summary in &list.operations { (row(ctx, filter, summary)) } }
            }
            @if listed < list.changes {
                p.soft { (say!(ctx.language, undo_showing_newest_shown_total, shown, total)) }
            }
        }
    }
}

fn may_undo(ctx: &AdminContext) -> bool {
    let rights = ["admin/remove", "admin/disable", "admin/unassign", "admin/assign", "admin/manageToken"];
    rights.into_iter().any(|right| ctx.has_right(right))
}

fn retention(ctx: &AdminContext, list: &OperationList) -> Html {
    let period = say!(ctx.language, undo_count_days, count = list.retention_days);
    let text = if list.retention_days == 0 {
        ctx.say(msg::undo_undo_turned_off_in)
    } else if list.is_full {
        ctx.say(msg::undo_limit_on_kept_changes)
    } else {
        return html! { p.soft { (say!(ctx.language, undo_deleted_disabled_unassigned_and, period)) } };
    };
    let title = ctx.say(msg::undo_new_changes_cannot_undone);
    Note::new(Tone::Warn, title, text).inline()
}

fn search_form(ctx: &AdminContext, filter: &UndoFilter) -> Html {
    let input = |name, label, kind, value: &str| field(name, label, "", None, &text(name, kind, value));
    let time = |at: Option<UnixMillis>| at.map(|at| at.format("%FT%H:%M")).unwrap_or_default();
    let mut kinds = vec![("", ctx.say(msg::undo_any))];
    kinds.extend(UndoAction::ALL.map(|action| (action.name(), action_label(ctx.language, action))));
    html! {
        details open[*filter != UndoFilter::default()] {
            summary { (ctx.say(msg::undo_find_token_or_scripts)) }
            form.card.stack method="get" action="/manage/undo" {
                p.soft { (ctx.say(msg::undo_undo_many_separate_changes)) }
                div.undo-filter {
                    (input("administrator", ctx.say(msg::common_administrator), "text", filter.administrator.as_deref().unwrap_or_default()))
                    (select_field("change", ctx.say(msg::undo_change), &kinds, filter.action.map_or("", UndoAction::name)))
                    (input("from", ctx.say(msg::undo_from_utc), "datetime-local", &time(filter.since)))
                    (input("to", ctx.say(msg::undo_before_utc), "datetime-local", &time(filter.before)))
                    (input("serial", ctx.say(msg::common_serial), "text", filter.serial.as_ref().map_or("", Serial::as_str)))
                }
                div.buttons { button.button { (ctx.say(msg::undo_find_changes)) } }
            }
        }
    }
}

fn row(ctx: &AdminContext, filter: &UndoFilter, summary: &OperationSummary) -> Html {
    let filter = UndoFilter {
        operation: Some(summary.operation.id.to_string()),
        administrator: Some(summary.operation.actor.to_string()),
        action: Some(summary.action),
        ..filter.clone()
    };
    html! {
        li.toolbar {
            (describe(ctx.language, summary))
            div.buttons {
                @if let (true, UndoAction::Remove, [serial]) = (ctx.has_right("admin/remove"), summary.action, summary.serials.as_slice()) {
                    (button("stop", &format!("/manage/undo/purge?serial={}", url_encode(serial.as_str())), None, ctx.say(msg::undo_purge)))
                }
                @if may_undo(ctx) { (button("", &review_url(&filter), None, ctx.say(msg::common_undo))) }
            }
        }
    }
}
