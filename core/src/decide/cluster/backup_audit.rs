//! Backups. The node streams the state; this module only records that a backup was verified.

pub use tessera_proto::ConfirmBackup;

use crate::decide::prelude::*;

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
        assert_eq!(last_backup(&state), None);
        state.run(&ConfirmBackup).unwrap();
        assert_eq!(last_backup(&state), Some(state.now));
    }
}
