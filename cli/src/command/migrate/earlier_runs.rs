//! Remembers what earlier runs have migrated, so that a repeated run notices deletions on either side.
//!
//! The server itself keeps deleted tokens, administrators and policies from being created again.

use std::collections::{BTreeMap, BTreeSet};

use tessera_client::migration::TokenChange;
use tessera_client::{GetPolicy, ListAdmins, Policy, ProviderType};
use tessera_core::decide::migration::fields::Field;
use tessera_core::policy::condition::user::with_resolver_renamed;
use tessera_core::resolver::resolver_name::ADMIN_REALM;
use tessera_migrate::Plan;
use tessera_migrate::plan::ResolverDefinition;
use tessera_migrate::report::{Kind, Report};

use super::configuration::report_difference;
use crate::command::prelude::*;

/// The setting that stores [`EarlierRuns::migrated`] as JSON.
const SETTING: &str = "MigratedConfiguration";

pub(super) struct EarlierRuns {
    /// The items of earlier runs. The value is the number of users for a managed resolver, and otherwise 0.
    migrated: BTreeMap<String, usize>,
    /// The items of this run.
    planned: BTreeSet<String>,
    /// The cluster's items before this run.
    existing: BTreeSet<String>,
    pub(super) removed: Vec<Removed>,
    /// The old server's usable tokens, including those that the cluster cannot take.
    pub(super) old_serials: BTreeSet<String>,
}

impl EarlierRuns {
    /// Loads the record of earlier runs, and removes the items that were migrated and then deleted from the plan.
    pub(super) async fn skip_deleted(client: &Client, plan: &mut Plan) -> anyhow::Result<Self> {
        let stored = client.config().await?.remove(SETTING);
        let migrated: BTreeMap<String, usize> = serde_json::from_str(stored.as_deref().unwrap_or("{}"))
            .with_context(|| format!("the setting {SETTING} is corrupt; delete it and run again"))?;
        let (existing, mut planned) = (existing_items(client).await?, BTreeSet::new());
        let is_removed = |item: &str| migrated.contains_key(item) && !existing.contains(item);
        let removed = Removed::find(client, plan, |kind, name| is_removed(&item(kind, name))).await?;
        let old_serials = plan.tokens.iter().map(|token| token.serial.clone()).collect();
        let mut keep = |item: String, kind, report_name: &str| {
            if is_removed(&item) {
                let reason = format!("{item} was deleted in Tessera, or renamed, and is not created again");
                report_difference(&mut plan.report, kind, report_name, reason);
                return false;
            }
            planned.insert(item);
            true
        };
        plan.resolvers.retain(|resolver| {
            keep(item(Kind::Resolver, &resolver.name), Kind::Resolver, &resolver.old_name)
        });
        plan.realms.retain(|name, members| {
            if name != ADMIN_REALM {
                return keep(item(Kind::Realm, name), Kind::Realm, name);
            }
            members.retain(|member| keep(admin_realm_member(member), Kind::Realm, name));
            !members.is_empty()
        });
        plan.providers.retain(|provider| {
            let name = provider.full_name();
            keep(item(Kind::Provider, &name), Kind::Provider, &name)
        });
        plan.settings.retain(|key, _| keep(item(Kind::Setting, key), Kind::Setting, key));
        planned.extend(plan.admins.iter().map(|admin| item(Kind::Administrator, &admin.username)));
        planned.extend(plan.policies.to_request().iter().map(|policy| item(Kind::Policy, &policy.name)));
        for leftover in existing.difference(&planned).filter(|item| migrated.contains_key(*item)) {
            report_leftover(leftover, &mut plan.report);
        }
        Ok(Self { migrated, planned, existing, removed, old_serials })
    }

    pub(super) fn extends_admin_realm(&self, plan: &Plan) -> bool {
        let mut members = plan.realms.get(ADMIN_REALM).into_iter().flatten();
        members.any(|member| !self.existing.contains(&admin_realm_member(member)))
    }

    /// Returns the number of users that a run last wrote to a managed resolver.
    pub(super) fn user_count(&self, resolver: &str) -> usize {
        self.migrated.get(&item(Kind::Resolver, resolver)).copied().unwrap_or(0)
    }

    /// Records the items of this run that exist by now. The resolvers in `plan` must have been written.
    pub(super) async fn save(&mut self, client: &Client, plan: &Plan) -> anyhow::Result<()> {
        let before = self.migrated.clone();
        for item in self.planned.intersection(&existing_items(client).await?) {
            self.migrated.entry(item.clone()).or_default();
        }
        for resolver in &plan.resolvers {
            if let ResolverDefinition::Managed(users) = &resolver.definition {
                self.migrated
                    .insert(item(Kind::Resolver, &resolver.name), users.file.expose().lines().count());
            }
        }
        if self.migrated != before {
            client.set_config(SETTING, &serde_json::to_string(&self.migrated)?, None).await?;
        }
        Ok(())
    }
}

/// The item is not deleted, because it may come from another old server or be in use by now.
fn report_leftover(item: &str, report: &mut Report) {
    let Some((kind, name)) = item.split_once(':') else { return };
    let Some(kind) = Kind::named(kind) else { return };
    let reason =
        "an earlier run created this, but the old server no longer has it in this form; delete it in Tessera";
    // `Policies::report_additional` names the logins that a policy affects.
    if matches!(kind, Kind::Policy | Kind::Administrator) {
        report.entry(kind, name).mark_left_out(reason).weakens_security = true;
    } else {
        let is_admin_member = item.starts_with(&admin_realm_member(""));
        let (name, reason) = if is_admin_member {
            (ADMIN_REALM, format!("{name}: {reason}"))
        } else {
            (name, reason.to_owned())
        };
        report_difference(report, kind, name, reason);
    }
}

