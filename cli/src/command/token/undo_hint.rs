//! Groups a command's requests into one operation, and tells the user how to undo it.

use tessera_client::ListUndoOperations;
use tessera_client::{Client, ClientError, UndoFilter};

use super::batch_runner::format_count;
use crate::command::side_request;
use crate::command::timestamp::format_to_the_minute;
use crate::output;

pub(super) fn new_operation_id() -> Result<String, ClientError> {
    Ok(format!("{:016x}", getrandom::u64().map_err(|_| ClientError::NoRandomness)?))
}

/// Asks the server what it has kept, so that nothing is promised if undo is turned off or the server is LinOTP.
pub(super) async fn print(client: &Client, id: &str) {
    let filter = UndoFilter { operation: Some(id.to_owned()), ..UndoFilter::default() };
    let Some(list) = side_request::or_warn(
        "check whether this can be undone",
        client.run(&ListUndoOperations { filter, limit: Some(1) }).await,
    ) else {
        return;
    };
    if list.full && list.retention_days > 0 {
        let kept = format_count(usize::try_from(list.changes).unwrap_or(usize::MAX));
        output::note(&format!("undo.max_changes has been reached: {kept} can be restored"));
    }
    if let Some(operation) = list.operations.first() {
        let until = format_to_the_minute(&operation.expires);
        output::note(&format!("to undo this before {until} UTC, run: tessera undo restore {id}"));
    }
}
