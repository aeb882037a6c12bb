//! Selects undo entries.

use crate::decide::prelude::*;
use crate::decide::tokens::undo_journal;
use crate::decision::facts::LongList;
use crate::record::{UndoAction, UndoEntryV1};

/// An entry is selected if it meets all of the conditions that are set.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct UndoFilter {
    pub operation: Option<String>,
    /// The login of the administrator, or the name of the API key or job. Case is ignored.
    pub administrator: Option<String>,
    pub action: Option<UndoAction>,
    pub serial: Option<Serial>,
    pub since: Option<UnixMillis>,
    /// The exclusive end of the time range.
    pub before: Option<UnixMillis>,
}

impl UndoFilter {
    /// Returns true if the filter is specific enough for a restore. A broader one would also undo deliberate changes,
    /// such as the disabling of a stolen token.
    #[must_use]
    pub const fn is_specific(&self) -> bool {
        self.operation.is_some()
            || self.serial.is_some()
            || (self.administrator.is_some() && self.since.is_some())
    }

    pub(super) fn matches(&self, entry: &UndoEntryV1, now: UnixMillis) -> bool {
        let is_actor = |name: &str| name.to_lowercase() == entry.operation.actor.to_lowercase();
        now < entry.expires_at
            && self.operation.as_deref().is_none_or(|id| *id == *entry.operation.id)
            && self.action.is_none_or(|action| action == entry.action)
            && self.since.is_none_or(|since| since <= entry.at)
            && self.before.is_none_or(|before| entry.at < before)
            && self.administrator.as_deref().is_none_or(is_actor)
    }

    /// Returns the selected entries of the serials that follow `after`, without recording the reads.
    pub(super) fn entries(
        &self,
        cx: &Context<'_>,
        after: Option<&Serial>,
    ) -> Result<impl Iterator<Item = Arc<UndoEntryV1>>, Stop> {
        if self.serial.is_none() {
            cx.acquire_permit(LongList::Tokens, None)?;
        }
        let first = Serial::from("");
        let from = self.serial.as_ref().max(after).unwrap_or(&first);
        Ok(undo_journal::entries_from(cx.view.untracked_state(), from)
            .take_while(|entry| self.serial.as_ref().is_none_or(|serial| *serial == entry.serial))
            .filter(move |entry| after != Some(&entry.serial) && self.matches(entry, cx.facts.now)))
    }
}
