//! Tries the logins of the users whom the cluster finds in the plan's resolvers.

use std::collections::BTreeSet;

use tessera_client::{Client, ClientError};
use tessera_core::resolver::resolver_name::{LOCAL_ADMIN_RESOLVER, type_name};
use tessera_migrate::Plan;
use tessera_migrate::plan::ResolverDefinition;
use tessera_migrate::report::Kind;

use crate::command::timestamp;

/// Prefers a resolver that the cluster already has, because a run keeps it.
pub(super) async fn list_users(client: &Client, plan: &mut Plan) -> Result<(), ClientError> {
    let existing = client.list_resolvers().await?;
    let names: BTreeSet<&String> = plan.realms.values().flatten().collect();
    for name in names.into_iter().filter(|name| *name != LOCAL_ADMIN_RESOLVER) {
        let planned = plan.resolvers.iter().find(|planned| planned.name == *name);
        let mut definition = Vec::new();
        match planned.map(|planned| &planned.definition) {
            Some(ResolverDefinition::Managed(_)) => continue,
            Some(ResolverDefinition::External { kind, parameters })
                if existing.iter().all(|stored| stored.name != *name) =>
            {
                definition.push(("type", type_name(*kind)));
                definition.extend(parameters.iter().map(|(key, value)| (key.as_str(), value.expose())));
            }
            Some(ResolverDefinition::External { .. }) | None => {}
        }
        let listing = client.migration_users(name, &definition).await.ok();
        // The resolver's own test says what is wrong with it.
        if listing.as_ref().is_none_or(|listing| !listing.complete) {
            plan.report
                .entry(Kind::Resolver, planned.map_or(name, |planned| &planned.old_name))
                .note("not all users could be listed, so the report may name some by ID or not at all");
        }
        plan.users.extend(listing.map(|listing| (name.clone(), listing)));
    }
    Ok(())
}

pub(super) fn try_all(plan: &mut Plan) {
    tessera_migrate::try_logins(plan, timestamp::now());
    plan.users.clear();
}
