//! Permission to read the login statistics. The counts themselves come from the audit log.

use crate::decide::admins::own_permissions::{AdminView, GetOwnRights};
use crate::decide::prelude::*;

/// An administrator sees the logins of the realms in which they have this permission.
pub const REQUIRED_RIGHT: &str = "admin/show";

/// Returns the realms whose logins the administrator may count, or `None` for all realms.
pub fn visible_realms(rights: &AdminView) -> Result<Option<Vec<RealmName>>, Refusal> {
    if !rights.has_right_in_any_realm(REQUIRED_RIGHT) {
        return Err(Refusal::NotAllowed(text!(error_do_not_required_right, required_right = REQUIRED_RIGHT)));
    }
    let granted = rights.by_realm.iter().filter(|(_, rights)| rights.contains(REQUIRED_RIGHT));
    Ok((!rights.has_right_in_realms(REQUIRED_RIGHT, &[]))
        .then(|| granted.map(|(realm, _)| realm.clone()).collect()))
}

/// Audits a request for the statistics, and replies with the caller's [`visible_realms`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ViewLoginStats;

impl Request for ViewLoginStats {
    type Reply = Option<Vec<RealmName>>;
    const NEEDS_READ_BARRIER: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<Self::Reply, Stop> {
        let realms = visible_realms(&GetOwnRights.decide(cx)?)?;
        cx.audit.success = true;
        Ok(realms)
    }
}
