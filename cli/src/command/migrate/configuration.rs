//! Writes resolvers, realms, providers and settings.

use tessera_client::migration::MigrateAdmins;
use tessera_client::{ErrorKind, ImportedUsers};
use tessera_core::resolver::resolver_name::{ADMIN_REALM, type_name};
use tessera_migrate::Plan;
use tessera_migrate::plan::{ManagedUsers, ResolverDefinition};
use tessera_migrate::report::{Direction, Kind, Logins, Report};

use crate::command::prelude::*;

pub(super) async fn import_users(
    client: &Client,
    resolver: &str,
    users: &ManagedUsers,
    dry_run: bool,
) -> Result<ImportedUsers, ClientError> {
    let mapping = Value::from_iter(ManagedUsers::COLUMNS.into_iter().zip(1..)).to_string();
    let mut parameters = vec![("resolver", resolver), ("delimiter", ","), ("column_mapping", &mapping)];
    parameters.extend(users.ignores_case.then_some(("ignore_case", "true")));
    parameters.extend(dry_run.then_some(("dryrun", "true")));
    client.import_users(&parameters, "users.csv", users.file.expose().as_bytes()).await
}

pub(super) async fn write_resolvers(client: &Client, plan: &Plan) -> anyhow::Result<()> {
    for resolver in &plan.resolvers {
        let name = &resolver.name;
        let written = match &resolver.definition {
            ResolverDefinition::Managed(users) => import_users(client, name, users, false).await.map(drop),
            ResolverDefinition::External { kind, parameters } => {
                let parameters: Vec<_> =
                    parameters.iter().map(|(key, value)| (key.as_str(), value.expose())).collect();
                client.set_resolver(name, type_name(*kind), None, &parameters).await
            }
        };
        written.with_context(|| {
            format!("failed to create the resolver {name} (you can create it yourself and run again)")
        })?;
    }
    Ok(())
}

/// Separates the server's rejection of an item, the inner error, from a failure to get an answer.
pub(super) fn split_rejection<T>(result: Result<T, ClientError>) -> Result<Result<T, String>, ClientError> {
    match result {
        Err(ClientError::Api { message, kind, .. }) if kind != Some(ErrorKind::Unavailable) => {
            Ok(Err(message))
        }
        other => other.map(Ok),
    }
}

/// Reports that a resolver, realm, provider or setting will not be the same as on the old server.
pub(super) fn report_difference(report: &mut Report, kind: Kind, name: &str, cause: impl Into<String>) {
    let (direction, logins) = match (kind, name.split_once('/')) {
        // A provider's name starts with its channel, which is also the type of the tokens that use it.
        (Kind::Provider, Some((channel, _))) => (Direction::MayReject, Logins::with_token_types(&[channel])),
        (Kind::Realm, _) => (Direction::Either, Logins::in_realm(name)),
        (Kind::Resolver, _) => (Direction::Either, Logins::in_resolver(name)),
        _ => (Direction::Either, Logins::all()),
    };
    report.entry(kind, name).mark_left_out(cause).affect(direction, logins);
}

async fn resolver_specs(client: &Client, names: &[String]) -> anyhow::Result<Vec<String>> {
    let resolvers = client.list_resolvers().await?;
    let spec = |name: &String| {
        let resolver = resolvers.iter().find(|resolver| resolver.name == *name);
        resolver
            .map(|resolver| resolver.spec.clone())
            .with_context(|| format!("the resolver {name} does not exist"))
    };
    names.iter().map(spec).collect()
}

pub(super) async fn write_realms(client: &Client, plan: &Plan) -> anyhow::Result<()> {
    for (name, resolvers) in plan.realms.iter().filter(|(name, _)| *name != ADMIN_REALM) {
        let specs = resolver_specs(client, resolvers).await?;
        let specs: Vec<&str> = specs.iter().map(String::as_str).collect();
        client.set_realm(name, &specs).await.with_context(|| format!("failed to write the realm {name}"))?;
    }
    if let Some(name) = &plan.default_realm {
        anyhow::ensure!(client.set_default_realm(name).await?, "failed to make {name} the default realm");
    }
    Ok(())
}

/// Adds the migrated resolvers to the administrators' realm instead of replacing its resolvers, so that the cluster's
/// own administrators keep their access.
pub(super) async fn extend_admin_realm(client: &Client, plan: &Plan) -> anyhow::Result<()> {
    let Some(resolvers) = plan.realms.get(ADMIN_REALM) else { return Ok(()) };
    let realm = client.list_realms().await?.into_iter().find(|realm| realm.is_admin).unwrap_or_default();
    let mut added = resolver_specs(client, resolvers).await?;
    added.retain(|spec| !realm.resolvers.contains(spec));
    if !added.is_empty() {
        client
            .run_with_file(
                &MigrateAdmins {
                    resolvers: Some([realm.resolvers, added].concat().join(",")),
                    dry_run: false,
                },
                &[(); 0],
            )
            .await
            .context("failed to write the admin realm")?;
    }
    Ok(())
}

/// Writes the providers and settings. Items that the server rejects are reported as left out.
pub(super) async fn write_providers_and_settings(client: &Client, plan: &mut Plan) -> anyhow::Result<()> {
    let mut record = |kind, name: &str, result: Result<(), ClientError>| {
        split_rejection(result).map(|written| {
            written.unwrap_or_else(|cause| report_difference(&mut plan.report, kind, name, cause));
        })
    };
    for provider in &plan.providers {
        record(Kind::Provider, &provider.full_name(), client.set_provider(provider).await)?;
    }
    for (key, setting) in &plan.settings {
        let value_type = setting.is_secret.then_some("password");
        record(Kind::Setting, key, client.set_config(key, setting.value.expose(), value_type).await)?;
    }
    Ok(())
}
