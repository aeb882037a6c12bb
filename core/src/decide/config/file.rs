//! `config/export` and `config/apply`.

use std::collections::BTreeSet;

use serde_json::Value;

use super::application::take_keys;
use super::describe::{USER_COUNT, USER_DIGEST, current, is_imported};
use super::document;
use super::item::{Item, ItemId, Kind};
use super::masking::masked;
use super::prune::add_removals;
use super::transaction::{ChangeOptions, ChangeReport, Plan, QUESTIONS_MAX};
use crate::context::{Context, Request};
use crate::decision::Stop;
use crate::decision::facts::is_api_key;
use crate::policy::catalogue::access::SystemRight;
use crate::policy::role::Holder;
use crate::record::IndexKey;
use crate::secret::SecretText;
use crate::settings;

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
    type Reply = ChangeReport;
    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Write);
    const NEEDS_READ_BARRIER: bool = true;
    const NEEDS_LONG_TIMEOUT: bool = true;
    const QUESTIONS_MAX: usize = QUESTIONS_MAX;

    fn decide(&self, cx: &mut Context<'_>) -> Result<ChangeReport, Stop> {
        let mut plan = Plan { targets: document::parse(self.document.expose())?, ..Plan::default() };
        if self.prune {
            add_removals(&mut plan.targets, prunable_items(cx))?;
        }
        plan.execute(cx, self.options)
    }
}

/// Leaves out the role of the API key that applies the file, without which it could not apply the next one.
fn prunable_items(cx: &mut Context<'_>) -> Vec<(ItemId, Item)> {
    let (mut items, configuration) = (all_items(cx), cx.view.configuration());
    if let Some(key) = cx.facts.caller.administrator.as_ref().filter(|caller| is_api_key(caller)) {
        let holder = Holder::ApiKey(key.login.clone());
        for policy in configuration.policies.for_holder(&holder) {
            items.retain(|(id, _)| id.kind != Kind::Policy || id.name != policy.name.as_str());
        }
    }
    items
}
