//! Raises the format level, and remembers the previous one so that the doctor can select the upgrade steps.
//!
//! The audit log cannot serve for this: it is trimmed, and backups omit it.

use super::data_migration::{is_migration_done, mark_migration_complete};
use crate::context::{Context, Request, format_level};
use crate::decision::{Refusal, Stop};
use crate::record::{FORMAT_LEVEL, Key, Record};
use crate::settings::Settings;
use crate::state::StateRead;

/// Rises to this level and above are recorded.
pub const RECORDED_RISES_LEVEL: u32 = 6;

fn rise_name(from_level: u32) -> String {
    format!("rise-from-{from_level}")
}

/// Raises the format level, allowing all nodes to write data at that level. The leader has checked that all members
/// support it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RaiseFormatLevel {
    pub level: u32,
}

impl Request for RaiseFormatLevel {
    type Reply = ();

    fn decide(&self, cx: &mut Context<'_>) -> Result<(), Stop> {
        let active = format_level(cx);
        if self.level <= active {
            return Err(Refusal::Conflict(format!(
                "the format level is already {active} and can only be raised"
            ))
            .into());
        }
        cx.view.put(Key::FormatLevel, Record::FormatLevel(self.level));
        if self.level >= RECORDED_RISES_LEVEL {
            mark_migration_complete(cx, &rise_name(active));
        }
        cx.audit.success = true;
        cx.note(&format!("format level {active} raised to {}", self.level));
        Ok(())
    }
}

/// Returns the starting level of the oldest upgrade, finished or in progress, that no operator has reviewed.
#[must_use]
pub fn unreviewed_level(state: &dyn StateRead, settings: &Settings) -> Option<u32> {
    let active = match state.record(&Key::FormatLevel).map(|slot| slot.record) {
        Some(Record::FormatLevel(level)) => level,
        _ => 1,
    };
    (settings.reviewed_level()..FORMAT_LEVEL)
        .find(|level| *level == active || is_migration_done(state, &rise_name(*level)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::configuration::Configuration;
    use crate::decide::cluster::bootstrap::Bootstrap;
    use crate::decide::cluster::restore::Restore;
    use crate::decide::test_state::TestState;
    use crate::settings::REVIEWED_LEVEL_KEY;

    fn unreviewed(state: &TestState) -> Option<u32> {
        unreviewed_level(state, &Configuration::load(state).settings)
    }

    #[test]
    fn format_level_can_only_be_raised() {
        let mut state = TestState::new();
        assert!(state.run(&RaiseFormatLevel { level: 1 }).is_err(), "every cluster begins with level 1");
        assert_eq!(state.run(&RaiseFormatLevel { level: 3 }), Ok(()));
        assert!(state.run(&RaiseFormatLevel { level: 2 }).is_err());
        assert_eq!(state.record(&Key::FormatLevel).map(|slot| slot.record), Some(Record::FormatLevel(3)));
    }

    #[test]
    fn a_new_cluster_has_nothing_to_review_even_if_its_level_rises_later() {
        for level in [Some(FORMAT_LEVEL), None] {
            let mut state = TestState::new();
            state.run(&Bootstrap { level, ..Bootstrap::default() }).unwrap();
            assert_eq!(unreviewed(&state), None);
            assert_eq!(state.run(&RaiseFormatLevel { level: FORMAT_LEVEL }).is_ok(), level.is_none());
            assert_eq!(unreviewed(&state), None);
        }
    }

    #[test]
    fn the_starting_level_outlasts_further_rises_and_a_restore_until_it_is_reviewed() {
        let mut state = TestState::new();
        state.run(&Bootstrap { level: Some(4), ..Bootstrap::default() }).unwrap();
        assert_eq!(unreviewed(&state), Some(4));
        state.run(&RaiseFormatLevel { level: FORMAT_LEVEL }).unwrap();
        state.run(&RaiseFormatLevel { level: FORMAT_LEVEL + 1 }).unwrap();
        state.run(&Restore { origin: String::new(), otps_to_skip: None }).unwrap();
        for (reviewed, expected) in [("0", Some(4)), ("4", Some(4)), ("done", Some(4)), ("6", None)] {
            state.set(REVIEWED_LEVEL_KEY, reviewed);
            assert_eq!(unreviewed(&state), expected, "{reviewed}");
        }
    }
}
