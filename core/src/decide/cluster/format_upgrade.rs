//! Raises the format level, and remembers the previous one so that the doctor can select the upgrade steps.
//!
//! The audit log cannot serve for this: it is trimmed, and backups omit it.

use std::sync::Arc;

use super::data_migration::{is_migration_done, mark_migration_complete};
use crate::context::{Context, Request, format_level};
use crate::decide::stored::settings::remove_setting;
use crate::decision::{Refusal, Stop};
use crate::record::{FORMAT_LEVEL, Feature, Key, Record, SettingV1, SettingValue};
use crate::settings::{REVIEWED_LEVEL_KEY, Settings};
use crate::state::StateRead;

/// The description that tells a new cluster's reviewed level from one that an operator stored.
const NEW_CLUSTER: &str = "new cluster";

/// A new cluster's level rises once all members answer, which must not look like an upgrade.
pub(super) fn mark_new_cluster(cx: &mut Context<'_>) {
    let value = SettingValue::Plain(FORMAT_LEVEL.to_string().as_str().into());
    let setting = SettingV1 { value, kind: Box::default(), description: NEW_CLUSTER.into() };
    cx.view.put(Key::Setting(REVIEWED_LEVEL_KEY.into()), Record::Setting(Arc::new(setting)));
}

/// Returns true if the reviewed level has not been reached. Older nodes store such values unchecked.
fn is_review_premature(settings: &Settings, active: u32) -> bool {
    let is_new = active == 1
        && settings.entry(REVIEWED_LEVEL_KEY).is_some_and(|entry| &*entry.description == NEW_CLUSTER);
    settings.reviewed_level() > active && !is_new
}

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
        if is_review_premature(&cx.view.configuration().settings, active) {
            remove_setting(cx, REVIEWED_LEVEL_KEY);
        }
        cx.view.put(Key::FormatLevel, Record::FormatLevel(self.level));
        if self.level >= Feature::RecordedRises.level() {
            mark_migration_complete(cx, &rise_name(active));
        }
        cx.audit.success = true;
        cx.note(&format!("format level {active} raised to {}", self.level));
        Ok(())
    }
}

/// Returns the level from which no operator has reviewed the steps of an upgrade, finished or in progress.
#[must_use]
pub fn unreviewed_level(state: &dyn StateRead, settings: &Settings) -> Option<u32> {
    let active = match state.record(&Key::FormatLevel).map(|slot| slot.record) {
        Some(Record::FormatLevel(level)) => level,
        _ => 1,
    };
    let first =
        (1..FORMAT_LEVEL).find(|level| *level == active || is_migration_done(state, &rise_name(*level)))?;
    let start =
        if is_review_premature(settings, active) { first } else { first.max(settings.reviewed_level()) };
    (start < FORMAT_LEVEL).then_some(start)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::configuration::Configuration;
    use crate::decide::cluster::bootstrap::Bootstrap;
    use crate::decide::cluster::restore::Restore;
    use crate::decide::config::ExportConfig;
    use crate::decide::system::settings::SetConfig;
    use crate::decide::test_state::TestState;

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
    fn a_review_counts_only_after_the_rise_and_is_not_exported() {
        let review =
            |level: u32| SetConfig::Bulk([(REVIEWED_LEVEL_KEY.to_owned(), level.to_string())].into());
        for level in [1, 4, 5, 6] {
            let mut state = TestState::new();
            state.run(&Bootstrap { level: Some(level), ..Bootstrap::default() }).unwrap();
            assert!(state.run(&review(FORMAT_LEVEL)).is_err());
            state.set(REVIEWED_LEVEL_KEY, &FORMAT_LEVEL.to_string());
            assert_eq!(unreviewed(&state), Some(level));
            state.run(&RaiseFormatLevel { level: FORMAT_LEVEL }).unwrap();
            assert_eq!(unreviewed(&state), Some(level));
            assert!(state.run(&review(60)).is_err());
            state.run(&review(FORMAT_LEVEL)).unwrap();
            assert_eq!(unreviewed(&state), None);
            assert!(!state.run(&ExportConfig).unwrap().to_string().contains("reviewed_level"));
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
        for (reviewed, expected) in [
            ("0", Some(4)),
            ("4", Some(4)),
            ("done", Some(4)),
            ("5", Some(5)),
            ("60", Some(4)),
            ("6", Some(6)),
            ("7", Some(7)),
            ("8", None),
        ] {
            state.set(REVIEWED_LEVEL_KEY, reviewed);
            assert_eq!(unreviewed(&state), expected, "{reviewed}");
        }
    }
}
