//! Applies an action to the selected tokens or to all search results, after a confirmation.

use std::sync::Arc;

use futures::{StreamExt as _, TryStreamExt as _, stream};
use tessera_api_http::page_request::local_redirect;
use tessera_core::decide::tokens::consequences::{Consequences, FindConsequences};
use tessera_core::named_enum;
use tessera_core::state::StateRead as _;
use tessera_core::user::Serial;
use tessera_node::RunError;
use tessera_node::telemetry::request_span;
use tessera_texts::Text;
use tracing::Instrument as _;

use super::search::Search;
use super::{actions, shown_owners};
use crate::admin::context::AdminContext;
use crate::admin::flash::Flash;
use crate::components::refusal_of;
use crate::components::token::{last_token_notice, undo_notice};
use crate::layout::Section;
use crate::prelude::*;

/// Number of concurrent changes. The cluster batches them into one log entry.
const CONCURRENCY: usize = 32;
/// Maximum number of tokens per bulk action. The limit does not apply to wildcards on the command line.
const MAX_TOKENS: u64 = 10_000;
const PAGE_SIZE: u64 = 1000;
/// Deleting this many tokens or more requires typing the count, to prevent accidents.
const CONFIRM_COUNT_THRESHOLD: usize = 10;
const MAX_LISTED: usize = 15;

pub(crate) async fn handle(call: Call, action: &str) -> Result<Reply, Failure> {
    let back = call.params.text("back").and_then(local_redirect).unwrap_or("/manage/tokens").to_owned();
    let all = call.params.is_set("all");
    let mut serials = if all { matching_serials(&call).await? } else { call.params.list("serial") };
    if serials.is_empty() {
        return Ok(see_other(&back));
    }
    shown_owners::check(&call, &serials)?;
    let submitted = call.params.text("number").unwrap_or_default().trim().replace(['.', ','], "");
    let is_confirmed = serials.len() < CONFIRM_COUNT_THRESHOLD || submitted == serials.len().to_string();
    let unconfirmed =
        action.strip_prefix("ask-").or_else(|| (action == "remove" && !is_confirmed).then_some(action));
    if let Some(asked) = unconfirmed.and_then(BulkAction::named) {
        return confirmation(&call, asked, &serials, &back, action == "remove").await;
    }
    if action == "enable" {
        let kept_disabled = consequences(&call, &serials).await?.kept_disabled;
        serials.retain(|serial| !kept_disabled.contains(&Serial::from(serial.as_str())));
    }
    // The confirmation must not count a token that has been deleted since the list was shown.
    serials.retain(|serial| call.shared.node.store().view().stored_token(&serial.as_str().into()).is_some());
    let count = serials.len();
    let (call, action) = (Arc::new(call), Arc::<str>::from(action));
    let redirect = Flash { action: &action, subject: "", count }.redirect_with_undo(&call, &back);
    // Run in a separate task so that the action continues if the request is cancelled.
    let task = async move {
        let apply_one = |serial: String| {
            let (call, action) = (Arc::clone(&call), Arc::clone(&action));
            async move { actions::apply(&call, &action, &serial).await.err().map(refusal_of).transpose() }
        };
        stream::iter(serials).map(apply_one).buffer_unordered(CONCURRENCY).try_collect::<Vec<_>>().await
    };
    let results = tokio::spawn(task.instrument(request_span()))
        .await
        .map_err(|_| Failure::Run(RunError::Unavailable))??;
    let mut refusals: Vec<Refusal> = results.into_iter().flatten().collect();
    let changed = count - refusals.len();
    match refusals.pop() {
        None => Ok(redirect),
        Some(refusal) if changed == 0 => Err(refusal.into()),
        Some(refusal) => {
            let cause = Text::from(&refusal);
            Err(Refusal::Conflict(text!(token_only_some_changed, changed, count, cause)).into())
        }
    }
}

async fn consequences(call: &Call, serials: &[String]) -> Result<Consequences, Failure> {
    let request = FindConsequences(serials.iter().map(|serial| serial.as_str().into()).collect());
    call.run_as_action("admin/show", request).await
}

