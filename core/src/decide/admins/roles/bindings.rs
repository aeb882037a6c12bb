//! Binds roles to accounts, so that a role does not pass to the next holder of a name.
//!
//! Bindings outlive their roles, so a role that is brought back by name still means the account that it was assigned to.
//! Versions and exports of the configuration also name the account of a directory's user.

use super::params::find_resolver;
use crate::decide::directory::{LoginMatch, UserLookup, match_login, search_users};
use crate::decide::prelude::*;
use crate::decide::rights::require_all_rights;
use crate::policy::PolicySet;
use crate::policy::role::{Assignment, Holder, Role};
use crate::record::{BoundAccount, NamedRoleV1, RoleBindingV1, RoleBindingsV1};

/// Beyond this number, the oldest bindings of roles that no longer exist are dropped.
const BINDINGS_MAX: usize = 5000;

/// Returns the bindings, including those of the current request.
pub(super) fn load(cx: &mut Context<'_>) -> Arc<RoleBindingsV1> {
    cx.view.get(&key::RoleBindings).unwrap_or_default()
}

fn update(cx: &mut Context<'_>, change: impl FnOnce(&mut BTreeMap<NamedRoleV1, RoleBindingV1>)) {
    let stored = load(cx);
    let mut roles = stored.roles.clone();
    change(&mut roles);
    if roles == stored.roles {
        return;
    }
    if let Some(excess @ 1..) = roles.len().checked_sub(BINDINGS_MAX) {
        let configuration = cx.view.configuration();
        let in_use: BTreeSet<_> =
            configuration.policies.roles().into_keys().filter_map(Assignment::binding_key).collect();
        let unused = roles.iter().filter(|(key, binding)| binding.at < cx.facts.now && !in_use.contains(key));
        let by_age: BTreeSet<_> = unused.map(|(key, binding)| (binding.at, key.clone())).collect();
        for (_, key) in by_age.iter().take(excess) {
            roles.remove(key);
        }
    }
    cx.view.put(key::RoleBindings, RoleBindingsV1 { roles });
}

/// Binds a role. Local administrators and API keys need no binding while they exist, so their `account` is `None`.
pub(super) fn set(cx: &mut Context<'_>, assignment: &Assignment, account: Option<BoundAccount>) {
    let (Some(key), at) = (assignment.binding_key(), cx.facts.now) else { return };
    update(cx, |roles| {
        roles.remove(&key);
        roles.extend(account.map(|account| (key, RoleBindingV1 { account, at })));
    });
}

pub(crate) fn account_of(cx: &mut Context<'_>, role: &Assignment) -> Option<BoundAccount> {
    Some(load(cx).roles.get(&role.binding_key()?)?.account.clone())
}

/// Binds a role to the account that a file or an earlier version names.
pub(crate) fn declare(cx: &mut Context<'_>, role: &Assignment, account: BoundAccount) -> Result<(), Stop> {
    if !matches!(role.holder, Holder::User { .. }) {
        return Err(Refusal::invalid("id", "only a directory's user or group has one").into());
    }
    if account_of(cx, role).as_ref() != Some(&account) {
        require_all_rights(cx, "assign roles")?;
        set(cx, role, Some(account));
        // The account is a field of each of the role's policies, and the history sees only what is written.
        for policy in cx.view.configuration().policies.for_holder(&role.holder) {
            let key = key::Policy(policy.name.clone());
            if let Some(record) = cx.view.get(&key).filter(|_| policy.role.as_ref() == Some(role)) {
                cx.view.put(key, record);
            }
        }
    }
    Ok(())
}

/// Ends all present and former roles of the local administrators and API keys that a decision deletes.
pub(crate) fn end_with_accounts(cx: &mut Context<'_>) {
    let admins = cx.view.written().into_iter().map(|key::Admin(login)| Holder::Local(login.to_string()));
    let api_keys = cx.view.written().into_iter().map(|key::ApiKey(name)| Holder::ApiKey(name.to_string()));
    let mut removed: Vec<Holder> = admins.chain(api_keys).collect();
    removed.retain(|holder| holder.account_key().is_some_and(|key| cx.view.get(&key).is_none()));
    if removed.is_empty() {
        return;
    }
    let binding = RoleBindingV1 { account: BoundAccount::Removed, at: cx.facts.now };
    let keys = removed.iter().flat_map(|holder| {
        let roles = Role::ASSIGNABLE.into_iter().chain([Role::Custom]);
        roles.filter_map(|role| Assignment { holder: holder.clone(), role }.binding_key())
    });
    update(cx, |roles| roles.extend(keys.map(|key| (key, binding.clone()))));
}

