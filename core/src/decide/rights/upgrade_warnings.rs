//! Reports operations that previously required no permission and are denied after an upgrade.

use std::collections::BTreeSet;

use crate::policy::catalogue::{access, admin};
use crate::policy::{Policy, PolicySet, Scope};
use crate::text::shell::shell_quote;
use crate::user::PolicyName;

/// Returns messages that describe the access lost by upgrading from a version without the `cluster` scope.
///
/// This covers cluster operations and token changes that previously required no permission. There is one message per
/// affected policy, with the command that restores access. Administrators who appear in no policy are not listed. An
/// extra message is added if no administrator could manage the cluster.
#[must_use]
pub fn lost_access_warnings(policies: &PolicySet) -> Vec<String> {
    let mut messages = lost_cluster_access(policies);
    messages.extend(lost_token_access_warnings(policies));
    messages
}

/// Reports administrators who have neither full `system` access nor a `cluster` policy.
fn lost_cluster_access(policies: &PolicySet) -> Vec<String> {
    if !policies.limits_administrators() {
        return Vec::new();
    }
    let mut cluster_admins = Grantees::from_policies(policies_granting(policies, Scope::Cluster, None));
    let readers =
        Grantees::from_policies(policies_granting(policies, Scope::System, Some(access::READ.name)));
    let writers =
        Grantees::from_policies(policies_granting(policies, Scope::System, Some(access::WRITE.name)));
    cluster_admins.0.extend(readers.0.iter().filter(|name| writers.has(name)));
    cluster_admins.0.extend(writers.0.iter().filter(|name| readers.has(name)));
    let mut messages = Vec::new();
    if cluster_admins.0.is_empty() {
        let command = command(policies, "cluster", &["--scope cluster", "--action '*'", "--admin '*'"]);
        messages.push(format!(
            "administrators can no longer run cluster operations such as backups or adding nodes; to restore \
             their access: {command}"
        ));
    }
    let mut reported = BTreeSet::new();
    for policy in admin_policies(policies) {
        let Some(users) = cluster_admins.missing_names(&policy.fields.user) else { continue };
        if !reported.insert(users.clone()) {
            continue;
        }
        let admin = format!("--admin {}", shell_quote(&users));
        let preferred_name = format!("{}_cluster", policy.name);
        let command = command(policies, &preferred_name, &["--scope cluster", "--action '*'", &admin]);
        messages.push(format!(
            "policy {}: {users} can no longer run cluster operations such as backups or adding nodes; to allow it: \
             {command}",
            policy.name
        ));
    }
    messages
}

/// Reports administrators who have realm permissions but lack the `set` permission.
fn lost_token_access_warnings(policies: &PolicySet) -> Vec<String> {
    let mut messages = Vec::new();
    for policy in admin_policies(policies).filter(|policy| policy.scope == Some(Scope::Admin)) {
        let realms = names(&policy.fields.realm);
        let set_policies = || policies_granting(policies, Scope::Admin, Some(admin::SET.name));
        let realm_policies = set_policies().filter(|other| {
            let other_realms = names(&other.fields.realm);
            other_realms.contains("*") || other_realms.is_superset(&realms)
        });
        let Some(users) = Grantees::from_policies(realm_policies).missing_names(&policy.fields.user) else {
            continue;
        };
        // A policy for specific users overrides the wildcard policies, so it must also include the realms of those
        // policies.
        let wildcard_policies = set_policies().filter(|other| names(&other.fields.user).contains("*"));
        let realms: BTreeSet<&str> = realms
            .into_iter()
            .chain(wildcard_policies.flat_map(|other| names(&other.fields.realm)))
            .collect();
        let realms: Vec<&str> = realms.into_iter().collect();
        let realm = format!("--realm {}", shell_quote(&realms.join(", ")));
        let admin = format!("--admin {}", shell_quote(&users));
        let preferred_name = format!("{}_set", policy.name);
        let command = command(policies, &preferred_name, &["--scope admin", "--action set", &realm, &admin]);
        messages.push(format!(
            "policy {}: {users} can no longer change token descriptions, phone numbers, validity or counters; to \
             allow it: {command}",
            policy.name
        ));
    }
    messages
}

fn admin_policies(policies: &PolicySet) -> impl Iterator<Item = &Policy> {
    let scopes = Scope::ALL.into_iter().filter(|scope| scope.applies_to_administrators());
    scopes.flat_map(|scope| policies_granting(policies, scope, None))
}

/// Returns the active policies in a scope that grant `action`, or any action if it is `None`.
fn policies_granting<'a>(
    policies: &'a PolicySet,
    scope: Scope,
    action: Option<&'a str>,
) -> impl Iterator<Item = &'a Policy> {
    let grants = move |policy: &&Policy| match action {
        Some(action) => policy.grants(action),
        None => policy.parsed_actions().is_ok_and(|items| items.iter().any(|(key, _)| policy.grants(key))),
    };
    policies
        .iter()
        .map(AsRef::as_ref)
        .filter(move |policy: &&Policy| policy.fields.active && policy.scope == Some(scope))
        .filter(grants)
}

/// The administrators listed in a set of policies. A user list that contains exclusions is not split, and counts as a
/// single name.
struct Grantees<'a>(BTreeSet<&'a str>);

impl<'a> Grantees<'a> {
    fn from_policies(policies: impl Iterator<Item = &'a Policy>) -> Self {
        Self(policies.flat_map(|policy| Self::parse_names(&policy.fields.user)).collect())
    }

