//! Backups. The node streams the state; this module only records the request and its outcome.

use crate::context::{Context, Request, VERIFIED_BACKUPS_LEVEL, format_level};
use crate::decision::Stop;
use crate::record::{Key, Record};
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
        if format_level(cx) >= VERIFIED_BACKUPS_LEVEL {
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
        let record = |key: &Key| state.record(key).map(|slot| slot.record);
        match (record(&Key::LastBackup), record(&Key::FormatLevel)) {
            (Some(Record::LastBackup(at)), _) => Self::At(at),
            (_, Some(Record::FormatLevel(VERIFIED_BACKUPS_LEVEL..))) => Self::Never,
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