async fn matching_serials(call: &Call) -> Result<Vec<String>, Failure> {
    let ctx = AdminContext::open(call, Section::Tokens).await?;
    let mut serials = Vec::new();
    for page in 1.. {
        let found = Search::run(call, &ctx, (page, PAGE_SIZE)).await?.page;
        if found.tokens > MAX_TOKENS {
            let problem = text!(token_more_than_max_tokens, max_tokens = MAX_TOKENS);
            return Err(Refusal::Invalid(problem).into());
        }
        serials.extend(found.rows.iter().map(|row| row.serial.to_string()));
        if page >= found.pages {
            break;
        }
    }
    Ok(serials)
}

named_enum! {
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    enum BulkAction {
        Enable = "enable",
        Disable = "disable",
        Unassign = "unassign",
        Remove = "remove",
    }
}

fn effects(ctx: &AdminContext, action: BulkAction, consequences: &Consequences) -> Html {
    let Consequences { dependent_users, open_invitations, kept_disabled } = consequences;
    let names: Vec<&str> = dependent_users.values().filter_map(Option::as_deref).take(MAX_LISTED).collect();
    html! {
        @if action == BulkAction::Enable {
            p { (ctx.say(msg::token_these_tokens_will_work)) }
            @if !kept_disabled.is_empty() {
                p { strong { (say!(ctx.language, token_lost_or_unfinished_tokens, count = kept_disabled.len())) } }
            }
        } @else {
            p {
                (ctx.say(msg::token_their_owners_can_no))
                @if action != BulkAction::Disable { (last_token_notice(ctx.language)) " " }
                (undo_notice(ctx.language, ctx.undo_days))
            }
            @if !dependent_users.is_empty() {
                p {
                    strong { (say!(ctx.language, token_users_left_without_enabled, count = dependent_users.len())) }
                    @if !names.is_empty() { " (" (names.join(", ")) @if names.len() < dependent_users.len() { ", …" } ")" }
                }
            }
            @if *open_invitations > 0 {
                p {
                    strong { (say!(ctx.language, token_open_invitations_will_revoked, open_invitations)) }
                    (ctx.say(msg::token_undo_does_not_restore))
                }
            }
        }
    }
}

async fn confirmation(
    call: &Call,
    action: BulkAction,
    serials: &[String],
    back: &str,
    count_mismatch: bool,
) -> Result<Reply, Failure> {
    let ctx = AdminContext::open(call, Section::Tokens).await?;
    let (language, count, consequences) = (ctx.language, serials.len(), consequences(call, serials).await?);
    let (title, verb) = match action {
        BulkAction::Enable => (say!(language, token_enable_count_tokens, count), msg::common_enable),
        BulkAction::Disable => (say!(language, token_disable_count_tokens, count), msg::common_disable),
        BulkAction::Unassign => (say!(language, token_unassign_count_tokens, count), msg::token_unassign),
        BulkAction::Remove => (say!(language, token_delete_count_tokens, count), msg::common_delete),
    };
    let problem = ctx.say(msg::token_number_does_not_match);
    let input =
        html! { input.input name="number" id="number" inputmode="numeric" autocomplete="off" autofocus; };
    let content = html! {
        (effects(&ctx, action, &consequences))
        p.soft.code {
            (serials.iter().take(MAX_LISTED).map(String::as_str).collect::<Vec<_>>().join(", "))
            @if count > MAX_LISTED { " …" }
        }
        (hidden_input("back", back)) (shown_owners::input(call, serials))
        @if call.params.is_set("all") {
            (hidden_input("all", "true"))
            @for name in ["q", "show"] { (hidden_input(name, call.params.text(name).unwrap_or_default())) }
        } @else {
            @for serial in serials { (hidden_input("serial[]", serial)) }
        }
        @if action == BulkAction::Remove && count >= CONFIRM_COUNT_THRESHOLD {
            (field("number", &say!(ctx.language, token_type_count_confirm, count), "",
                count_mismatch.then_some(problem), &input))
        }
        (dialog_buttons(ctx.language, "stop", action.name(), ctx.say(verb), back))
    };
    let form = ctx.form("/manage/tokens").wrap("card form-card enroll", &content);
    Ok(ctx.page(&title, &html! { div.work.person { h1 { (title) } (form) } }, None))
}
