//! Applies an action to the selected tokens or to all search results.

use std::sync::Arc;

use futures::{StreamExt as _, TryStreamExt as _, stream};
use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::page_request::local_redirect;
use tessera_api_http::reply::{Reply, see_other};
use tessera_core::decide::tokens::consequences::{Consequences, FindConsequences};
use tessera_core::decision::Refusal;
use tessera_core::state::StateRead as _;
use tessera_core::user::Serial;
use tessera_node::RunError;
use tessera_node::telemetry::request_span;
use tessera_texts::{Text, text};
use tracing::Instrument as _;

use super::view::{BulkAction, CONFIRM_COUNT_THRESHOLD, Confirmation};
use crate::admin::context::AdminContext;
use crate::admin::flash::Flash;
use crate::admin::tokens::search::Search;
use crate::admin::tokens::{actions, shown_owners};
use crate::components::refusal_of;
use crate::layout::Section;

/// Number of concurrent changes. The cluster batches them into one log entry.
const CONCURRENCY: usize = 32;
/// Maximum number of tokens per bulk action. The limit does not apply to wildcards on the command line.
const MAX_TOKENS: u64 = 10_000;
const PAGE_SIZE: u64 = 1000;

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
        let ctx = AdminContext::open(&call, Section::Tokens).await?;
        let dialog = Confirmation {
            ctx: &ctx,
            action: asked,
            consequences: &consequences(&call, &serials).await?,
            serials: &serials,
            shown_owners: &shown_owners::input(&call, &serials),
            search: all.then(|| ["q", "show"].map(|name| call.params.text(name).unwrap_or_default())),
            count_mismatch: action == "remove",
            return_url: &back,
        };
        return Ok(ctx.page(&dialog.title_and_verb().0, &dialog.render(), None));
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
