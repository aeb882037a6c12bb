//! Global permissions, which are independent of realms: configuration, audit log, tools, monitoring and cluster.

use super::super::policy_lookup::{PolicyTarget, subject};
use crate::decide::prelude::*;
use crate::decision::facts::is_api_key;
use crate::policy::catalogue::{Action, access, cluster, definitions};

/// The permission that a call requires. Every entry in the API route table specifies one.
#[derive(Clone, Copy, Debug)]
pub enum Right {
    /// A session is enough, because the call affects only the caller or returns nothing confidential.
    Session,
    /// The request performs its own permission check, usually because the realms involved are only known while it is
    /// being handled.
    CheckedByRequest,
    /// A global permission, checked by [`Permission`] before the call is processed.
    Global(&'static Action<bool>),
}

impl Right {
    /// Returns true if this route permission is consistent with the system permission that the request needs.
    #[must_use]
    pub fn covers(self, needed: SystemRight) -> bool {
        match self {
            Self::Session => false,
            Self::CheckedByRequest => true,
            Self::Global(action) => (action.scope, action.name) == (Scope::System, needed.action().name),
        }
    }
}

/// Checks that the caller has a global permission.
#[derive(Clone, Copy, Debug)]
pub struct Permission(pub &'static Action<bool>);

impl Request for Permission {
    type Reply = ();
    const AUDITED: bool = false;
    const NEEDS_READ_BARRIER: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<(), Stop> {
        require(cx, self.0)
    }
}

pub(crate) fn require(cx: &mut Context<'_>, action: &Action<bool>) -> Result<(), Stop> {
    if is_granted(cx, action)? {
        return Ok(());
    }
    Err(Refusal::NotAllowed(text!(error_do_not_permission_action_inline, action = describe_action(action)))
        .into())
}

fn describe_action(action: &Action<bool>) -> String {
    let Action { scope, name, .. } = action;
    match (scope, *name == cluster::READ.name) {
        (Scope::System, _) => format!("{name} the system configuration"),
        (Scope::Audit, _) => "view the audit log".to_owned(),
        (Scope::Tools, _) => format!("use the tool '{name}'"),
        (Scope::Cluster, false) => format!("manage the cluster: {scope}/{name}"),
        _ => format!("view {scope}/{name}"),
    }
}

/// Returns true if the caller has a global permission. A scope with no active policies grants everything.
fn is_granted(cx: &mut Context<'_>, action: &Action<bool>) -> Result<bool, Stop> {
    let configuration = cx.view.configuration();
    if action.scope == Scope::Cluster {
        return has_cluster_right(cx, action.name);
    }
    if !configuration.policies.has_active_policy(action.scope) {
        return Ok(true);
    }
    let Some(administrator) = &cx.facts.caller.administrator else { return Ok(false) };
    let subject = subject(cx, PolicyTarget::administrator(administrator))?;
    configuration.policies.is_set(action.scope, action.name, &subject, cx)
}

/// Returns true if the caller has a permission in scope `cluster`.
///
/// This scope is enforced as soon as any administrator scope has an active policy, so that restrictions configured
/// before the `cluster` scope was introduced still apply. Administrators with read and write access to the
/// configuration are always allowed, since they could edit the policies anyway. API keys are limited by their own
/// scopes instead.
pub(crate) fn has_cluster_right(cx: &mut Context<'_>, action: &str) -> Result<bool, Stop> {
    let configuration = cx.view.configuration();
    let policies = &configuration.policies;
    if !policies.limits_administrators() {
        return Ok(true);
    }
    let Some(administrator) = &cx.facts.caller.administrator else { return Ok(false) };
    if is_api_key(administrator) {
        return Ok(true);
    }
    let subject = subject(cx, PolicyTarget::administrator(administrator))?;
    let mut has = |scope, name| policies.is_set(scope, name, &subject, cx);
    if has(Scope::System, access::READ.name)? && has(Scope::System, access::WRITE.name)? {
        return Ok(true);
    }
    if action != cluster::READ.name {
        return has(Scope::Cluster, action);
    }
    for any in definitions(Scope::Cluster) {
        if has(Scope::Cluster, any.name)? {
            return Ok(true);
        }
    }
    Ok(false)
}

#[cfg(test)]
mod tests {
    use super::super::super::fixtures::{add_policy, add_policy_for, as_root, root_admin};
    use super::*;
    use crate::decide::admins::api_key;
    use crate::decide::test_state::TestState;
    use crate::decision::facts::Administrator;

    /// Returns the cluster actions that the caller may perform.
    fn allowed_actions(state: &mut TestState) -> Vec<&'static str> {
        let all: [&'static Action<bool>; 5] =
            [&cluster::READ, &cluster::BACKUP, &cluster::MEMBERS, &cluster::KEYS, &cluster::MAINTENANCE];
        let mut is_allowed = |action| state.run(&Permission(action)).is_ok();
        all.into_iter().filter(|action| is_allowed(action)).map(|action| action.name).collect()
    }

    const ALL: [&str; 5] = ["read", "backup", "members", "keys", "maintenance"];

    #[test]
    fn any_admin_policy_restricts_cluster_access() {
        assert_eq!(allowed_actions(&mut as_root()), ALL);
        for scope in Scope::ALL {
            let mut state = as_root();
            add_policy_for(&mut state, "p", scope.name(), "*", "somebody");
            let admin_scopes = [
                Scope::Admin,
                Scope::Audit,
                Scope::Cluster,
                Scope::Monitoring,
                Scope::ReportingAccess,
                Scope::System,
                Scope::Tools,
            ];
            let expected: &[&str] = if admin_scopes.contains(&scope) { &[] } else { &ALL };
            assert_eq!(allowed_actions(&mut state), expected, "{scope}");
        }
    }

    #[test]
    fn cluster_actions_need_a_policy_or_full_system_access() {
        for (scope, action, expected) in [
            ("cluster", "backup", &["read", "backup"][..]),
            ("cluster", "read", &["read"]),
            ("cluster", "read, members=false", &["read"]),
            ("cluster", "*", &ALL),
            ("system", "*", &ALL),
            ("system", "read, write", &ALL),
            ("system", "read", &[]),
            ("system", "write", &[]),
            ("admin", "*", &[]),
            ("audit", "*", &[]),
        ] {
            let mut state = as_root();
            add_policy_for(&mut state, "p", scope, action, "root");
            assert_eq!(allowed_actions(&mut state), expected, "{scope}: {action}");
        }
    }

    /// Policies for human administrators must not break a backup job that uses an API key.
    #[test]
    fn an_api_key_is_limited_by_its_own_scopes() {
        let mut state = as_root();
        add_policy(&mut state, "p", "admin", "enable", "lab");
        assert!(allowed_actions(&mut state).is_empty());
        let key = Administrator {
            login: "nightly".to_owned(),
            lowercase_login: None,
            realm: api_key::REALM.to_owned(),
            resolver: crate::decision::facts::API_KEY_RESOLVER_SPEC.into(),
        };
        state.caller.administrator = Some(Administrator { resolver: root_admin().resolver, ..key.clone() });
        assert!(
            allowed_actions(&mut state).is_empty(),
            "the realm name alone does not make the caller an API key"
        );
        state.caller.administrator = Some(key);
        assert_eq!(allowed_actions(&mut state), ALL);
    }

    #[test]
    fn error_names_the_missing_permission() {
        let mut state = as_root();
        for (action, text) in [
            (&access::WRITE, "write the system configuration"),
            (&access::VIEW, "view the audit log"),
            (&access::IMPORT_USERS, "use the tool 'import_users'"),
            (&access::CONFIG, "view monitoring/config"),
            (&cluster::READ, "view cluster/read"),
            (&cluster::BACKUP, "manage the cluster: cluster/backup"),
        ] {
            add_policy_for(&mut state, "p", action.scope.name(), "*", "somebody");
            let refusal = Refusal::NotAllowed(format!("you do not have permission to {text}").into());
            assert_eq!(state.run(&Permission(action)), Err(refusal));
        }
    }
}