/// Follows a resolver to a new name or, with `ids`, to a new ID attribute. The old name keeps its bindings, for earlier
/// exports.
pub(crate) fn follow_resolver(
    cx: &mut Context<'_>,
    old: &str,
    new: &str,
    ids: Option<&BTreeMap<UserId, UserId>>,
) {
    let at = cx.facts.now;
    update(cx, |roles| {
        for (key, binding) in roles.clone().into_iter().filter(|(key, _)| *key.resolver == *old) {
            let mut account = binding.account;
            if let (BoundAccount::DirectoryUser(id), Some(ids)) = (&account, ids) {
                // An old ID could mean another user under the new attribute.
                account = ids.get(id).cloned().map_or(BoundAccount::Removed, BoundAccount::DirectoryUser);
            }
            roles.insert(NamedRoleV1 { resolver: new.into(), ..key }, RoleBindingV1 { account, at });
        }
    });
}

/// Binds the roles that name one of the users, and are bound to that user's former ID, to the exact one.
pub(crate) fn follow_exact_ids(cx: &mut Context<'_>, resolver: &str, users: &[Arc<UserEntry>]) {
    for (role, account) in cx.view.configuration().policies.roles() {
        if let Some(BoundAccount::DirectoryUser(id)) = account.filter(|_| role.holder.resolver() == resolver)
            && let Some(user) = users
                .iter()
                .find(|user| user.former_id.as_ref() == Some(id) && role.holder.has_login_of(user))
        {
            set(cx, role, Some(BoundAccount::DirectoryUser(user.user_id.clone())));
        }
    }
}

/// Returns the roles of directory users that still follow a name, such as those that a file wrote during an outage.
#[must_use]
pub fn unbound_roles(policies: &PolicySet) -> Vec<Assignment> {
    let roles = policies.roles().into_iter();
    roles
        .filter(|(role, account)| account.is_none() && matches!(role.holder, Holder::User { .. }))
        .map(|(role, _)| role.clone())
        .collect()
}

/// Binds the unbound roles of a user who has just signed in.
pub(crate) fn bind_at_sign_in(cx: &mut Context<'_>, resolver: &str, entry: &UserEntry) {
    for role in unbound_roles(&cx.view.configuration().policies) {
        if role.holder.resolver() == resolver && role.holder.has_login_of(entry) {
            set(cx, &role, Some(BoundAccount::DirectoryUser(entry.user_id.clone())));
        }
    }
}

/// Binds one of the [`unbound_roles`] to the user who has the login now, or ends it if there is none.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BindRole(pub Assignment);

impl Request for BindRole {
    /// False if the resolver cannot say who that is yet.
    type Reply = bool;
    const NEEDS_LONG_TIMEOUT: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<bool, Stop> {
        cx.skip_commit();
        let (configuration, Assignment { holder, role }) = (cx.view.configuration(), &self.0);
        if !unbound_roles(&configuration.policies).contains(&self.0) {
            return Ok(true);
        }
        let Ok(resolver) = find_resolver(&configuration, holder.resolver()) else { return Ok(false) };
        let (outcome, account) = match match_login(cx, &resolver, holder.name())? {
            LoginMatch::One(UserLookup::Entry(entry)) if holder.has_login_of(&entry) => {
                (format!("bound to ID {}", entry.user_id), BoundAccount::DirectoryUser(entry.user_id.clone()))
            }
            LoginMatch::One(UserLookup::Unavailable(_)) => return Ok(false),
            LoginMatch::One(UserLookup::Absent) if awaits_import(cx, &resolver)? => return Ok(false),
            LoginMatch::One(UserLookup::Entry(_) | UserLookup::Absent) | LoginMatch::Ambiguous => {
                ("ended: the login is unknown or ambiguous".to_owned(), BoundAccount::Removed)
            }
        };
        set(cx, &self.0, Some(account));
        (cx.audit.user, cx.audit.realm) = (holder.name().into(), ADMIN_REALM.into());
        cx.note(&format!("role {} of {holder} {outcome}", role.name()));
        cx.audit.success = true;
        Ok(true)
    }
}

/// `config apply` creates a managed resolver without its users.
fn awaits_import(cx: &mut Context<'_>, resolver: &ResolverSpec) -> Result<bool, Stop> {
    let is_managed =
        cx.view.configuration().sources.get(resolver).is_some_and(|source| source.definition.readonly);
    Ok(is_managed
        && !matches!(search_users(cx, resolver, &[])?, Availability::Available(users) if !users.is_empty()))
}
