//! All permissions of an administrator, as a set that can be compared with another.

use crate::decide::policy_lookup::{PolicyTarget, subject};
use crate::decide::prelude::*;
use crate::decision::facts::{Administrator, is_api_key};
use crate::decision::unless_refused;
use crate::policy::catalogue::{Action, access, admin, cluster, definitions};
use crate::policy::query::{Lookup, Match, Precedence};
use crate::policy::role::{Holder, PERMISSION_SCOPES};
use crate::policy::{Identity, PolicySet, Subject};
use crate::resolver::resolver_name::{LOCAL_ADMIN_RESOLVER, spec};
use crate::user::AdminLogin;

const ALL_REALMS: &str = "*";

/// The realms in which each action is permitted.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Grants(BTreeMap<(Scope, &'static str), BTreeSet<Box<str>>>);

fn scopes() -> impl Iterator<Item = Scope> {
    PERMISSION_SCOPES.into_iter().chain([Scope::Cluster])
}

/// Returns the policies of a scope that match, or `None` if the scope has a policy that cannot be parsed.
pub(crate) fn matching_policies<'p>(
    cx: &mut Context<'_>,
    policies: &'p PolicySet,
    scope: Scope,
    subject: &Subject<'_>,
) -> Result<Option<Vec<Match<'p>>>, Stop> {
    let lookup = Lookup { precedence: Precedence::Lazy, ..Lookup::whole_scope(scope) };
    match policies.select(&lookup, subject, cx) {
        // An outage must not pass for a role.
        Err(Stop::Refuse(refusal)) if !matches!(refusal, Refusal::Unavailable(_)) => Ok(None),
        result => result.map(Some),
    }
}

pub(crate) fn local_admins(cx: &mut Context<'_>) -> Vec<AdminLogin> {
    let keys = cx.view.index(&IndexKey::Admins).into_iter();
    keys.filter_map(|key| if let Key::Admin(login) = key { Some(login) } else { None }).collect()
}

/// Returns the local administrators, and the API keys that policies apply to.
pub(crate) fn local_holders(cx: &mut Context<'_>) -> Vec<Holder> {
    let mut holders: Vec<Holder> =
        local_admins(cx).iter().map(|login| Holder::Local(login.to_string())).collect();
    for (key::ApiKey(name), record) in cx.view.members(&IndexKey::ApiKeys) {
        if record.scopes.iter().any(|scope| needs_policy(scope)) {
            holders.push(Holder::ApiKey(name.to_string()));
        }
    }
    holders
}

/// Returns true if the calls in an API key's scope are also subject to policies.
pub(crate) fn needs_policy(key_scope: &str) -> bool {
    !matches!(key_scope.trim_end_matches(":read"), "backup" | "cluster" | "maintenance")
}

/// A local administrator's ID is the login.
pub(crate) fn local_account(login: &str) -> Owner {
    Owner { resolver: spec(ResolverKind::Sql, LOCAL_ADMIN_RESOLVER), user_id: login.into() }
}

pub(crate) fn local_identity(login: &str) -> Identity<'_> {
    Identity { login, realm: Some(ADMIN_REALM), resolver: Some(LOCAL_ADMIN_RESOLVER), ..Identity::default() }
}

/// Returns the holder as policies see it. API keys have a realm of their own.
pub(crate) fn holder_identity(holder: &Holder) -> Identity<'_> {
    let realm = if matches!(holder, Holder::ApiKey(_)) { holder.resolver() } else { ADMIN_REALM };
    Identity { realm: Some(realm), resolver: Some(holder.resolver()), ..local_identity(holder.name()) }
}

/// Returns true for a directory user without any permission, if roles are in use. A role for one group puts the whole
/// resolver into the admin realm.
pub(crate) fn lacks_role(cx: &mut Context<'_>, account: Identity<'_>) -> Result<bool, Stop> {
    let configuration = cx.view.configuration();
    if account.resolver == Some(LOCAL_ADMIN_RESOLVER) || !configuration.policies.has_roles() {
        return Ok(false);
    }
    Ok(Grants::upper_bound(cx, &configuration.policies, account)?.is_empty())
}

impl Grants {
    /// Returns what an administrator may do at the time, and from the address, of the current request.
    pub(crate) fn current(
        cx: &mut Context<'_>,
        policies: &PolicySet,
        administrator: &Administrator,
    ) -> Result<Self, Stop> {
        let subject = subject(cx, PolicyTarget::administrator(administrator))?;
        let mut grants = Self::for_subject(cx, policies, &subject)?;
        if is_api_key(administrator) {
            grants.add_scope(Scope::Cluster);
        }
        Ok(grants)
    }

