//! Records configuration changes and reads them back.
//!
//! A change is derived from a decision's writes, not from its request, so it also covers requests added later.

use serde::{Deserialize, Serialize};
use zeroize::Zeroizing;

use super::describe::pending_writes;
use super::item::{ItemChange, ItemId};
use crate::decide::admins::local_accounts::audit_name;
use crate::decide::prelude::*;
use crate::record::{ConfigChangeV1, ConfigHistoryV1};

const CHANGES_MAX: u64 = 1000;
const TOTAL_BYTES_MAX: u64 = 8 * 1024 * 1024;
/// Larger details are dropped, so that they cannot make a transaction too large.
const DETAILS_BYTES_MAX: usize = 1024 * 1024;
const FIRST_ITEMS_MAX: usize = 5;

/// The encrypted part of a change. This is a stored format: only add fields, and give them defaults.
#[derive(Serialize, Deserialize)]
pub(super) struct Details {
    pub(super) items: Vec<ItemChange>,
    /// Maps new names to old ones. The items do not distinguish a rename, which moves tokens, from a replacement.
    pub(super) renamed_resolvers: BTreeMap<String, String>,
}

/// Adds the decision's configuration changes, if any, to the history.
pub(crate) fn record_changes(cx: &mut Context<'_>) -> Result<(), Stop> {
    let mut items = pending_writes(cx);
    items.retain(|item| item.before != item.after);
    // A new cluster's first configuration, which is written together with its format level, is version 0.
    if items.is_empty() || cx.view.is_written(&Key::FormatLevel) {
        return Ok(());
    }
    let mut history = extent(cx);
    history.current += 1;
    let first_items = items.iter().take(FIRST_ITEMS_MAX).map(|item| item.id.to_string().into()).collect();
    let item_count = items.len() as u64;
    let details = Details { items, renamed_resolvers: cx.renamed_resolvers.clone() };
    let json =
        serde_json::to_vec(&details).ok().map(Zeroizing::new).filter(|json| json.len() <= DETAILS_BYTES_MAX);
    let caller = cx.facts.caller;
    let change = ConfigChangeV1 {
        at: cx.facts.now,
        administrator: caller.administrator.as_ref().map(audit_name).unwrap_or_default().into(),
        client: caller.client.as_str().into(),
        action: caller.action.as_str().into(),
        first_items,
        item_count,
        details: json
            .map(|json| cx.seal(Purpose::ConfigChange, &history.current.to_string(), &json))
            .transpose()?,
    };
    history.bytes += size(&change);
    cx.view.put(key(history.current), change);
    while history.current - history.oldest > CHANGES_MAX
        || (history.bytes > TOTAL_BYTES_MAX && history.oldest < history.current)
    {
        history.oldest += 1;
        let freed = load(cx, history.oldest).map_or(0, |oldest| size(&oldest));
        history.bytes = history.bytes.saturating_sub(freed);
        cx.view.delete(key(history.oldest));
    }
    cx.view.put(key::ConfigHistory, history);
    Ok(())
}

fn size(change: &ConfigChangeV1) -> u64 {
    change.details.as_ref().map_or(0, |details| details.ciphertext.len() as u64)
}

fn key(version: u64) -> key::ConfigChange {
    key::ConfigChange(version.to_string().into())
}

pub(super) fn extent(cx: &mut Context<'_>) -> ConfigHistoryV1 {
    cx.view.get(&key::ConfigHistory).unwrap_or_default()
}

/// The read needs no precondition: a change's content is fixed, and it is removed together with a write to the extent.
pub(super) fn load(cx: &Context<'_>, version: u64) -> Result<Arc<ConfigChangeV1>, Refusal> {
    let change = cx.view.untracked_state().stored(&key(version));
    change.ok_or_else(|| Refusal::NotFound(text!(error_change_version_not_in, version)).about("version"))
}

pub(super) fn details(cx: &Context<'_>, version: u64) -> Result<Details, Stop> {
    let change = load(cx, version)?;
    let Some(sealed) = &change.details else {
        return Err(Refusal::Conflict(text!(error_values_change_version_not, version)).into());
    };
    let json = cx.facts.keyring.open(Purpose::ConfigChange, &version.to_string(), sealed)?;
    serde_json::from_slice(&json)
        .map_err(|_| Refusal::UpgradePending(text!(error_version_tessera_cannot_read, version)).into())
}

/// Returns the changes that lead from version `from` to version `to`, oldest first.
pub(super) fn between(cx: &mut Context<'_>, from: u64, to: u64) -> Result<Vec<Details>, Stop> {
    let ConfigHistoryV1 { oldest, current, .. } = extent(cx);
    if let Some(version) = [to, from].into_iter().find(|version| !(oldest..=current).contains(version)) {
        let problem = text!(error_version_version_not_found, version, oldest, current);
        return Err(Refusal::NotFound(problem).about("version").into());
    }
    (from + 1..=to).map(|version| details(cx, version)).collect()
}

/// Merges consecutive changes into one.
pub(super) fn merge(changes: Vec<Details>) -> Vec<ItemChange> {
    let mut merged: BTreeMap<ItemId, ItemChange> = BTreeMap::new();
    for item in changes.into_iter().flat_map(|details| details.items) {
        let before = merged.remove(&item.id).map_or(item.before, |earlier| earlier.before);
        merged.insert(item.id.clone(), ItemChange { id: item.id, before, after: item.after });
    }
    merged.into_values().collect()
}
