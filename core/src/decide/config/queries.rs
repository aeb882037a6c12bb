//! `config/history` and `config/diff`.

use tessera_proto::{ConfigChange, ConfigDiff, ConfigHistory, DiffConfig, GetConfigHistory};

use super::diff::diff;
use super::history;
use crate::decide::prelude::*;
use crate::decide::rights::{is_permitted, lacks_audit_scope, require};
use crate::policy::catalogue::access::VIEW;
use crate::record::ConfigChangeV1;

const DEFAULT_LIMIT: usize = 50;

fn summary(version: u64, change: &ConfigChangeV1, shows_author: bool) -> ConfigChange {
    ConfigChange {
        version,
        time: change.at.format("%FT%TZ"),
        unix_millis: change.at.0,
        administrator: shows_author.then(|| change.administrator.to_string()),
        client: shows_author.then(|| change.client.to_string()),
        action: change.action.to_string(),
        first_items: change.first_items.iter().map(ToString::to_string).collect(),
        item_count: change.item_count,
    }
}

impl Request for GetConfigHistory {
    type Reply = ConfigHistory;
    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Read);
    const NEEDS_READ_BARRIER: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<ConfigHistory, Stop> {
        let extent = history::extent(cx);
        let shows_author = may_read_audit_log(cx)?;
        let newest = self.before.unwrap_or(u64::MAX).saturating_sub(1).min(extent.current);
        let filter =
            self.item.as_ref().filter(|text| !text.is_empty()).map(|text| text.trim().to_lowercase());
        let mut page =
            ConfigHistory { oldest: extent.oldest, current: extent.current, ..ConfigHistory::default() };
        for version in (extent.oldest + 1..=newest).rev() {
            let change = history::load(cx, version)?;
            // A change without details may have touched any item.
            if let (Some(filter), Some(_)) = (&filter, &change.details) {
                let items = history::details(cx, version)?.items;
                if !items.iter().any(|item| item.id.to_string().to_lowercase().contains(filter)) {
                    continue;
                }
            }
            if page.changes.len() == self.limit.unwrap_or(DEFAULT_LIMIT) {
                page.has_more = true;
                break;
            }
            page.changes.push(summary(version, &change, shows_author));
        }
        cx.audit.success = true;
        Ok(page)
    }
}

impl Request for DiffConfig {
    type Reply = ConfigDiff;
    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Read);
    const NEEDS_READ_BARRIER: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<ConfigDiff, Stop> {
        let current = history::extent(cx).current;
        let to = self.to.unwrap_or(current);
        let from = self.from.unwrap_or(to.saturating_sub(1));
        let mut items = history::merge(history::between(cx, from.min(to), from.max(to))?);
        if from > to {
            items.iter_mut().for_each(|item| std::mem::swap(&mut item.before, &mut item.after));
        }
        let change = match to == from + 1 {
            true => Some(summary(to, &*history::load(cx, to)?, may_read_audit_log(cx)?)),
            false => None,
        };
        cx.audit.success = true;
        Ok(ConfigDiff { from, to, has_later_changes: to < current, change, items: diff(cx, &items) })
    }
}

/// Who made a change, and from which address, is otherwise visible only in the audit log.
fn may_read_audit_log(cx: &mut Context<'_>) -> Result<bool, Stop> {
    Ok(!lacks_audit_scope(cx) && is_permitted(require(cx, &VIEW))?)
}
