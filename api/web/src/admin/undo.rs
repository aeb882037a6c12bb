//! `/manage/undo`: recent token changes, and undoing them.

use std::time::Duration;

use tessera_api_ops::undo::{self, LIST_ACTION, RESTORE_ACTION};
use tessera_core::decide::undo::filter::UndoFilter;
use tessera_core::decide::undo::list::{ListUndoOperations, OperationList, OperationSummary};
use tessera_core::decide::undo::outcome::{SkipReason, TokenOutcome};
use tessera_core::decide::undo::purge::PurgeDeleted;
use tessera_core::decide::undo::restore::{RestoreTokens, RestoredBatch};
use tessera_core::record::UndoAction;
use tessera_node::RunError;
use tessera_node::telemetry::request_span;
use tracing::Instrument as _;

use crate::admin::context::AdminContext;
use crate::admin::flash::Flash;
use crate::components::timestamp::utc_seconds;
use crate::components::{select_field, text};
use crate::layout::Section;
use crate::prelude::*;

const LISTED_OPERATIONS_MAX: usize = 50;
const RESTORE_TIMEOUT: Duration = Duration::from_secs(120);

/// Reads the API's parameters, and the form's times.
fn read_filter(params: &mut Params) -> Result<UndoFilter, Refusal> {
    let filter = undo::filter(params.parse::<RestoreTokens>()?.filter);
    let time = |name| {
        let parse =
            |text| utc_seconds(text).ok_or_else(|| invalid_param(name, text!(token_expected_date_and_time)));
        params.non_empty(name).map(parse).transpose()
    };
    Ok(UndoFilter { since: filter.since.or(time("from")?), before: filter.before.or(time("to")?), ..filter })
}

pub(crate) async fn list(mut call: Call) -> Result<Reply, Failure> {
    let ctx = AdminContext::open(&call, Section::Tokens).await?;
    let filter = read_filter(&mut call.params)?;
    let request = ListUndoOperations { filter: filter.clone(), limit: Some(LISTED_OPERATIONS_MAX) };
    let list = call.run_as_action(LIST_ACTION, request).await?;

    Ok(ctx.page_with_flash(&call, ctx.say(msg::common_recent_changes), &render_list(&ctx, &filter, &list)))
}

/// `ANY /manage/undo/review`.
pub(crate) async fn review(mut call: Call) -> Result<Reply, Failure> {
    let ctx = AdminContext::open(&call, Section::Tokens).await?;
    let mut filter = read_filter(&mut call.params)?;
    let heading = ctx.say(msg::undo_undo_changes);
    if call.params.has("action") {
        call.extend_timeout(RESTORE_TIMEOUT);
        // Run in a separate task so that the restore continues if the request is cancelled.
        let task = tokio::spawn(restore_all(call, filter).instrument(request_span()));
        let report = task.await.map_err(|_| Failure::Run(RunError::Unavailable))??;
        return Ok(ctx.page(heading, &report.render(ctx.language, heading), None));
    }
    let request = ListUndoOperations { filter: filter.clone(), limit: Some(1) };
    let list = call.run_as_action(LIST_ACTION, request).await?;
    // Pin the selection, so that neither later changes nor a reload of the result undo more than the page shows.
    if let Some(newest) = list.operations.first().filter(|_| filter.is_specific()) {
        filter.before = Some(newest.at.seconds().saturating_add(1));
        if filter.since.is_none() {
            filter.operation = Some(newest.operation.id.to_string());
        }
    }
    let request = RestoreTokens { filter: filter.clone(), after: None, dry_run: true };
    let batch = call.run_as_action(LIST_ACTION, request).await?;
    Ok(ctx.page(heading, &preview(&ctx, &filter, &list, &batch, heading), None))
}

async fn restore_all(call: Call, filter: UndoFilter) -> Result<Report, Failure> {
    let (mut report, mut after) = (Report::default(), None);
    loop {
        let request = RestoreTokens { filter: filter.clone(), after, dry_run: false };
        let batch = call.run_as_action(RESTORE_ACTION, request).await?;
        report.add(batch.tokens);
        after = batch.next;
        if after.is_none() {
            return Ok(report);
        }
    }
}

