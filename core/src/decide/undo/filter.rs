//! Selects undo entries.

pub use tessera_proto::UndoFilter;

use crate::decide::prelude::*;
use crate::decide::tokens::undo_journal;
use crate::decision::facts::LongList;
use crate::record::UndoEntryV1;

/// Checks all conditions but the serial. The case of an administrator's name is ignored.
pub(super) fn is_selected(filter: &UndoFilter, entry: &UndoEntryV1, now: UnixMillis) -> bool {
    let is_actor = |name: &str| name.to_lowercase() == entry.operation.actor.to_lowercase();
    now < entry.expires_at
        && filter.operation.as_deref().is_none_or(|id| *id == *entry.operation.id)
        && filter.change.is_none_or(|action| action == entry.action)
        && filter.since.is_none_or(|since| since <= entry.at.seconds())
        && filter.before.is_none_or(|before| entry.at.seconds() < before)
        && filter.administrator.as_deref().is_none_or(is_actor)
}

/// Returns the selected entries of the serials that follow `after`, without recording the reads.
pub(super) fn selected_entries(
    cx: &Context<'_>,
    filter: &UndoFilter,
    after: Option<&str>,
) -> Result<impl Iterator<Item = Arc<UndoEntryV1>>, Stop> {
    let serial = filter.serial.as_deref();
    if serial.is_none() {
        cx.acquire_permit(LongList::Tokens, None)?;
    }
    let from = Serial::from(serial.max(after).unwrap_or_default());
    Ok(undo_journal::entries_from(cx.view.untracked_state(), &from)
        .take_while(move |entry| serial.is_none_or(|serial| serial == entry.serial.as_str()))
        .filter(move |entry| {
            after != Some(entry.serial.as_str()) && is_selected(filter, entry, cx.facts.now)
        }))
}
