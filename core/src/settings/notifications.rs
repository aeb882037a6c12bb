//! Settings for the emails that tell users about changes to their tokens.

use super::Settings;
use crate::record::TokenEvent;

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
        words(self.notified_events()).any(|word| word == "all" || word == event.name())
    }
}
