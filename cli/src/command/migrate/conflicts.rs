//! Compares the plan with the cluster's configuration. Existing resolvers, realms and providers are never overwritten.

use std::collections::BTreeMap;

use serde_json::Value;
use tessera_client::migration::GetMigrationStatus;
use tessera_client::{Client, NewProvider, Provider, ProviderType, ResolverDetail};
use tessera_core::configuration::fields::secret_masking::{self, resolver_syntax};
use tessera_core::configuration::fields::{by_key, resolver};
use tessera_core::resolver::resolver_name::{ADMIN_REALM, type_name};
use tessera_core::settings;
use tessera_core::settings::masking::{Syntax, mask};
use tessera_migrate::Plan;
use tessera_migrate::plan::{KEY_PAIR_FINGERPRINT, ResolverDefinition, Setting, is_key_pair_setting};
use tessera_migrate::report::{Direction, Kind, Logins, Report};

use super::configuration::{import_users, report_difference};
use super::earlier_runs::EarlierRuns;
use crate::output::to_plain_text;

const SECRETS_NOT_COMPARED: &str = "already exists in Tessera; any secrets are neither compared nor updated";

/// Removes the items that were deleted in Tessera from the plan, and all references to missing items.
pub(super) async fn resolve_references(client: &Client, plan: &mut Plan) -> anyhow::Result<EarlierRuns> {
    let earlier_runs = EarlierRuns::skip_deleted(client, plan).await?;
    plan.drop_dangling_references(
        client.list_resolvers().await?.into_iter().map(|resolver| resolver.name).collect(),
    );
    Ok(earlier_runs)
}

/// Removes from the plan any items that the cluster already has, and reports those that differ.
pub(super) async fn skip_existing(
    client: &Client,
    plan: &mut Plan,
    earlier_runs: &EarlierRuns,
) -> anyhow::Result<()> {
    // The configuration is written before the first token, so existing tokens mean that this is a repeat run. In that
    // case, the operator's changes take precedence.
    let is_repeat = client.run(&GetMigrationStatus).await?.tokens > 0;
    skip_resolvers(client, plan, earlier_runs).await?;
    for realm in client.list_realms().await?.into_iter().filter(|realm| !realm.is_admin) {
        let planned = plan.realms.remove(&realm.name);
        if realm.is_default
            && (is_repeat || planned.is_none())
            && plan.default_realm.take().is_none_or(|name| name != realm.name)
        {
            let reason = format!("Tessera keeps its default realm {}", realm.name);
            report_difference(&mut plan.report, Kind::Setting, "DefaultRealm", reason);
        }
        let members = realm.resolvers.iter().filter_map(|spec| spec.rsplit('.').next());
        if planned.is_some_and(|planned| members.ne(planned)) {
            let reason = "the realm already exists in Tessera with different resolvers";
            report_difference(&mut plan.report, Kind::Realm, &realm.name, reason);
        }
    }
    if let Some(resolvers) = plan.realms.get(ADMIN_REALM) {
        let note = format!(
            "the users of {} can log in as administrators with a token in this realm; for a link, run: \
             tessera token invite LOGIN --realm {ADMIN_REALM} --print",
            resolvers.join(", ")
        );
        plan.report
            .entry(Kind::Realm, ADMIN_REALM)
            .note(note)
            .announce(Direction::MayReject, Logins::in_realm(ADMIN_REALM));
    }
    for sends in ProviderType::ALL {
        for existing in client.list_providers(sends).await? {
            for planned in plan
                .providers
                .extract_if(.., |planned| planned.sends == sends && planned.name == existing.name)
            {
                let name = planned.full_name();
                if is_same_provider(&planned, &existing) {
                    plan.report.entry(Kind::Provider, &name).note(SECRETS_NOT_COMPARED);
                } else {
                    let reason = "Tessera keeps its own, different provider with this name";
                    report_difference(&mut plan.report, Kind::Provider, &name, reason);
                }
            }
        }
    }
    skip_settings(&client.config().await?, is_repeat, plan);
    Ok(())
}

async fn skip_resolvers(client: &Client, plan: &mut Plan, earlier_runs: &EarlierRuns) -> anyhow::Result<()> {
    let existing = client.list_resolvers().await?;
    for planned in std::mem::take(&mut plan.resolvers) {
        let Some(stored) = existing.iter().find(|stored| stored.name == planned.name) else {
            plan.resolvers.push(planned);
            continue;
        };
        let is_same = match &planned.definition {
            ResolverDefinition::Managed(users) if stored.readonly => {
                let changes = import_users(client, &planned.name, users, true).await?;
                let revives_users = !changes.created.is_empty()
                    && changes.unchanged.len() < earlier_runs.user_count(&planned.name);
                let keeps_users = changes.modified.is_empty() && changes.deleted.is_empty() && !revives_users;
                if keeps_users && !changes.created.is_empty() {
                    plan.resolvers.push(planned);
                    continue;
                }
                keeps_users
            }
            definition @ (ResolverDefinition::Managed(_) | ResolverDefinition::External { .. }) => client
                .resolver(&planned.name)
                .await?
                .is_some_and(|stored| has_same_parameters(definition, &stored)),
        };
        if !is_same {
            let reason = "a different resolver with this name exists in Tessera; its user IDs must identify the same users";
            report_difference(&mut plan.report, Kind::Resolver, &planned.old_name, reason);
        } else if !stored.readonly {
            plan.report.entry(Kind::Resolver, &planned.old_name).note(SECRETS_NOT_COMPARED);
        }
    }
    Ok(())
}

