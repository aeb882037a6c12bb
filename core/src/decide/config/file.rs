//! `config/export` and `config/apply`.

use std::collections::BTreeSet;

use serde_json::Value;

use super::application::take_keys;
use super::describe::{USER_COUNT, USER_DIGEST, current, is_imported};
use super::document;
use super::item::{Item, ItemId, Kind};
use super::masking::masked;
use super::transaction::{ChangeOptions, ChangeReport, Plan, QUESTIONS_MAX};
use crate::context::{Context, Request};
use crate::decide::system::provider::LegacyProviderKey;
use crate::decision::{Refusal, Stop};
use crate::policy::Scope;
use crate::policy::catalogue::access::SystemRight;
use crate::policy::role::Assignment;
use crate::record::IndexKey;
use crate::resolver::resolver_name::ADMIN_REALM;
use crate::secret::SecretText;
use crate::settings::TABLE;
use crate::settings::branding::{HIDE_CHECKLIST_KEY, NAME_KEY};

/// Returns the whole configuration, with secrets masked.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ExportConfig;

impl Request for ExportConfig {
    type Reply = Value;
    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Read);
    const NEEDS_READ_BARRIER: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<Value, Stop> {
        cx.audit.success = true;
        Ok(document::render(all_items(cx).into_iter().map(|(id, item)| {
            let mut item = masked(&id, &item);
            take_keys(&id, &mut item);
            if is_imported(&id, &item) {
                item.0.remove(USER_COUNT);
                item.0.remove(USER_DIGEST);
            }
            (id, item)
        })))
    }
}

fn all_items(cx: &mut Context<'_>) -> Vec<(ItemId, Item)> {
    let keys = cx.view.index(&IndexKey::Configuration);
    let listed = TABLE.iter().filter(|spec| spec.is_listed).map(|spec| ItemId::new(Kind::Setting, spec.key));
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
    type Reply = ChangeReport;
    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Write);
    const NEEDS_READ_BARRIER: bool = true;
    const NEEDS_LONG_TIMEOUT: bool = true;
    const QUESTIONS_MAX: usize = QUESTIONS_MAX;

    fn decide(&self, cx: &mut Context<'_>) -> Result<ChangeReport, Stop> {
        let mut plan = Plan { targets: document::parse(self.document.expose())?, ..Plan::default() };
        if self.prune {
            add_removals(cx, &mut plan)?;
        }
        plan.execute(cx, self.options)
    }
}

fn add_removals(cx: &mut Context<'_>, plan: &mut Plan) -> Result<(), Refusal> {
    if plan.targets.is_empty() {
        return Err(Refusal::Invalid(
            "the file is empty, so pruning would remove the whole configuration".to_owned(),
        ));
    }
    let configuration = cx.view.configuration();
    let is_role = |id: &ItemId| {
        id.kind == Kind::Policy
            && configuration
                .policies
                .get(&id.name.as_str().into())
                .is_some_and(|policy| policy.role.is_some())
    };
    // Roles belong to accounts and API keys, which are not in the file. A file manages roles only if it has some.
    let manages_roles =
        plan.targets.iter().any(|(id, item)| item.as_ref().is_some_and(|item| defines_role(id, item)));
    for (id, item) in all_items(cx) {
        if plan.targets.contains_key(&id) || is_built_in(&id) || (is_role(&id) && !manages_roles) {
            continue;
        }
        if id.default_item().is_none_or(|default| default.text("value") != item.text("value")) {
            plan.targets.insert(id, None);
        }
    }
    Ok(())
}

fn defines_role(id: &ItemId, item: &Item) -> bool {
    let is_role =
        |scope| Assignment::from_policy(&id.name.as_str().into(), scope, &item.text("user")).is_some();
    id.kind == Kind::Policy && Scope::find(&item.text("scope")).is_some_and(is_role)
}

/// Returns true for items that exist without anyone having defined them.
fn is_built_in(id: &ItemId) -> bool {
    let name = id.name.as_str();
    let is_automatic =
        [NAME_KEY, HIDE_CHECKLIST_KEY].contains(&name) || LegacyProviderKey::parse(name).is_some();
    id.selects_default()
        || (id.kind == Kind::Setting && is_automatic)
        || (id.kind == Kind::Realm && name == ADMIN_REALM)
}
