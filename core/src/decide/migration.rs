//! The server side of `tessera migrate`: adopts the tokens, administrators and policies of another server.
//!
//! Each adopted item leaves a record with fingerprints of what was written. A later run uses that record to distinguish
//! changes on the old server, which are applied, from changes or deletions in Tessera, which are kept.
//!
//! Tokens are committed in batches. Policies are committed together, because a partial set could drop a restriction.

pub mod admins;
pub mod compare;
mod draft;
pub mod fields;
pub mod outcome;
pub mod policies;
pub mod progress;
pub mod source;
pub mod tokens;
pub mod users;

use tessera_proto::migration::RecordAuditExport;

use crate::decide::prelude::*;
use crate::decide::rights::{
    GrantedRealms, granted_realms, permission_denied, require_all_rights, require_system_right,
};
use crate::policy::catalogue::admin::IMPORT;

/// Requires the permissions of the owner role, because a migration can set the credentials of any user or
/// administrator.
fn require_owner(cx: &mut Context<'_>) -> Result<(), Stop> {
    require_system_right(cx, SystemRight::Read)?;
    require_system_right(cx, SystemRight::Write)?;
    if granted_realms(cx, &[IMPORT.name])? != GrantedRealms::Everywhere {
        return Err(permission_denied(IMPORT.name, "all realms (*)"));
    }
    // Comparisons write nothing, but would let a limited administrator test guesses of an Owner's PIN.
    require_all_rights(cx, "migrate from another server")?;
    Ok(())
}

const NAME_BYTES_MAX: usize = 255;

/// Links the old server's exported audit log to Tessera's, so that later changes to the exported file can be detected.
impl Request for RecordAuditExport {
    type Reply = ();

    fn decide(&self, cx: &mut Context<'_>) -> Result<(), Stop> {
        require_owner(cx)?;
        let (name, sha256) = (required(Some(&self.name), "name")?, required(Some(&self.sha256), "sha256")?);
        if name.len() > NAME_BYTES_MAX {
            return Err(Refusal::invalid("name", format!("longer than {NAME_BYTES_MAX} bytes")).into());
        }
        if sha256.len() != 64 || !sha256.bytes().all(|byte| byte.is_ascii_hexdigit()) {
            return Err(Refusal::invalid("sha256", "expected 64 hexadecimal digits").into());
        }
        cx.note(&format!("SHA-256 {sha256}, file {name}"));
        cx.audit.success = true;
        Ok(())
    }
}
