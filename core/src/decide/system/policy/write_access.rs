//! Determines which administrators can edit policies, in order to prevent lockouts.

use crate::decide::policy_lookup::PolicyTarget;
use crate::decide::prelude::*;
use crate::decide::rights::grants::{local_admins, local_identity};
use crate::decision::unless_refused;
use crate::policy::catalogue::access::WRITE;
use crate::policy::{Identity, Subject};
use crate::user::AdminLogin;

/// The administrators who can edit policies, ignoring time and client conditions.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PolicyWriters {
    /// True if no policy restricts access.
    pub unrestricted: bool,
    pub local_admins: Vec<AdminLogin>,
    /// User patterns that may match administrators from other resolvers, which are not queried here.
    pub external_patterns: Vec<Box<str>>,
    pub includes_caller: bool,
}

impl PolicyWriters {
    /// Returns true if no administrator has write access.
    #[must_use]
    pub const fn is_empty(&self) -> bool {
        !self.unrestricted
            && !self.includes_caller
            && self.local_admins.is_empty()
            && self.external_patterns.is_empty()
    }

    /// Returns the logins and user patterns.
    #[must_use]
    pub fn names(&self) -> Vec<String> {
        let local = self.local_admins.iter().map(ToString::to_string);
        local.chain(self.external_patterns.iter().map(ToString::to_string)).collect()
    }
}

/// Returns the administrators who can edit policies under the context's configuration.
pub(crate) fn writers(cx: &mut Context<'_>) -> Result<PolicyWriters, Stop> {
    let configuration = cx.view.configuration();
    if !configuration.policies.has_active_policy(Scope::System) {
        return Ok(PolicyWriters { unrestricted: true, includes_caller: true, ..PolicyWriters::default() });
    }
    let mut writers = PolicyWriters::default();
    let logins = local_admins(cx);
    for login in &logins {
        if may_write(cx, Some(local_identity(login.as_str())))? {
            writers.local_admins.push(login.clone());
        }
    }
    if let Some(caller) = &cx.facts.caller.administrator {
        writers.includes_caller = may_write(cx, PolicyTarget::administrator(caller).user)?;
    }
    let has_others = configuration.admin_resolvers().iter().any(|spec| !is_local_admin_resolver(spec));
    if has_others {
        let is_local = |name: &str| logins.iter().any(|login| login.as_str() == name.trim());
        let write_policies = configuration.policies.iter().filter(|policy| {
            policy.role.as_ref().is_none_or(|role| role.holder.directory().is_some())
                && policy.fields.active
                && policy.scope == Some(Scope::System)
                && policy.grants(WRITE.name)
        });
        let columns = write_policies.map(|policy| &policy.fields.user);
        writers.external_patterns =
            columns.filter(|users| !users.split(',').all(is_local)).cloned().collect();
    }
    Ok(writers)
}

fn may_write(cx: &mut Context<'_>, user: Option<Identity<'_>>) -> Result<bool, Stop> {
    let subject = Subject { user, ..Subject::default() };
    let configuration = cx.view.configuration();
    // A policy that cannot be parsed grants nothing.
    Ok(unless_refused(configuration.policies.is_set(Scope::System, WRITE.name, &subject, cx))? == Some(true))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::context::Request;
    use crate::decide::fixtures::{add_policy_for, as_root, state_with_admins};
    use crate::decide::test_state::TestState;
    use crate::record::{Key, RealmV1, Record, ResolverKind};
    use crate::resolver::resolver_name::{LOCAL_ADMIN_RESOLVER, spec};
    use crate::user::RealmName;

    struct GetPolicyWriters;

    impl Request for GetPolicyWriters {
        type Reply = PolicyWriters;

        fn decide(&self, cx: &mut Context<'_>) -> Result<PolicyWriters, Stop> {
            writers(cx)
        }
    }

    #[test]
    fn lists_administrators_with_write_access() {
        let mut state = as_root();
        assert!(state.run(&GetPolicyWriters).unwrap().unrestricted);
        for (users, local, caller) in [
            ("root", vec!["root"], true),
            ("*", vec!["root"], true),
            ("*, !root", vec![], false),
            ("ghost", vec![], false),
            ("ro*@linotp_admins", vec!["root"], true),
        ] {
            add_policy_for(&mut state, "s", "system", "read, write", users);
            let writers = state.run(&GetPolicyWriters).unwrap();
            let names: Vec<&str> = writers.local_admins.iter().map(AdminLogin::as_str).collect();
            assert_eq!(
                (names, writers.includes_caller, writers.is_empty()),
                (local, caller, !caller),
                "{users}"
            );
        }
    }

    /// Only the resolver can tell whether an external administrator with a given name exists.
    #[test]
    fn unknown_names_may_match_external_administrators() {
        let mut state = state_with_admins();
        let resolvers = vec![spec(ResolverKind::Sql, LOCAL_ADMIN_RESOLVER), TestState::spec("staff")];
        state.put(Key::Realm(RealmName::from(ADMIN_REALM)), Record::Realm(RealmV1 { resolvers }.into()));
        add_policy_for(&mut state, "s", "system", "write", "ghost");
        add_policy_for(&mut state, "t", "system", "write", "root");
        let writers = state.run(&GetPolicyWriters).unwrap();
        assert_eq!(
            (writers.names(), writers.is_empty()),
            (vec!["root".to_owned(), "ghost".to_owned()], false)
        );
    }
}
