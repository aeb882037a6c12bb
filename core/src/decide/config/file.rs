//! `config/export` and `config/apply`.

use serde_json::Value;
use tessera_proto::{ChangeOptions, ConfigReport, ExportConfig};

use super::application::take_keys;
use super::describe::{USER_COUNT, USER_DIGEST, current, is_imported};
use super::document::{self, Document};
use super::item::{Item, ItemId, Kind};
use super::masking::masked;
use super::prune::add_removals;
use super::transaction::{Plan, name_item};
use super::{account, words};
use crate::decide::admins::roles::store::keep_existing_permissions;
use crate::decide::cluster::bootstrap::LINOTP_ENTRIES;
use crate::decide::prelude::*;
use crate::decision::facts::is_api_key;
use crate::policy::role::Holder;
use crate::settings;
use crate::settings::retired::is_retired;

impl Request for ExportConfig {
    type Reply = Value;
    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Read);
    const NEEDS_READ_BARRIER: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<Value, Stop> {
        cx.audit.success = true;
        let items = all_items(cx).into_iter().map(|(id, item)| (id.clone(), exported(&id, &item)));
        if !self.short {
            return Ok(document::render(items.collect()).into());
        }
        let changed = items.filter(|(id, item)| {
            let is_initial =
                id.kind == Kind::Setting && LINOTP_ENTRIES.contains(&(&id.name, &item.text("value")));
            !is_initial && !id.has_default(item)
        });
        let items = changed.map(|(id, item)| (id.clone(), words::shorten(&id, item))).collect();
        Ok(document::render_short(&cx.view.configuration(), items))
    }
}

fn exported(id: &ItemId, item: &Item) -> Item {
    let mut item = masked(id, item);
    take_keys(id, &mut item);
    if is_imported(id, &item) {
        item.0.remove(USER_COUNT);
        item.0.remove(USER_DIGEST);
    }
    item
}

fn all_items(cx: &mut Context<'_>) -> Vec<(ItemId, Item)> {
    let keys = cx.view.index(&IndexKey::Configuration);
    let listed =
        settings::all().filter(|spec| spec.is_listed).map(|spec| ItemId::new(Kind::Setting, spec.key));
    let ids: BTreeSet<ItemId> =
        keys.iter().filter_map(ItemId::from_key).filter(|id| !id.is_internal()).chain(listed).collect();
    ids.into_iter().filter_map(|id| current(cx, &id).map(|item| (id, item))).collect()
}

/// Creates or replaces the items of a document in one transaction.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ApplyConfig {
    /// JSON, in the form that [`ExportConfig`] returns.
    pub document: SecretText,
    /// Also removes the items that the document lacks.
    pub prune: bool,
    pub options: ChangeOptions,
}

impl Request for ApplyConfig {
    type Reply = ConfigReport;
    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Write);
    const NEEDS_READ_BARRIER: bool = true;
    const NEEDS_LONG_TIMEOUT: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<ConfigReport, Stop> {
        let Document { targets, roles } = document::parse(self.document.expose())?;
        let mut plan = Plan { roles, ..Plan::default() };
        for (id, item) in targets {
            match item {
                Some(item) => {
                    self.add(cx, &mut plan, &id, item).map_err(|refusal| name_item(&id, refusal.into()))?;
                }
                None => drop(plan.targets.insert(id, None)),
            }
        }
        // Without its role, the API key that applies the file could not apply the next one.
        let caller = cx.facts.caller.administrator.as_ref().filter(|caller| is_api_key(caller));
        let caller = caller.map(|key| Holder::ApiKey(key.login.clone()));
        let configuration = cx.view.configuration();
        if self.prune {
            let mut items = all_items(cx);
            for policy in caller.iter().flat_map(|key| configuration.policies.for_holder(key)) {
                items.retain(|(id, _)| id.kind != Kind::Policy || id.name != policy.name.as_str());
            }
            add_removals(&mut plan.targets, !plan.roles.is_empty(), items)?;
        }
        // As with the command, a cluster's first roles take nothing from those who have none.
        if !plan.roles.is_empty() && !configuration.policies.has_roles() {
            keep_existing_permissions(cx, |holder| !self.prune || caller.as_ref() == Some(holder));
        }
        plan.execute(cx, self.options)
    }
}

impl ApplyConfig {
    fn add(&self, cx: &mut Context<'_>, plan: &mut Plan, id: &ItemId, mut item: Item) -> Result<(), Refusal> {
        if id.kind == Kind::Setting && is_retired(&id.name) {
            // Earlier releases exported what now always applies. Pruning with their files would undo the upgrade.
            return if item.text("value") == "True" && !self.prune {
                Ok(())
            } else {
                Err(Refusal::Invalid("this setting no longer exists; delete it from the file".into()))
            };
        }
        if id.kind == Kind::Application && item.has("secret") {
            plan.keys.push((id.clone(), SecretText::new(item.text("secret"))));
            item.0.remove("secret");
        }
        let item = account::complete(id, item, || cx.view.get(&key::RoleBindings));
        // The short form forgets spellings, such as the spaces in a mapping, which must not count as changes.
        let stored = current(cx, id).map(|stored| exported(id, &stored));
        let unchanged = stored.filter(|stored| words::shorten(id, stored.clone()) == item);
        plan.targets.insert(id.clone(), Some(unchanged.map_or_else(|| words::expand(id, item), Ok)?));
        Ok(())
    }
}
