//! Remembers the configuration that earlier runs have migrated, so that a repeated run does not undo a deletion.
//!
//! The server does the same for tokens, administrators and policies.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Context as _;
use tessera_client::{Client, ProviderType};
use tessera_core::resolver_name::ADMIN_REALM;
use tessera_migrate::Plan;
use tessera_migrate::plan::ResolverDefinition;
use tessera_migrate::report::Kind;

/// The setting that stores [`History::migrated`] as JSON.
const SETTING: &str = "MigratedConfiguration";

pub(super) struct History {
    /// The items of earlier runs. The value is the number of users for a managed resolver, and otherwise 0.
    migrated: BTreeMap<String, usize>,
    /// The items of this run.
    planned: BTreeSet<String>,
}

impl History {
    /// Loads the history, and removes the items that were migrated and then deleted from the plan.
    pub(super) async fn skip_deleted(client: &Client, plan: &mut Plan) -> anyhow::Result<Self> {
        let stored = client.config().await?.remove(SETTING);
        let migrated: BTreeMap<String, usize> = serde_json::from_str(stored.as_deref().unwrap_or("{}"))
            .with_context(|| format!("the setting {SETTING} is corrupt; delete it and run again"))?;
        let (existing, mut planned) = (existing_items(client).await?, BTreeSet::new());
        let mut keep = |item: String, kind, report_name: &str| {
            if migrated.contains_key(&item) && !existing.contains(&item) {
                plan.report
                    .entry(kind, report_name)
                    .note(format!("{item} was deleted in Tessera and is not created again"));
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
            let name = format!("{}/{}", provider.sends.name(), provider.name);
            keep(item(Kind::Provider, &name), Kind::Provider, &name)
        });
        plan.settings.retain(|key, _| keep(item(Kind::Setting, key), Kind::Setting, key));
        Ok(Self { migrated, planned })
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
                self.migrated.insert(item(Kind::Resolver, &resolver.name), users.expose().lines().count());
            }
        }
        if self.migrated != before {
            client.set_config(SETTING, &serde_json::to_string(&self.migrated)?, None).await?;
        }
        Ok(())
    }
}

fn item(kind: Kind, name: &str) -> String {
    format!("{}:{name}", kind.name())
}

fn admin_realm_member(resolver: &str) -> String {
    item(Kind::Realm, &format!("{ADMIN_REALM}/{resolver}"))
}

async fn existing_items(client: &Client) -> anyhow::Result<BTreeSet<String>> {
    let mut items: BTreeSet<String> =
        client.config().await?.keys().map(|key| item(Kind::Setting, key)).collect();
    items.extend(client.list_resolvers().await?.iter().map(|resolver| item(Kind::Resolver, &resolver.name)));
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
