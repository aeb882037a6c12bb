//! Translates privacyIDEA's policies. Each action becomes [`rules`], and the rules of one policy that share their
//! scope, conditions and priority become one Tessera policy.

mod actions;
mod attributes;
mod conditions;
mod forbidden_types;
mod losses;
mod name_lists;
mod old_server;
mod overlaps;
mod rules;
mod source;
#[cfg(test)]
mod tests;
mod users;

use std::collections::{BTreeMap, BTreeSet};

use tessera_core::policy::Scope;
use tessera_core::policy::catalogue::authorization::PRIORITY;
use tessera_core::record::PolicyV1;

pub(super) use self::forbidden_types::ForbiddenTypes;
use self::old_server::OldServer;
use self::rules::{OWNER_SCOPES, PushRank, Rule};
use self::source::SourcePolicy;
use super::directory::Directory;
use super::servers::Servers;
use crate::database::{Database, Row};
use crate::error::MigrationError;
use crate::names::policy_name;
use crate::plan::Plan;
use crate::policies::{format_action, global_policy};
use crate::report::{Direction, Kind, Logins};

const PUSH_DEFAULT: &str = "migration_push_confirmation";

pub(super) async fn read(
    database: &mut Database,
    directory: &Directory,
    servers: &Servers,
    plan: &mut Plan,
) -> Result<ForbiddenTypes, MigrationError> {
    let old = OldServer::read(database, directory, servers).await?;
    let conditions = database.rows("policycondition").await?;
    Ok(translate(&database.rows("policy").await?, &conditions, &old, plan))
}

fn translate(rows: &[Row], conditions: &[Row], old: &OldServer<'_>, plan: &mut Plan) -> ForbiddenTypes {
    let policies: Vec<_> = rows.iter().map(|row| SourcePolicy::new(row, conditions, old)).collect();
    let mut rules = Vec::new();
    for policy in &policies {
        let entry = plan.report.entry(Kind::Policy, policy.name);
        rules.extend(rules::translate(policy, &policies, old, entry));
        if !policy.is_active {
            continue;
        }
        if policy.decides_logins() && Logins::is_client_condition(policy.row.text("client")) {
            let step = "add the nodes to the old server's OverrideAuthorizationClient";
            plan.report.add_address_rule(policy.name, policy.logins(), &[step]);
        }
        if policy.scope == "admin" {
            plan.policies
                .restricted_scopes
                .extend([[Scope::Admin, Scope::Audit, Scope::System], OWNER_SCOPES].concat());
        }
        if policy.accepts_all_unknown_users() {
            plan.add_setting("PassOnUserNotFound", "True", false);
        }
    }
    let rules = overlaps::resolve(&rules, &mut plan.report);
    for policy in &policies {
        add(policy, &rules, plan);
    }
    if old.has_tokens("push")
        || old.has_tokens("edupush")
        || rules.iter().any(|rule| rule.name.starts_with("push"))
    {
        add_push_default(old, plan);
    }
    if !policies.iter().any(|policy| policy.is_active && policy.scope == "user") {
        let reason = "without a user policy, privacyIDEA allows users everything, but Tessera allows nothing";
        plan.report.entry(Kind::Feature, "self-service").mark_left_out(reason);
    }
    ForbiddenTypes::new(&policies, old)
}

/// Names the realms, so that the cluster's other realms keep Tessera's safer default.
fn add_push_default(old: &OldServer<'_>, plan: &mut Plan) {
    let action = format!("push_confirmation=plain, {}={}", PRIORITY.name, PushRank::Default as i64);
    let record =
        PolicyV1 { realm: old.realm_list().into(), ..global_policy(Scope::Authentication, &action, "*") };
    let entry = plan.report.entry(Kind::Policy, PUSH_DEFAULT);
    match plan.policies.add(PUSH_DEFAULT, PUSH_DEFAULT, record) {
        Ok(()) => entry.translate_to(PUSH_DEFAULT).note("added so that one tap still confirms a push login"),
        Err(reason) => entry
            .mark_left_out(reason)
            .affect(Direction::MayReject, Logins::with_token_types(&["push", "edupush"])),
    };
}

/// Returns a policy's records, each with the suffix of its name.
fn to_records(policy: &SourcePolicy<'_>, rules: &[Rule<'_>]) -> Vec<(String, PolicyV1)> {
    let mut groups: BTreeMap<(Scope, Option<&str>), Vec<&Rule<'_>>> = BTreeMap::new();
    for rule in rules.iter().filter(|rule| rule.policy.name == policy.name) {
        let is_separate = rule.conditions != policy.conditions.record
            || rule.priority.is_some_and(|own| own != policy.priority);
        groups.entry((rule.scope, is_separate.then_some(&rule.name))).or_default().push(rule);
    }
    let has_several_scopes = groups.keys().map(|key| key.0).collect::<BTreeSet<_>>().len() > 1;
    let mut records = Vec::new();
    let mut previous = None;
    for ((scope, separate), rules) in groups {
        let Some(first) = rules.first() else { continue };
        let mut actions: BTreeSet<String> =
            rules.iter().map(|rule| format_action(&rule.name, &rule.value)).collect();
        actions.extend(
            rules.iter().find_map(|rule| rule.priority).map(|number| format!("{}={number}", PRIORITY.name)),
        );
        let is_additional = previous.replace(scope) == Some(scope);
        let parts = [has_several_scopes.then(|| scope.name()), separate.filter(|_| is_additional)];
        let suffix =
            parts.into_iter().flatten().flat_map(|part| ["_", part]).collect::<String>().replace('.', "_");
        let action = Vec::from_iter(actions).join(", ").into();
        records.push((suffix, PolicyV1 { scope: scope.name().into(), action, ..first.conditions.clone() }));
    }
    records
}

fn add(policy: &SourcePolicy<'_>, rules: &[Rule<'_>], plan: &mut Plan) {
    let entry = plan.report.entry(Kind::Policy, policy.name);
    let records = to_records(policy, rules);
    if records.iter().any(|(_, record)| *record.scope == *Scope::Admin.name() && !record.client.is_empty()) {
        entry.mark_partial("Tessera ignores the client address in the admin scope").weakens_security |=
            policy.is_active;
    }
    if records.is_empty() && !entry.is_loss() {
        entry.translate_to("no policy needed");
    }
    for (suffix, record) in records {
        let name = policy_name(policy.name) + &suffix;
        match plan.policies.add(policy.name, &name, record) {
            Ok(()) => {
                entry.translate_to(name);
            }
            Err(reason) => {
                policy.announce(entry, &reason, Direction::Either, policy.logins());
                entry.mark_left_out(reason);
            }
        }
    }
}