    fn parse_names(users: &str) -> BTreeSet<&str> {
        let names = names(users);
        if names.iter().any(|name| name.starts_with(['-', '!'])) {
            BTreeSet::from([users.trim()])
        } else {
            names
        }
    }

    fn has(&self, name: &str) -> bool {
        self.0.contains("*") || self.0.contains(name)
    }

    /// Returns the names in `users` that are not in this set.
    fn missing_names(&self, users: &str) -> Option<String> {
        let missing: Vec<&str> =
            Self::parse_names(users).into_iter().filter(|name| !self.has(name)).collect();
        (!missing.is_empty()).then(|| missing.join(", "))
    }
}

/// Splits a comma-separated policy field.
fn names(column: &str) -> BTreeSet<&str> {
    column.split(',').map(str::trim).filter(|name| !name.is_empty()).collect()
}

/// Builds the CLI command that creates a policy. Picks a different policy name if `preferred_name` is taken.
fn command(policies: &PolicySet, preferred_name: &str, columns: &[&str]) -> String {
    let sanitize = |c: char| if c.is_ascii_alphanumeric() { c } else { '_' };
    let mut name: String = preferred_name.chars().map(sanitize).collect();
    while policies.get(&PolicyName::from(name.as_str())).is_some() {
        name.push('_');
    }
    format!("tessera policy set {name} {}", columns.join(" "))
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::record::PolicyV1;

    /// Compiles policies given as `[name, scope, action, realm, user]`.
    fn compile(policies: &[[&str; 5]]) -> PolicySet {
        PolicySet::compile(policies.iter().map(|[name, scope, action, realm, user]| {
            let record = PolicyV1 {
                scope: (*scope).into(),
                action: (*action).into(),
                realm: (*realm).into(),
                user: (*user).into(),
                ..PolicyV1::default()
            };
            (PolicyName::from(*name), Arc::new(record))
        }))
    }

    fn suggested_commands(policies: &[[&str; 5]]) -> Vec<String> {
        let messages = lost_access_warnings(&compile(policies));
        let command = |text: String| text.split_once(": tessera policy set ").unwrap().1.to_owned();
        messages.into_iter().map(command).collect()
    }

    const ROOT_POLICY: [&str; 5] = ["root", "system", "*", "*", "admin"];

    #[test]
    fn no_warnings_for_unrestricted_administrators() {
        let users = ["pins", "authentication", "otppin=1", "*", "*"];
        let tokens = ["tokens", "admin", "*", "*", "admin"];
        let read = ["reader", "system", "read", "*", "eve, bob"];
        let write = ["writer", "system", "write", "*", "bob, eve"];
        for policies in [&[][..], &[users], &[ROOT_POLICY], &[ROOT_POLICY, tokens], &[read, write]] {
            assert!(lost_access_warnings(&compile(policies)).is_empty(), "{policies:?}");
        }
    }

    #[test]
    fn suggests_a_command_per_affected_policy() {
        let helpdesk = ["helpdesk", "admin", "enable, set=false", "Office", "eve, *@helpdesk"];
        assert_eq!(
            suggested_commands(&[ROOT_POLICY, helpdesk]),
            [
                "helpdesk_cluster --scope cluster --action '*' --admin '*@helpdesk, eve'",
                "helpdesk_set --scope admin --action set --realm office --admin '*@helpdesk, eve'",
            ]
        );
        let cluster_policy = ["orders", "cluster", "backup", "*", "eve"];
        let set = ["set", "admin", "set", "office, lab", "*@helpdesk"];
        assert_eq!(
            suggested_commands(&[ROOT_POLICY, helpdesk, cluster_policy, set]),
            [
                "helpdesk_cluster --scope cluster --action '*' --admin '*@helpdesk'",
                "helpdesk_set --scope admin --action set --realm office --admin eve",
            ]
        );
    }

    #[test]
    fn cluster_lockout_is_reported_first() {
        let auditor = ["see", "audit", "view", "*", "o'neill, !bob"];
        assert_eq!(
            suggested_commands(&[auditor, ["cluster", "authentication", "otppin=1", "*", "*"]]),
            [
                "cluster_ --scope cluster --action '*' --admin '*'",
                r"see_cluster --scope cluster --action '*' --admin 'o'\''neill, !bob'",
            ]
        );
    }

    /// A user-specific policy for one realm would shadow the wildcard policy for another realm.
    #[test]
    fn suggestion_preserves_wildcard_grants() {
        let all = ["all", "admin", "set", "lab", "*"];
        let eve = ["eve", "admin", "enable", "office", "eve"];
        let cluster_policy = ["orders", "cluster", "read", "*", "*"];
        assert_eq!(
            suggested_commands(&[ROOT_POLICY, cluster_policy, all, eve]),
            ["eve_set --scope admin --action set --realm 'lab, office' --admin eve"]
        );
    }

    /// The suggested policies are valid and restore all access.
    #[test]
    fn suggested_commands_restore_access() {
        let before = [
            ["helpdesk", "admin", "enable", "office", "eve"],
            ["see", "audit", "view", "*", "bob"],
            ["read", "system", "read", "*", "*"],
        ];
        assert_eq!(lost_access_warnings(&compile(&before)).len(), 5);
        let after =
            [["cluster", "cluster", "*", "*", "*"], ["helpdesk_set", "admin", "set", "office", "eve"]];
        assert!(lost_access_warnings(&compile(&[&before[..], &after[..]].concat())).is_empty());
    }
}
