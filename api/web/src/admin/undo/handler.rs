//! Handles the pages that list, preview and undo token changes.

use std::time::Duration;

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::params::{Params, invalid_param};
use tessera_api_http::reply::Reply;
use tessera_api_ops::undo::{self, LIST_ACTION, RESTORE_ACTION};
use tessera_core::decide::undo::filter::UndoFilter;
use tessera_core::decide::undo::list::ListOperations;
use tessera_core::decide::undo::purge::PurgeDeleted;
use tessera_core::decide::undo::restore::RestoreTokens;
use tessera_core::decision::Refusal;
use tessera_core::time::UnixMillis;
use tessera_node::RunError;
use tessera_node::telemetry::request_span;
use tessera_texts::{msg, text};
use tracing::Instrument as _;

use super::list::{render_list, title};
use super::review::{Report, preview, purge_dialog};
use crate::admin::context::AdminContext;
use crate::admin::flash::Flash;
use crate::components::timestamp::utc_seconds;
use crate::layout::Section;

const LISTED_OPERATIONS_MAX: usize = 50;
const RESTORE_TIMEOUT: Duration = Duration::from_secs(120);

/// Reads the API's parameters, and the form's times.
fn read_filter(params: &mut Params) -> Result<UndoFilter, Refusal> {
    let filter = undo::filter(params.parse::<tessera_proto::RestoreTokens>()?.filter);
    let time = |name| {
        let parse =
            |text| utc_seconds(text).ok_or_else(|| invalid_param(name, text!(token_expected_date_and_time)));
        Ok::<_, Refusal>(params.non_empty(name).map(parse).transpose()?.map(UnixMillis::from_seconds))
    };
    Ok(UndoFilter { since: filter.since.or(time("from")?), before: filter.before.or(time("to")?), ..filter })
}

pub(crate) async fn list(mut call: Call) -> Result<Reply, Failure> {
    let ctx = AdminContext::open(&call, Section::Tokens).await?;
    let filter = read_filter(&mut call.params)?;
    let request = ListOperations { filter: filter.clone(), limit: LISTED_OPERATIONS_MAX };
    let list = call.run_as_action(LIST_ACTION, request).await?;

    Ok(ctx.page_with_flash(&call, title(ctx.language), &render_list(&ctx, &filter, &list)))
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
    let list = call.run_as_action(LIST_ACTION, ListOperations { filter: filter.clone(), limit: 1 }).await?;
    // Pin the selection, so that neither later changes nor a reload of the result undo more than the page shows.
    if let Some(newest) = list.operations.first().filter(|_| filter.is_specific()) {
        filter.before = Some(UnixMillis::from_seconds(newest.at.seconds()).plus_seconds(1));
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
    Ok(ctx.page(title(ctx.language), &purge_dialog(&ctx, serial), None))
}