pub(super) fn item(kind: Kind, name: &str) -> String {
    format!("{}:{name}", kind.name())
}

fn admin_realm_member(resolver: &str) -> String {
    item(Kind::Realm, &format!("{ADMIN_REALM}/{resolver}"))
}

async fn existing_items(client: &Client) -> anyhow::Result<BTreeSet<String>> {
    let mut items: BTreeSet<String> =
        client.config().await?.keys().map(|key| item(Kind::Setting, key)).collect();
    items.extend(client.list_resolvers().await?.iter().map(|resolver| item(Kind::Resolver, &resolver.name)));
    items.extend(
        client.run(&ListAdmins).await?.iter().map(|admin| item(Kind::Administrator, &admin.username)),
    );
    let policies = client.list_policies(&GetPolicy::default()).await?;
    items.extend(
        policies.iter().filter(|policy| policy.active).map(|policy| item(Kind::Policy, &policy.name)),
    );
    for realm in client.list_realms().await? {
        items.insert(item(Kind::Realm, &realm.name));
        if realm.is_admin {
            items.extend(
                realm.resolvers.iter().filter_map(|spec| spec.rsplit('.').next()).map(admin_realm_member),
            );
        }
    }
    for sends in ProviderType::ALL {
        for provider in client.list_providers(sends).await? {
            items.insert(item(Kind::Provider, &format!("{}/{}", sends.name(), provider.name)));
        }
    }
    Ok(items)
}

/// A migrated resolver or realm that the old server still has, but Tessera no longer has under its name.
///
/// The cluster keeps no record of a new name, so a migration stops where it would need one.
pub(super) struct Removed {
    kind: Kind,
    name: String,
    /// The old server's tokens in this resolver or realm.
    serials: BTreeSet<String>,
    /// Whether a realm that only Tessera has contains users of this realm.
    has_successor: bool,
}

impl Removed {
    async fn find(
        client: &Client,
        plan: &Plan,
        is_removed: impl Fn(Kind, &str) -> bool,
    ) -> Result<Vec<Self>, ClientError> {
        let mut removed = Vec::new();
        for resolver in plan.resolvers.iter().filter(|resolver| is_removed(Kind::Resolver, &resolver.name)) {
            let name = resolver.name.clone();
            let tokens = plan
                .tokens
                .iter()
                .filter(|token| token.owner.as_ref().is_some_and(|owner| owner.resolver == name));
            let serials = tokens.map(|token| token.serial.clone()).collect();
            removed.push(Self { kind: Kind::Resolver, name, serials, has_successor: false });
        }
        let mut own_realms = client.list_realms().await?;
        own_realms.retain(|realm| !realm.is_admin && !plan.realms.contains_key(&realm.name));
        for (name, members) in plan.realms.iter().filter(|(name, _)| is_removed(Kind::Realm, name)) {
            let mut specs = own_realms.iter().flat_map(|realm| &realm.resolvers);
            let has_successor = specs
                .any(|spec| members.iter().any(|member| spec.rsplit('.').next() == Some(member.as_str())));
            let tokens = plan.tokens.iter().filter(|token| token.realms.contains(name));
            let serials = tokens.map(|token| token.serial.clone()).collect();
            removed.push(Self { kind: Kind::Realm, name: name.clone(), serials, has_successor });
        }
        Ok(removed)
    }

    pub(super) fn contains(&self, token: &TokenChange) -> bool {
        self.serials.contains(&token.serial)
    }

    pub(super) fn cause(&self) -> String {
        let name = &self.name;
        if self.kind == Kind::Resolver {
            format!(
                "the resolver {name} was renamed or deleted in Tessera; restore that name until you have switched"
            )
        } else {
            format!(
                "the realm {name} was replaced or deleted in Tessera; restore it with `tessera realm set` until you have switched"
            )
        }
    }

    /// Objects to copies that are still in use under a new name, because they would accept used OTPs.
    pub(super) fn token_problem(&self, not_updated: &[TokenChange]) -> Option<String> {
        let has_moved = |token: &TokenChange| {
            self.has_successor
                || (self.kind == Kind::Resolver
                    && token.changed.iter().any(|field| field == Field::Owner.name()))
        };
        let token =
            not_updated.iter().find(|token| token.active && self.contains(token) && has_moved(token))?;
        Some(format!("enabled tokens such as {} cannot be updated: {}", token.serial, self.cause()))
    }

    /// Objects to a policy that would miss the users it is meant for, or fail to exclude them.
    pub(super) fn policy_problem(&self, policy: &Policy) -> Option<String> {
        let is_named = if self.kind == Kind::Resolver {
            with_resolver_renamed(&policy.user, &self.name, "").is_some()
        } else {
            policy
                .realm
                .split(',')
                .any(|realm| realm.trim().trim_start_matches(['!', '-']).eq_ignore_ascii_case(&self.name))
        };
        (policy.active && is_named).then(|| {
            format!(
                "the policy {} cannot be written: {}, or take it out of the old server's policy",
                policy.name,
                self.cause()
            )
        })
    }
}