    /// Returns what the most specific policies grant to a subject.
    pub(crate) fn for_subject(
        cx: &mut Context<'_>,
        policies: &PolicySet,
        subject: &Subject<'_>,
    ) -> Result<Self, Stop> {
        let mut grants = Self::default();
        for action in scopes().flat_map(definitions) {
            let lookup = Lookup { skip_false_actions: true, ..Lookup::strict(action.scope, action.name) };
            // A policy that cannot be parsed denies its actions.
            for found in unless_refused(policies.select(&lookup, subject, cx))?.unwrap_or_default() {
                grants.add(action.scope, action.name, found.policy);
            }
        }
        Ok(grants.with_implied(policies))
    }

    /// Returns an upper bound on what an account may do, at any time and from any address.
    pub(crate) fn upper_bound(
        cx: &mut Context<'_>,
        policies: &PolicySet,
        account: Identity<'_>,
    ) -> Result<Self, Stop> {
        let subject = Subject { user: Some(account), ..Subject::default() };
        let mut grants = Self::default();
        for scope in scopes() {
            match matching_policies(cx, policies, scope, &subject)? {
                Some(matches) => matches.iter().for_each(|found| grants.add_policy(found.policy)),
                None => grants.add_scope(scope),
            }
        }
        Ok(grants.with_implied(policies))
    }

    /// Returns an upper bound on the permissions of any user of a resolver, without querying the resolver.
    pub(super) fn upper_bound_in_resolver(policies: &PolicySet, resolver: &str) -> Self {
        let mut grants = Self::default();
        for policy in policies.iter().filter(|policy| policy.fields.active) {
            if policy.role.as_ref().is_none_or(|role| role.holder.resolver() == resolver) {
                grants.add_policy(policy);
            }
        }
        grants.with_implied(policies)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns true if every action is permitted in every realm.
    pub(crate) fn is_complete(&self) -> bool {
        scopes().flat_map(definitions).all(|action| {
            self.0.get(&(action.scope, action.name)).is_some_and(|realms| realms.contains(ALL_REALMS))
        })
    }

    pub(crate) fn has(&self, action: &Action<bool>) -> bool {
        self.0.contains_key(&(action.scope, action.name))
    }

    pub(crate) fn includes(&self, other: &Self) -> bool {
        other.difference(self).next().is_none()
    }

    /// Returns the actions that this set permits in at least one realm where `other` does not permit them.
    pub(crate) fn difference(&self, other: &Self) -> impl Iterator<Item = (Scope, &'static str)> {
        self.0.iter().filter_map(|(action, realms)| {
            let is_included =
                |others: &BTreeSet<_>| others.contains(ALL_REALMS) || others.is_superset(realms);
            (!other.0.get(action).is_some_and(is_included)).then_some(*action)
        })
    }

    fn add(&mut self, scope: Scope, action: &'static str, policy: &Policy) {
        let realms: Vec<&str> =
            match matches!(scope, Scope::Admin | Scope::Monitoring | Scope::ReportingAccess) {
                // The column stands for itself, so that only `*` and the same column include it.
                true if policy.realm().is_all_except() => vec![&policy.fields.realm],
                true => policy.realm().covered(std::iter::empty()),
                false => vec![ALL_REALMS],
            };
        let implied = [&admin::SHOW, &cluster::READ].into_iter().filter(|implied| implied.scope == scope);
        for name in implied.map(|implied| implied.name).chain([action]) {
            self.0.entry((scope, name)).or_default().extend(realms.iter().copied().map(Box::from));
        }
    }

    fn add_policy(&mut self, policy: &Policy) {
        let Some(scope) = policy.scope.filter(|scope| scope.applies_to_administrators()) else { return };
        for action in definitions(scope).filter(|action| policy.grants(action.name)) {
            self.add(scope, action.name, policy);
        }
    }

    fn add_scope(&mut self, scope: Scope) {
        self.0.extend(definitions(scope).map(|action| ((scope, action.name), [ALL_REALMS.into()].into())));
    }

    /// Adds the permissions that need no policy of their own; see [`super::has_cluster_right`].
    fn with_implied(mut self, policies: &PolicySet) -> Self {
        if !policies.limits_administrators() || (self.has(&access::READ) && self.has(&access::WRITE)) {
            self.add_scope(Scope::Cluster);
        }
        for scope in policies.open_permission_scopes() {
            self.add_scope(scope);
        }
        self
    }
}
