//! The permissions that a migration requires.

use crate::context::Context;
use crate::decide::rights::{
    GrantedRealms, granted_realms, permission_denied, require_all_rights, require_system_right,
};
use crate::decision::Stop;
use crate::policy::catalogue::access::SystemRight;
use crate::policy::catalogue::admin::IMPORT;

/// Requires the permissions of the owner role, because a migration can set the credentials of any user or
/// administrator.
pub(super) fn require_owner(cx: &mut Context<'_>) -> Result<(), Stop> {
    require_system_right(cx, SystemRight::Read)?;
    require_system_right(cx, SystemRight::Write)?;
    if granted_realms(cx, &[IMPORT.name])? != GrantedRealms::Everywhere {
        return Err(permission_denied(IMPORT.name, "all realms (*)"));
    }
    // Comparisons write nothing, but would let a limited administrator test guesses of an Owner's PIN.
    require_all_rights(cx, "migrate from another server")?;
    Ok(())
}
