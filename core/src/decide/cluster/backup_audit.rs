//! Backups. The node streams the state; this module only records the request and its outcome.

use crate::context::{Context, Request};
use crate::decision::Stop;
use crate::record::{Feature, Key, Record};
use crate::state::StateRead;
use crate::time::UnixMillis;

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

/// `cluster/backup/verified`: records that the caller has stored a backup and read it back.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ConfirmBackup;

impl Request for ConfirmBackup {
    type Reply = ();

    fn decide(&self, cx: &mut Context<'_>) -> Result<(), Stop> {
        if cx.supports(Feature::VerifiedBackups) {
            cx.view.put(Key::LastBackup, Record::LastBackup(cx.facts.now));
        }
        cx.audit.success = true;
        Ok(())
    }
}

/// When a backup of this cluster was last verified.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LastVerified {
    /// The cluster's format level is too low to record backup verifications.
    Unknown,
    Never,
    At(UnixMillis),
}

impl LastVerified {
    #[must_use]
    pub fn load(state: &dyn StateRead) -> Self {
        match state.record(&Key::LastBackup).map(|slot| slot.record) {
            Some(Record::LastBackup(at)) => Self::At(at),
            _ if Feature::VerifiedBackups.is_supported_by(state) => Self::Never,
            _ => Self::Unknown,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::decide::fixtures::as_root;

    #[test]
    fn only_confirmed_backups_are_recorded_starting_at_format_level_5() {
        let mut state = as_root();
        state.put(Key::FormatLevel, Record::FormatLevel(4));
        state.run(&ConfirmBackup).unwrap();
        assert_eq!(LastVerified::load(&state), LastVerified::Unknown);
        state.put(Key::FormatLevel, Record::FormatLevel(5));
        state.run(&TakeBackup).unwrap();
        assert_eq!(LastVerified::load(&state), LastVerified::Never);
        state.run(&ConfirmBackup).unwrap();
        assert_eq!(LastVerified::load(&state), LastVerified::At(state.now));
    }
}
