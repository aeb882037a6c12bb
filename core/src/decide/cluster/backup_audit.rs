//! Backups. The node streams the state; this module only records the request and its outcome.

pub use tessera_proto::ConfirmBackup;

use crate::decide::prelude::*;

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

impl Request for ConfirmBackup {
    type Reply = ();

    fn decide(&self, cx: &mut Context<'_>) -> Result<(), Stop> {
        cx.view.put(key::LastBackup, cx.facts.now);
        cx.audit.success = true;
        Ok(())
    }
}

/// Returns when a backup of this cluster was last verified.
#[must_use]
pub fn last_backup(state: &dyn StateRead) -> Option<UnixMillis> {
    state.stored(&key::LastBackup)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::decide::fixtures::as_root;

    #[test]
    fn only_confirmed_backups_are_recorded() {
        let mut state = as_root();
        state.run(&TakeBackup).unwrap();
        assert_eq!(last_backup(&state), None);
        state.run(&ConfirmBackup).unwrap();
        assert_eq!(last_backup(&state), Some(state.now));
    }
}
