//! `config/rollback`: writes earlier items back, as a new change.

use serde_json::Value;
use tessera_proto::{ChangeOptions, ConfigReport};

use super::account;
use super::application::take_keys;
use super::describe::current;
use super::history::{self, Details};
use super::item::{Item, ItemChange, ItemId, Kind};
use super::prune::{Purpose, purpose};
use super::transaction::Plan;
use crate::decide::prelude::*;
use crate::policy::condition::user::with_resolver_renamed;
use crate::settings::organizations::organization_key;
use crate::settings::retired::is_retired;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RollbackTarget {
    /// Reverts every change after this version.
    Version(u64),
    /// Reverts only this change. Fails if one of its items has changed since.
    Undo(u64),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RollbackConfig {
    pub target: RollbackTarget,
    pub options: ChangeOptions,
}

impl Request for RollbackConfig {
    type Reply = ConfigReport;
    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Write);
    const NEEDS_READ_BARRIER: bool = true;
    const NEEDS_LONG_TIMEOUT: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<ConfigReport, Stop> {
        cx.is_rollback = true;
        let newest = history::extent(cx).current;
        let mut later_renames = Vec::new();
        let changes = match self.target {
            RollbackTarget::Version(version) => {
                cx.note(&format!("to version {version}"));
                history::between(cx, version, newest)?
            }
            RollbackTarget::Undo(version) => {
                cx.note(&format!("undo change {version}"));
                let change = history::details(cx, version)?;
                if change.items.iter().any(|item| item.id.kind == Kind::Policy) {
                    later_renames.extend(
                        history::between(cx, version, newest)?
                            .into_iter()
                            .flat_map(|later| later.renamed_resolvers),
                    );
                }
                vec![change]
            }
        };
        let mut plan = Plan { renames: original_names(&changes), ..Plan::default() };
        for ItemChange { id, before, after } in history::merge(changes) {
            let [mut before, mut after] = [before, after].map(|item| {
                Some(account::complete(&id, item?.with_implied_values(), || cx.view.get(&key::RoleBindings)))
            });
            // A role is bound to an account, which a policy of another name would not be.
            for policy in before
                .iter_mut()
                .chain(&mut after)
                .filter(|_| id.kind == Kind::Policy && !id.name.starts_with("role_"))
            {
                follow_renames(policy, &later_renames);
            }
            let mut now = current(cx, &id);
            let [old_keys, new_keys, _] =
                [&mut before, &mut after, &mut now].map(|item| take_keys(&id, item.as_mut()?));
            if before.is_some() && old_keys != new_keys {
                plan.warnings.push(format!("the keys of {id} are not rolled back"));
            }
            if let Some(reason) = reason_to_skip(&id, before.as_ref(), now.as_ref()) {
                plan.warnings.push(format!("{id} {reason}"));
                continue;
            }
            if let RollbackTarget::Undo(version) = self.target
                && now != after
                && now != before
            {
                return Err(Refusal::Conflict(text!(error_id_changed_again_since, id, version)).into());
            }
            if matches!(id.kind, Kind::Provider(_))
                && now != before
                && now.as_ref().is_some_and(|now| now.has("managed"))
            {
                // The history has the provider's password, but the caller may not.
                return Err(Refusal::Denied(text!(error_id_managed_and_can, id)).into());
            }
            if id.kind == Kind::Realm && now.is_none() && before.is_some() {
                plan.warnings
                    .push(format!("{id} is recreated, but its former tokens are not moved back into it"));
            }
            plan.targets.insert(id, before);
        }
        pin_organizations(cx, &mut plan);
        plan.execute(cx, self.options)
    }
}

/// Explains why an item does not get its `earlier` value back.
fn reason_to_skip(id: &ItemId, earlier: Option<&Item>, now: Option<&Item>) -> Option<&'static str> {
    let is_exemption = |item: &Item| purpose(id, item) == Some(Purpose::Exemption);
    if id.kind == Kind::Setting && is_retired(&id.name) {
        Some("is skipped, because it no longer exists")
    } else if id.is_internal() {
        Some("is kept, because Tessera maintains it")
    } else if earlier == now {
        None
    } else if id.is_retention() {
        Some("is kept, because another value could delete data; change it with `tessera config set`")
    } else if earlier.is_some_and(is_exemption) && !now.is_some_and(is_exemption) {
        Some("is not restored, because it lets an administrator sign in without a token")
    } else {
        None
    }
}

/// Keeps a reverted rename from carrying along an organization that is being reverted too.
fn pin_organizations(cx: &mut Context<'_>, plan: &mut Plan) {
    for (old, new) in &plan.renames {
        let ids = [old, new].map(|name| ItemId::new(Kind::Setting, &organization_key(name)));
        if ids.iter().any(|id| plan.targets.contains_key(id)) {
            for id in ids {
                plan.targets.entry(id).or_insert_with_key(|id| current(cx, id));
            }
        }
    }
}

/// Updates an earlier version of a policy for the resolvers that have been renamed since.
fn follow_renames(policy: &mut Item, renames: &[(String, String)]) {
    let Some(Value::String(users)) = policy.0.get_mut("user") else { return };
    for (new, old) in renames {
        if let Some(renamed) = with_resolver_renamed(users, old, new) {
            *users = renamed;
        }
    }
}

/// Maps the name that each renamed resolver had before the changes to its name after them.
fn original_names(changes: &[Details]) -> BTreeMap<String, String> {
    // The original name by current name, or `None` for a resolver that one of the changes created.
    let mut origins: BTreeMap<&String, Option<&String>> = BTreeMap::new();
    for details in changes {
        let origin = |(new, old)| (new, origins.get(old).copied().unwrap_or(Some(old)));
        let renamed: Vec<(&String, Option<&String>)> = details.renamed_resolvers.iter().map(origin).collect();
        let resolvers = details.items.iter().filter(|item| item.id.kind == Kind::Resolver);
        let added_or_removed = resolvers.filter(|item| item.before.is_none() || item.after.is_none());
        origins.extend(added_or_removed.map(|item| (&item.id.name, None)));
        origins.extend(renamed);
    }
    let pairs = origins.into_iter().filter_map(|(name, origin)| Some((origin?.clone(), name.clone())));
    pairs.filter(|(origin, name)| origin != name).collect()
}
