//! `/admin/undo` and `/admin/purge`.

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_ops::undo::{LIST_ACTION, RESTORE_ACTION, filter};
use tessera_core::audit::search::timestamp;
use tessera_core::decide::undo::outcome::SkipReason;
use tessera_proto as proto;

pub(crate) async fn list(
    call: Call,
    request: proto::ListUndoOperations,
) -> Result<proto::UndoOperations, Failure> {
    let request = proto::ListUndoOperations { filter: filter(request.filter), ..request };
    let list = call.run_as_action(LIST_ACTION, request).await?;
    let operations = list.operations.iter().map(|summary| proto::UndoOperation {
        id: summary.operation.id.to_string(),
        administrator: summary.operation.actor.to_string(),
        change: summary.action.name().to_owned(),
        tokens: summary.changes,
        serials: summary.serials.iter().map(ToString::to_string).collect(),
        time: timestamp(summary.at),
        expires: timestamp(summary.expires_at),
    });
    Ok(proto::UndoOperations {
        operations: operations.collect(),
        changes: list.changes,
        retention_days: list.retention_days,
        full: list.is_full,
    })
}

pub(crate) async fn restore(call: Call, request: proto::RestoreTokens) -> Result<proto::UndoBatch, Failure> {
    let request = proto::RestoreTokens { filter: filter(request.filter), ..request };
    let batch = call.run_as_action(RESTORE_ACTION, request).await?;
    let mut value = proto::UndoBatch { next: batch.next, ..proto::UndoBatch::default() };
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
    Ok(value)
}
