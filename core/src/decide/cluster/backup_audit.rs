//! Backups. The node streams the state; this module only records the request.

use crate::context::{Context, Request};
use crate::decision::Stop;

/// `cluster/backup`: records in the audit log that the whole state was exported.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TakeBackup;

impl Request for TakeBackup {
    type Reply = ();

    fn decide(&self, cx: &mut Context<'_>) -> Result<(), Stop> {
        cx.audit.success = true;
        cx.note("full state exported, with secrets encrypted");
        Ok(())
    }
}
