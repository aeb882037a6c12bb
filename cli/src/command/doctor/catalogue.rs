//! The upgrade steps. Each file in `steps/` leads from one release to the next.
//!
//! The CLI evaluates them, so that they work against older nodes. The cluster records only the level that it rose from.

use anyhow::Context as _;
use clap::ValueEnum;
use serde::{Deserialize, Serialize};

use super::condition::Condition;

/// A release that an upgrade can start from, oldest first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, ValueEnum)]
pub(super) enum Release {
    #[value(name = "0.1.0")]
    Level1,
    #[value(name = "0.2.0-level4")]
    Level4,
    #[value(name = "0.2.0-level5")]
    Level5,
    #[value(name = "0.3.0")]
    Level6,
    #[value(name = "0.4.0")]
    Level7,
}

impl Release {
    /// Returns the newest release at or below a format level, or `None` if the level needs no upgrade.
    pub(super) const fn at_level(level: u32) -> Option<Self> {
        match level {
            0..=3 => Some(Self::Level1),
            4 => Some(Self::Level4),
            5 => Some(Self::Level5),
            6 => Some(Self::Level6),
            7 => Some(Self::Level7),
            _ => None,
        }
    }

    pub(super) fn name(self) -> String {
        self.to_possible_value().map(|value| value.get_name().to_owned()).unwrap_or_default()
    }

    pub(super) fn steps_to_next(self) -> anyhow::Result<Vec<Step>> {
        #[derive(Deserialize)]
        #[serde(deny_unknown_fields)]
        struct File {
            step: Vec<Step>,
        }
        let text = match self {
            Self::Level1 => include_str!("steps/0.1.0.toml"),
            Self::Level4 => include_str!("steps/0.2.0-level4.toml"),
            Self::Level5 => include_str!("steps/0.2.0-level5.toml"),
            Self::Level6 => include_str!("steps/0.3.0.toml"),
            Self::Level7 => include_str!("steps/0.4.0.toml"),
        };
        Ok(toml::from_str::<File>(text).context("failed to parse the built-in upgrade steps")?.step)
    }

    pub(super) fn steps_to_current(self) -> anyhow::Result<Vec<Step>> {
        let mut steps = Vec::new();
        for release in Self::value_variants().iter().filter(|release| **release >= self) {
            steps.extend(release.steps_to_next()?);
        }
        Ok(steps)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Phase {
    /// Before the first node is upgraded.
    Before,
    /// After the format level has risen.
    After,
}

impl Phase {
    pub(super) const ALL: [Self; 2] = [Self::Before, Self::After];

    pub(super) const fn title(self) -> &'static str {
        match self {
            Self::Before => "Before the upgrade",
            Self::After => "After the upgrade",
        }
    }
}

#[derive(Debug, Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Step {
    /// Never changes, because scripts and links use it.
    pub(super) id: String,
    pub(super) phase: Phase,
    /// The step applies if any condition is true, or if there is none. A step about a past exposure must have none,
    /// because the exposed object may have been deleted since.
    #[serde(default, skip_serializing)]
    pub(super) when: Vec<Condition>,
    /// One line that lets an operator decide whether to read the text.
    pub(super) summary: String,
    pub(super) text: String,
    /// A page of the manual, relative to `docs/`.
    pub(super) see: Option<String>,
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use tessera_core::record::FORMAT_LEVEL;

    use super::*;

    #[test]
    fn every_earlier_level_has_steps() {
        assert!((1..FORMAT_LEVEL).all(|level| Release::at_level(level).is_some()));
        assert_eq!(Release::at_level(FORMAT_LEVEL), None);
    }

    /// A misspelled name would hide its step from every cluster.
    #[test]
    fn ids_are_unique_and_conditions_name_things_that_exist() {
        let mut ids = BTreeSet::new();
        for step in Release::Level1.steps_to_current().unwrap() {
            assert!(step.when.iter().all(Condition::is_valid), "{step:?}");
            assert!(ids.insert(step.id.clone()), "{step:?}");
        }
    }
}
