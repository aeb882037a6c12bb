//! `migration/audit`: links the old server's exported audit log to Tessera's audit log, so that later changes to the
//! exported file can be detected.

use tessera_proto::migration::RecordAuditExport;

use super::access::require_owner;
use crate::context::{Context, Request};
use crate::decision::{Refusal, Stop, required};

const NAME_BYTES_MAX: usize = 255;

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
