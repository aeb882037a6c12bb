//! The records that are kept for undoing token changes.

use std::sync::Arc;

use tessera_core::record::{OperationV1, Record, UndoAction, UndoEntryV1, UndoStatus};
use tessera_core::time::UnixMillis;

use super::{check_enum, token, usage};

pub(super) fn entry() -> Record {
    Record::Undo(Arc::new(UndoEntryV1 {
        serial: "x".into(),
        sequence: 3,
        operation: OperationV1 { id: "id".into(), actor: "admin".into(), resolver: Some("local".into()) },
        action: UndoAction::Unassign,
        status: UndoStatus::OwnerBlocked,
        at: UnixMillis(5),
        expires_at: UnixMillis(6),
        token: token(),
        usage: usage(),
    }))
}

#[test]
fn undo_enums_match_golden_bytes() {
    check_enum("undo_action", UndoAction::ALL.map(|action| (action.name(), action)).to_vec());
    check_enum(
        "undo_status",
        vec![
            ("restorable", UndoStatus::Restorable),
            ("owner_blocked", UndoStatus::OwnerBlocked),
            ("superseded", UndoStatus::Superseded),
        ],
    );
}
