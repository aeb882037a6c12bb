//! Examples of the records for notices and the leavers job.

use std::sync::Arc;

use tessera_core::record::{
    DirectoryProblem, LeaverMarkV1, LeaverReason, LeaversRunV1, LeaversV1, NoticeV1, PlanId, Record,
    TokenEvent,
};
use tessera_core::time::UnixMillis;

pub(super) fn notice() -> Record {
    Record::Notice(Arc::new(NoticeV1 {
        owner: super::owner(),
        realm: "corp".into(),
        event: TokenEvent::LockedElsewhere,
        serials: vec!["x".into()],
        client: "::1".into(),
        is_by_administrator: true,
        changed_at: UnixMillis(300),
    }))
}

pub(super) fn job() -> Record {
    Record::Leavers(Arc::new(LeaversV1 {
        recording_since: Some(UnixMillis(1)),
        requested_at: Some(UnixMillis(2)),
        approved: Some(PlanId { as_of: UnixMillis(3), digest: 4 }),
        last_run: Some(LeaversRunV1 {
            at: UnixMillis(5),
            assigned_tokens: 6,
            planned: 7,
            disabled: 8,
            removed: 9,
            is_halted: true,
            skipped_resolvers: vec![("x".into(), DirectoryProblem::Undefined)],
        }),
    }))
}

pub(super) const fn mark() -> Record {
    Record::LeaverMark(LeaverMarkV1::Disabled(UnixMillis(300), LeaverReason::Unused))
}