/// `ANY /manage/undo/purge`.
pub(crate) async fn purge(call: Call) -> Result<Reply, Failure> {
    let serial = call.params.required("serial")?;
    if call.params.has("action") {
        call.run_as_action("admin/purge", PurgeDeleted(serial.into())).await?;
        return Ok(Flash::new("purge", serial).redirect_to(&call, "/manage/undo"));
    }
    let ctx = AdminContext::open(&call, Section::Tokens).await?;
    ctx.require_permission("admin/remove")?;
    Ok(ctx.page(ctx.say(msg::common_recent_changes), &purge_dialog(&ctx, serial), None))
}

/// Returns the parameters that select the same changes as `filter`.
fn parameters(filter: &UndoFilter) -> impl Iterator<Item = (&'static str, String)> {
    let all = [
        ("operation", filter.operation.clone()),
        ("administrator", filter.administrator.clone()),
        ("change", filter.change.map(|action| action.name().to_owned())),
        ("serial", filter.serial.clone()),
        ("since", filter.since.map(|at| at.to_string())),
        ("before", filter.before.map(|at| at.to_string())),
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

fn token_count(language: Language, count: u64) -> String {
    say!(language, common_token_count, count)
}

fn describe(language: Language, summary: &OperationSummary) -> Html {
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

fn render_list(ctx: &AdminContext, filter: &UndoFilter, list: &OperationList) -> Html {
    let listed: u64 = list.operations.iter().map(|summary| summary.changes).sum();
    let (shown, total) = (ctx.language.number(listed), ctx.language.number(list.changes));
    let is_range = filter.administrator.is_some() && filter.since.is_some();
    html! {
        div.work.undo {
            div { (breadcrumbs(&[("/manage/tokens", Section::Tokens.name(ctx.language))], "")) h1 { (ctx.say(msg::common_recent_changes)) } }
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
    let time =
        |at: Option<u64>| at.map(|at| UnixMillis::from_seconds(at).format("%FT%H:%M")).unwrap_or_default();
    let mut kinds = vec![("", ctx.say(msg::undo_any))];
    kinds.extend(UndoAction::ALL.map(|action| (action.name(), action_label(ctx.language, action))));
    html! {
        details open[*filter != UndoFilter::default()] {
            summary { (ctx.say(msg::undo_find_token_or_scripts)) }
            form.card.stack method="get" action="/manage/undo" {
                p.soft { (ctx.say(msg::undo_undo_many_separate_changes)) }
                div.undo-filter {
                    (input("administrator", ctx.say(msg::common_administrator), "text", filter.administrator.as_deref().unwrap_or_default()))
                    (select_field("change", ctx.say(msg::undo_change), &kinds, filter.change.map_or("", UndoAction::name)))
                    (input("from", ctx.say(msg::undo_from_utc), "datetime-local", &time(filter.since)))
                    (input("to", ctx.say(msg::undo_before_utc), "datetime-local", &time(filter.before)))
                    (input("serial", ctx.say(msg::common_serial), "text", filter.serial.as_deref().unwrap_or_default()))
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
        change: Some(summary.action),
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

const LISTED_TOKENS_MAX: usize = 100;

fn page(language: Language, heading: &str, content: &Html) -> Html {
    let parents = [
        ("/manage/tokens", Section::Tokens.name(language)),
        ("/manage/undo", language.say(msg::common_recent_changes)),
    ];
    html! { div.work.undo { div { (breadcrumbs(&parents, "")) h1 { (heading) } } (content) } }
}

/// `batch` is the result of a dry run of the first batch.
fn preview(
    ctx: &AdminContext,
    filter: &UndoFilter,
    list: &OperationList,
    batch: &RestoredBatch,
    heading: &str,
) -> Html {
    if batch.tokens.is_empty() {
        let title = ctx.say(msg::undo_nothing_undo);
        let text = ctx.say(msg::undo_these_changes_expired_already);
        return page(ctx.language, heading, &Note::new(Tone::Info, title, text).inline());
    }
    let (total, shown) = (ctx.language.number(list.changes), batch.tokens.len());
    let form = html! {
        @match list.operations.first().filter(|only| only.changes == list.changes) {
            Some(only) => { (describe(ctx.language, only)) }
            None => { p { strong { (say!(ctx.language, undo_total_changes, total)) } } }
        }
        p { (ctx.say(msg::undo_tokens_return_their_earlier)) }
        @for (name, value) in parameters(filter) { (hidden_input(name, &value)) }
        (dialog_buttons(ctx.language, "main", "restore", ctx.say(msg::undo_restore), "/manage/undo"))
    };
    let content = html! {
        (ctx.form("/manage/undo/review").wrap("card stack", &form))
        @if batch.next.is_some() { h2 { (say!(ctx.language, undo_first_shown_tokens, shown)) } }
        (token_list(ctx.language, &batch.tokens))
    };
    page(ctx.language, heading, &content)
}

#[derive(Default)]
struct Report {
    restored: u64,
    skipped: u64,
    revoked_invitations: u64,
    /// The first tokens that were skipped or are still disabled.
    first_remarks: Vec<TokenOutcome>,
}

impl Report {
    fn add(&mut self, tokens: Vec<TokenOutcome>) {
        for token in tokens {
            *(if token.is_restored { &mut self.restored } else { &mut self.skipped }) += 1;
            self.revoked_invitations += u64::from(token.skipped == Some(SkipReason::InvitationRevoked));
            if token.skipped.is_some() {
                self.first_remarks.push(token);
            }
        }
        self.first_remarks.truncate(LISTED_TOKENS_MAX);
    }

    fn render(&self, language: Language, heading: &str) -> Html {
        let [restored, skipped] = [self.restored, self.skipped].map(|count| token_count(language, count));
        let note = Note {
            tone: if self.first_remarks.is_empty() { Tone::Success } else { Tone::Warn },
            title: &say!(language, undo_restored_restored, restored),
            text: "",
            buttons: Some(button("", "/manage/tokens", None, language.say(msg::undo_view_tokens))),
        };
        let content = html! {
            (note.inline())
            @if self.revoked_invitations > 0 { (invitations_note(language, self.revoked_invitations)) }
            @if self.skipped > 0 { h2 { (say!(language, undo_skipped_skipped, skipped)) } }
            @if !self.first_remarks.is_empty() {
                (token_list(language, &self.first_remarks))
                p.soft { (language.say(msg::undo_audit_log_lists_every)) }
            }
        };
        page(language, heading, &content)
    }
}

fn invitations_note(language: Language, count: u64) -> Html {
    let count = language.number(count);
    Note {
        tone: Tone::Warn,
        title: &say!(language, undo_invitations_not_restored_count, count),
        text: language.say(msg::undo_their_links_no_longer),
        buttons: Some(button("main", "/manage/invitations/new", None, language.say(msg::undo_invite_again))),
    }
    .inline()
}

fn purge_dialog(ctx: &AdminContext, serial: &str) -> Html {
    let language = ctx.language;
    let form = html! {
        p { (language.say(msg::undo_token_with_serial_and)) }
        (hidden_input("serial", serial))
        (dialog_buttons(language, "stop", "purge", language.say(msg::undo_purge_label), "/manage/undo"))
    };
    let heading = say!(language, undo_purge_serial, serial);
    page(language, &heading, &ctx.form("/manage/undo/purge").wrap("card stack", &form))
}

fn token_list(language: Language, tokens: &[TokenOutcome]) -> Html {
    html! {
        ul.card.lines {
            @for token in tokens {
                li.toolbar {
                    span { span.code { (token.serial.as_str()) } @if !token.owner.is_empty() { " · " (token.owner) } }
                    @if let Some(reason) = token.skipped { strong { (reason_text(language, reason)) } }
                }
            }
        }
    }
}

fn reason_text(language: Language, reason: SkipReason) -> &'static str {
    let text = match reason {
        SkipReason::Changed => msg::undo_changed_or_reported_as,
        SkipReason::LaterChange => msg::undo_undo_later_change_first,
        SkipReason::NotAllowed => msg::undo_lack_permission,
        SkipReason::ProtectedAccount => msg::undo_belongs_administrator_with_more,
        SkipReason::TokenLimit => msg::undo_token_limit_reached,
        SkipReason::RealmMissing => msg::undo_realm_or_resolver_no,
        SkipReason::ResolverUnavailable => msg::undo_resolver_unavailable,
        SkipReason::DuplicatePasskey => msg::undo_passkey_registered_another_token,
        SkipReason::ForwardToken => msg::undo_enroll_forward_token_again,
        SkipReason::OwnerBlocked => msg::undo_comes_back_disabled_owner,
        SkipReason::InvitationRevoked => msg::undo_invitation_cannot_restored,
        SkipReason::AlreadyDisabled => msg::undo_already_disabled,
    };
    language.say(text)
}
