//! Keeps new keys and records out of the log until every member can decode them, so that no rule needs a gate.

use crate::decide::prelude::*;
use crate::record::FORMAT_LEVEL;
use crate::state::is_level_current;
use crate::state::txn::{Dependency, Expectation};
use crate::upgrade::connections::with_exception;
use crate::upgrade::is_misread;

/// Also refuses a change after which members would disagree on a record's meaning.
pub(super) fn check_writes(cx: &mut Context<'_>, is_conversion: bool) -> Result<(), Stop> {
    let view = &cx.view;
    let state = view.untracked_state();
    let becomes_misread = |key: &Key| is_misread(key, view.peek(key)) && !is_misread(key, state.stored(key));
    // A new cluster gets its level and its first records together.
    let is_current = is_level_current(state) || view.peek(&key::FormatLevel) == Some(FORMAT_LEVEL);
    if is_current {
        return Ok(());
    }
    if view.written_keys().any(|key| key.is_new() || becomes_misread(key))
        || view.pending_records().any(|(_, record)| record.is_new())
    {
        return Err(Refusal::UpgradePending(text!(error_change_wait_until_all)).into());
    }
    for key in view.written_keys().filter(|_| !is_conversion).cloned().collect::<Vec<_>>() {
        if with_exception(cx, &key)?.is_some() {
            let problem = text!(error_until_all_nodes_upgraded);
            return Err(Refusal::UpgradePending(problem).into());
        }
    }
    Ok(())
}

/// Reads are logged too. A new key is absent for as long as the level stays, so that precondition serves instead.
pub(super) fn hide_new_keys(state: &dyn StateRead, expects: &mut [Expectation]) {
    for expect in expects {
        if matches!(&expect.dependency, Dependency::Record(key) if key.is_new()) && !is_level_current(state) {
            let revision = state.record_revision(&Key::FormatLevel);
            *expect = Expectation { dependency: Dependency::Record(Key::FormatLevel), revision };
        }
    }
}
