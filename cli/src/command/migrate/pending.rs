//! The configuration that the cluster does not have yet. Only `run` writes it, so the other commands point it out.

use std::collections::BTreeSet;

use serde_json::{Value, json};
use tessera_core::resolver::resolver_name::ADMIN_REALM;
use tessera_migrate::Plan;
use tessera_migrate::report::{Kind, Outcome, Report};

use super::earlier_runs::{EarlierRuns, item};

#[derive(Default)]
pub(super) struct Pending {
    /// The items that a run would write, as `kind:name`.
    needs_run: BTreeSet<String>,
    /// The differences that a run would leave. `None` if the report shows them.
    needs_review: Option<Vec<String>>,
    /// Why the configuration could not be compared.
    error: Option<String>,
}

impl Pending {
    pub(super) fn unknown(cause: String) -> Self {
        Self { error: Some(cause), ..Self::default() }
    }

    /// Takes what a dry run has left in `plan`, and the policies and administrators that it would have written.
    pub(super) fn new(
        plan: &mut Plan,
        earlier_runs: &EarlierRuns,
        policies: &[String],
        admins: &[String],
    ) -> Self {
        let mut items = Vec::new();
        items.extend(plan.resolvers.iter().map(|resolver| (Kind::Resolver, resolver.old_name.clone())));
        items.extend(
            plan.realms.keys().filter(|name| *name != ADMIN_REALM).map(|name| (Kind::Realm, name.clone())),
        );
        items.extend(plan.providers.iter().map(|new| (Kind::Provider, new.full_name())));
        items.extend(plan.settings.keys().map(|key| (Kind::Setting, key.clone())));
        items.retain(|(kind, name)| plan.report.entry(*kind, name).outcome != Outcome::LeftOut);
        items.extend(plan.default_realm.iter().map(|_| (Kind::Setting, "DefaultRealm".to_owned())));
        items.extend(earlier_runs.extends_admin_realm(plan).then(|| (Kind::Realm, ADMIN_REALM.to_owned())));
        items.extend(policies.iter().map(|name| (Kind::Policy, plan.policies.origin(name).to_owned())));
        items.extend(admins.iter().map(|login| (Kind::Administrator, login.clone())));
        Self { needs_run: items.iter().map(|(kind, name)| item(*kind, name)).collect(), ..Self::default() }
    }

    pub(super) fn with_losses(self, report: &Report) -> Self {
        let mut losses = report.entries();
        losses.retain(|(kind, _, entry)| *kind != Kind::Token && entry.is_loss());
        Self { needs_review: Some(losses.iter().map(|(kind, name, _)| item(*kind, name)).collect()), ..self }
    }

    pub(super) fn to_json(&self) -> Value {
        let needs_run = self.error.is_none().then_some(&self.needs_run);
        json!({ "needs_run": needs_run, "needs_review": self.needs_review, "error": self.error })
    }

    pub(super) fn lines(&self) -> Vec<String> {
        let mut lines = Vec::new();
        if let Some(cause) = &self.error {
            lines.push(format!("cannot tell whether the configuration needs `tessera migrate run`: {cause}"));
        }
        if let Some(items) = self.needs_review.as_ref().filter(|items| !items.is_empty()) {
            lines.push(format!(
                "configuration that differs even after a run; see `tessera migrate check`: {}",
                items.join(", ")
            ));
        }
        if !self.needs_run.is_empty() {
            let items: Vec<&str> = self.needs_run.iter().map(String::as_str).collect();
            lines.push(format!(
                "configuration that needs `tessera migrate run` before you switch: {}",
                items.join(", ")
            ));
        }
        lines
    }
}
