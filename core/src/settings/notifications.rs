//! Settings for the emails that tell users about changes to their tokens.

use super::Settings;
use crate::record::TokenEvent;

pub(super) const EVENTS: &str = "notifications.events";
pub(super) const RATE: &str = "notifications.per_minute";

const WORDS: [&str; 8] = ["all", "none", "added", "removed", "disabled", "enabled", "locked", "pin"];

impl TokenEvent {
    /// Returns the word that selects this event in `notifications.events`.
    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::Added | Self::Replaced => "added",
            Self::Removed => "removed",
            Self::Disabled => "disabled",
            Self::Enabled => "enabled",
            Self::Locked | Self::LockedElsewhere => "locked",
            Self::PinChanged => "pin",
        }
    }
}

fn words(list: &str) -> impl Iterator<Item = &str> {
    list.split([',', ' ']).filter(|word| !word.is_empty())
}

pub(super) fn is_event_list(list: &str) -> bool {
    words(list).all(|word| WORDS.contains(&word))
}

impl Settings {
    /// `notifications.events`: whether all users are notified of this event.
    pub(crate) fn notifies_of(&self, event: TokenEvent) -> bool {
        let list = self.text(EVENTS).filter(|list| !list.trim().is_empty());
        list.is_none_or(|list| words(list).any(|word| word == "all" || word == event.name()))
    }

    /// `notifications.per_minute`: the cluster-wide limit on the rate of notices.
    #[must_use]
    pub fn notices_per_minute(&self) -> u32 {
        self.number(RATE, 60).max(1)
    }
}