fn is_same_provider(planned: &NewProvider, stored: &Provider) -> bool {
    let Ok(mut config) = serde_json::from_str::<Value>(planned.config.expose()) else { return false };
    secret_masking::mask(&mut config);
    planned.class == stored.class
        && planned.timeout == stored.timeout
        && (stored.is_default || !planned.is_default)
        && serde_json::from_str::<Value>(&stored.config).is_ok_and(|stored| stored == config)
}

/// Ignores passwords, which the server does not reveal, and empty parameters, which it replaces with defaults.
fn has_same_parameters(planned: &ResolverDefinition, stored: &ResolverDetail) -> bool {
    let ResolverDefinition::External { kind, parameters } = planned else { return false };
    let has_lost_filter = parameters.get("Where").is_none_or(tessera_client::Secret::is_empty)
        && stored.parameters.get("Where").and_then(Value::as_str).is_some_and(|filter| !filter.is_empty());
    type_name(*kind) == stored.kind
        && !has_lost_filter
        && parameters.iter().all(|(key, value)| {
            value.is_empty()
                || by_key(resolver::fields(*kind), key).is_some_and(|field| field.is_secret())
                || stored.parameters.get(key).is_some_and(|stored| {
                    to_plain_text(stored)
                        .eq_ignore_ascii_case(&mask(value.expose().trim(), resolver_syntax(key)))
                })
        })
}

fn skip_settings(stored: &BTreeMap<String, String>, is_repeat: bool, plan: &mut Plan) {
    if stored.get("policy_time_zone").is_none_or(String::is_empty) {
        plan.policies.report_unknown_time_zone(&mut plan.report);
    }
    for key in ["PassOnUserNotFound", "PassOnUserNoToken"] {
        if !plan.settings.contains_key(key)
            && stored.get(key).is_some_and(|value| is_same_value(key, "True", value))
        {
            report_difference(&mut plan.report, Kind::Setting, key, "turned on only in Tessera");
        }
    }
    let fingerprint = plan.settings.get(KEY_PAIR_FINGERPRINT).map(|setting| setting.value.expose());
    let has_other_key_pair = stored.keys().any(|key| is_key_pair_setting(key))
        && stored.get(KEY_PAIR_FINGERPRINT).map(String::as_str) != fingerprint;
    if has_other_key_pair {
        plan.settings.remove(KEY_PAIR_FINGERPRINT);
    }
    plan.settings.retain(|key, setting| {
        if has_other_key_pair && is_key_pair_setting(key) {
            let reason =
                "Tessera keeps its own key pair, so migrated QR and push tokens must be paired again";
            plan.report
                .entry(Kind::Setting, key)
                .mark_left_out(reason)
                .affect(Direction::MayReject, Logins::with_token_types(&["qr", "push"]));
            return false;
        }
        let Some(current) = stored.get(key) else { return true };
        if is_repeat && setting.is_secret {
            plan.report.entry(Kind::Setting, key).note(SECRETS_NOT_COMPARED);
        } else if is_repeat && !is_same_value(key, setting.value.expose(), current) {
            let reason =
                "the old server has a different value, and Tessera keeps its own; see `tessera config set`";
            report_difference(&mut plan.report, Kind::Setting, key, reason);
        } else if !is_repeat {
            report_replacement(key, setting, current, &mut plan.report);
        }
        !is_repeat && current != setting.value.expose()
    });
}

/// Notes that a first run overwrites a value other than the default.
fn report_replacement(key: &str, planned: &Setting, current: &str, report: &mut Report) {
    let is_default = settings::find(key).is_some_and(|spec| spec.default == current);
    if is_default || is_same_value(key, planned.value.expose(), current) {
        return;
    }
    let value = if planned.is_secret {
        "secret".to_owned()
    } else {
        format!("value '{}'", mask(current, Syntax::Text))
    };
    report
        .entry(Kind::Setting, key)
        .note(format!("the old server's value or default replaces Tessera's {value}"));
}

/// Ignores differences in spelling, such as `true` and `True`.
fn is_same_value(key: &str, planned: &str, stored: &str) -> bool {
    let planned = settings::stored_value(key, planned);
    let meaning = |value: &str| settings::find(key)?.effective(Some(value));
    planned == stored
        || mask(&planned, Syntax::Text) == stored
        || meaning(&planned).is_some_and(|value| Some(value) == meaning(stored))
}
