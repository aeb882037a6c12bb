//! `undo/list`: the recent operations on tokens.

use std::cmp::Reverse;

pub use tessera_proto::ListUndoOperations;

use super::filter::{UndoFilter, selected_entries};
use super::permissions::Permissions;
use crate::decide::enrollment::pending::is_pending;
use crate::decide::prelude::*;
use crate::decide::rights::permission_denied;
use crate::policy::catalogue::admin;
use crate::record::{OperationV1, UndoAction, UndoEntryV1};

const DEFAULT_LIMIT: usize = 50;
const OPERATIONS_MAX: usize = 1000;
const SAMPLE_SERIALS_MAX: usize = 3;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct OperationList {
    /// The newest operations first.
    pub operations: Vec<OperationSummary>,
    /// The number of selected changes, including those of operations beyond the limit.
    pub changes: u64,
    pub retention_days: u32,
    /// True if new changes are not being kept, because `undo.max_changes` has been reached.
    pub is_full: bool,
}

/// The changes of one kind within an operation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OperationSummary {
    pub operation: OperationV1,
    pub action: UndoAction,
    pub changes: u64,
    /// The first few serials.
    pub serials: Vec<Serial>,
    /// The time of the last change.
    pub at: UnixMillis,
    /// When the first change expires.
    pub expires_at: UnixMillis,
}

type Group = (OperationV1, UndoAction);

fn group_of(entry: &UndoEntryV1) -> Group {
    (entry.operation.clone(), entry.action)
}

impl Request for ListUndoOperations {
    type Reply = OperationList;
    const NEEDS_READ_BARRIER: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<OperationList, Stop> {
        let permissions = Permissions::load(cx)?;
        if permissions.show.is_empty() && !permissions.may_undo_anything() {
            return Err(permission_denied(admin::SHOW.name, "any realm"));
        }
        let limit = self.limit.unwrap_or(DEFAULT_LIMIT).min(OPERATIONS_MAX);
        let newest = newest_groups(visible_entries(cx, &self.filter, &permissions)?, limit);
        let (mut summaries, mut changes) = (BTreeMap::new(), 0);
        for entry in visible_entries(cx, &self.filter, &permissions)? {
            changes += 1;
            let group = group_of(&entry);
            let Some(&at) = newest.get(&group) else { continue };
            let summary = summaries.entry(group).or_insert_with(|| OperationSummary {
                operation: entry.operation.clone(),
                action: entry.action,
                changes: 0,
                serials: Vec::new(),
                at,
                expires_at: entry.expires_at,
            });
            summary.changes += 1;
            summary.expires_at = summary.expires_at.min(entry.expires_at);
            if summary.serials.len() < SAMPLE_SERIALS_MAX {
                summary.serials.push(entry.serial.clone());
            }
        }
        let mut operations: Vec<OperationSummary> = summaries.into_values().collect();
        operations.sort_by_key(|summary| Reverse(summary.at));
        let configuration = cx.view.configuration();
        let settings = &configuration.settings;
        let is_full = cx.view.untracked_state().index_len(&IndexKey::Undo) >= settings.undo_changes_max();
        // The CLI asks after every change, which would double the audit rows. A refusal is still audited.
        cx.skip_commit();
        Ok(OperationList { operations, changes, retention_days: settings.undo_days(), is_full })
    }
}

fn visible_entries(
    cx: &Context<'_>,
    filter: &UndoFilter,
    permissions: &Permissions,
) -> Result<impl Iterator<Item = Arc<UndoEntryV1>>, Stop> {
    // The entry of an invitation only serves a warning.
    Ok(selected_entries(cx, filter, None)?
        .filter(move |entry| permissions.may_see(entry) && !is_pending(&entry.token)))
}

/// Finds the groups to list. This separate pass bounds the memory when every change is an operation of its own.
fn newest_groups(
    entries: impl Iterator<Item = Arc<UndoEntryV1>>,
    limit: usize,
) -> BTreeMap<Group, UnixMillis> {
    let mut times: BTreeMap<Group, UnixMillis> = BTreeMap::new();
    let mut by_time = BTreeSet::new();
    for entry in entries {
        let group = group_of(&entry);
        if times.get(&group).is_some_and(|known| *known >= entry.at) {
            continue;
        }
        if let Some(earlier) = times.insert(group.clone(), entry.at) {
            by_time.remove(&(earlier, group.clone()));
        }
        by_time.insert((entry.at, group));
        if by_time.len() > limit
            && let Some((_, oldest)) = by_time.pop_first()
        {
            times.remove(&oldest);
        }
    }
    times
}
