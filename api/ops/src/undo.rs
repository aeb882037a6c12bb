//! The parameters of undoable changes and of restores.

use tessera_api_http::call::Call;
use tessera_api_http::endpoint_doc::{Number, OneOf, Param, Text, optional};
use tessera_api_http::params::{Params, invalid_param};
use tessera_api_http::request_id::is_safe_to_log;
use tessera_core::decide::undo::filter::UndoFilter;
use tessera_core::decision::Refusal;
use tessera_core::record::UndoAction;
use tessera_core::time::UnixMillis;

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

pub const FILTER: &[Param] = &[
    optional("operation", Text, "ID of an operation"),
    optional(
        "administrator",
        Text,
        "login of the administrator, or name of the API key, who made the changes",
    ),
    optional(
        "change",
        OneOf(&["remove", "disable", "unassign", "reassign", "set-realms", "replace"]),
        "kind of change",
    ),
    optional("serial", Text, "serial number of one token"),
    optional("since", Number, "start of the time range, in Unix seconds"),
    optional("before", Number, "exclusive end of the time range, in Unix seconds"),
];

pub fn read_filter(params: &Params) -> Result<UndoFilter, Refusal> {
    let action = |name| {
        UndoAction::named(name).ok_or_else(|| {
            invalid_param("change", "expected remove, disable, unassign, reassign, set-realms or replace")
        })
    };
    Ok(UndoFilter {
        operation: params.non_empty("operation").map(str::to_owned),
        administrator: params.non_empty("administrator").map(|name| name.trim().to_owned()),
        action: params.non_empty("change").map(action).transpose()?,
        serial: params.non_empty("serial").map(Into::into),
        since: params.number("since")?.map(UnixMillis::from_seconds),
        before: params.number("before")?.map(UnixMillis::from_seconds),
    })
}
