//! The parameters of undoable changes and of restores.

use tessera_api_http::call::Call;
use tessera_api_http::endpoint_doc::{Param, Text, optional};
use tessera_api_http::params::filled;
use tessera_api_http::params::invalid_param;
use tessera_api_http::request_id::is_safe_to_log;
use tessera_core::decide::undo::filter::UndoFilter;
use tessera_core::decision::Refusal;

pub const LIST_ACTION: &str = "undo/list";
pub const RESTORE_ACTION: &str = "undo/restore";

pub const OPERATION: &[Param] = &[optional(
    "undo_id",
    Text,
    "Tessera extension: calls with the same ID form one undoable operation (default: the request ID)",
)];

/// Adds the call's changes to the operation that the client names.
pub fn join_operation(call: &mut Call) -> Result<(), Refusal> {
    let id = call.params.non_empty("undo_id");
    if !id.is_none_or(is_safe_to_log) {
        return Err(invalid_param("undo_id", "expected 1 to 64 letters, digits or '-_.:'"));
    }
    call.caller.operation = id.map(str::to_owned);
    Ok(())
}

/// Drops the conditions that were left empty.
#[must_use]
pub fn filter(sent: UndoFilter) -> UndoFilter {
    UndoFilter {
        operation: filled(sent.operation),
        administrator: filled(sent.administrator).map(|name| name.trim().to_owned()),
        serial: filled(sent.serial),
        ..sent
    }
}
