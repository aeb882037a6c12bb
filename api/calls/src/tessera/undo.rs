//! `/admin/undo` and `/admin/purge`.

use tessera_api_http::call::Call;
use tessera_api_http::endpoint_doc::{Doc, Flag, Number, ONE_SERIAL, Text, optional, value};
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{self, Reply};
use tessera_api_ops::undo::{FILTER, LIST_ACTION, RESTORE_ACTION, read_filter};
use tessera_core::audit::search::timestamp;
use tessera_core::decide::undo::list::ListOperations;
use tessera_core::decide::undo::outcome::SkipReason;
use tessera_core::decide::undo::purge::Purge;
use tessera_core::decide::undo::restore::RestoreTokens;
use tessera_core::user::Serial;
use tessera_proto as proto;

pub(crate) const LIST: Doc = Doc::new(
    "Lists the token changes that are kept for undo, newest first.",
    &[value::<proto::UndoOperations>()],
)
.with_params(&[FILTER, &[optional("limit", Number, "number of operations (default: 50, at most 1,000)")]])
.listing();

pub(crate) async fn list(call: Call) -> Result<Reply, Failure> {
    let limit = call.params.number("limit")?.unwrap_or(50);
    let list =
        call.run_as_action(LIST_ACTION, ListOperations { filter: read_filter(&call.params)?, limit }).await?;
    let operations = list.operations.iter().map(|summary| proto::UndoOperation {
        id: summary.operation.id.to_string(),
        administrator: summary.operation.actor.to_string(),
        change: summary.action.name().to_owned(),
        tokens: summary.changes,
        serials: summary.serials.iter().map(ToString::to_string).collect(),
        time: timestamp(summary.at),
        expires: timestamp(summary.expires_at),
    });
    Ok(reply::value(proto::UndoOperations {
        operations: operations.collect(),
        changes: list.changes,
        retention_days: list.retention_days,
        full: list.is_full,
    }))
}

pub(crate) const RESTORE: Doc = Doc::new(
    "Undoes the changes to up to 100 tokens.",
    &[value::<proto::UndoBatch>()],
)
.notes(
    "Requires `operation`, `serial`, or `administrator` and `since`. Repeat the call until `next` is null.",
)
.with_params(&[
    FILTER,
    &[
        optional("after", Text, "`next` from the previous reply"),
        optional("dry_run", Flag, "report the result without changing anything"),
    ],
])
.listing();

pub(crate) async fn restore(call: Call) -> Result<Reply, Failure> {
    let request = RestoreTokens {
        filter: read_filter(&call.params)?,
        after: call.params.non_empty("after").map(Serial::from),
        dry_run: call.params.flag("dry_run")?.unwrap_or(false),
    };
    let batch = call.run_as_action(RESTORE_ACTION, request).await?;
    let mut value = proto::UndoBatch {
        next: batch.next.as_ref().map(ToString::to_string),
        ..proto::UndoBatch::default()
    };
    for token in &batch.tokens {
        let serial = token.serial.as_str();
        if token.is_restored {
            value
                .restored
                .push(proto::RestoredToken { serial: serial.to_owned(), owner: token.owner.to_string() });
        }
        if let Some(reason) = token.skipped {
            let is_warning = token.is_restored || reason == SkipReason::InvitationRevoked;
            let list = if is_warning { &mut value.warnings } else { &mut value.skipped };
            list.push(proto::SkippedToken {
                serial: serial.to_owned(),
                code: reason.name().to_owned(),
                reason: reason.to_string(),
            });
        }
    }
    Ok(reply::value(value))
}

pub(crate) const PURGE: Doc =
    Doc::new("Removes a token and its kept copies, so that it cannot be restored.", &[value::<bool>()])
        .with_params(&[ONE_SERIAL]);

pub(crate) async fn purge(call: Call) -> Result<Reply, Failure> {
    call.run(Purge { serial: call.params.get_owned("serial") }).await?;
    Ok(reply::value(true))
}
