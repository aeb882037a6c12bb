//! Lists role assignments: whether their accounts still exist, and any edits or other policies that make a holder's
//! permissions differ from the role's.

use tessera_proto::ListRoles;

use super::params::find_resolver;
use crate::decide::directory::users_by_id;
use crate::decide::prelude::*;
use crate::decide::rights::grants::{holder_identity, matching_policies};
use crate::policy::role::{Assignment, Holder, Role};
use crate::policy::{Identity, PolicyFields, PolicySet, Subject};
use crate::record::BoundAccount;
use crate::resolver::roster::MEMBER_OF;
use crate::user::PolicyName;
use crate::user::group::Group;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RoleEntry {
    pub holder: Holder,
    pub status: HolderStatus,
    pub role: Role,
    /// Empty for all realms.
    pub realms: Vec<RealmName>,
    /// Whether the role's policies have been edited or deleted by hand.
    pub is_modified: bool,
    /// The other policies that grant permissions to the holder, not counting policies that apply through group
    /// membership.
    pub other_policies: Vec<PolicyName>,
}

impl Request for ListRoles {
    type Reply = Vec<RoleEntry>;
    const NEEDS_READ_BARRIER: bool = true;
    const NEEDS_LONG_TIMEOUT: bool = true;
    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Read);

    fn decide(&self, cx: &mut Context<'_>) -> Result<Vec<RoleEntry>, Stop> {
        let configuration = cx.view.configuration();
        let policies = &configuration.policies;
        let roles = holder_statuses(cx, policies)?;
        cx.audit.success = true;
        roles.into_iter().map(|(assignment, status)| entry(cx, policies, assignment, status)).collect()
    }
}

pub(super) fn entry(
    cx: &mut Context<'_>,
    policies: &PolicySet,
    assignment: Assignment,
    status: HolderStatus,
) -> Result<RoleEntry, Stop> {
    let configuration = cx.view.configuration();
    let names: BTreeSet<&str> = policies
        .for_holder(&assignment.holder)
        .flat_map(|policy| policy.realm().covered(configuration.realms.keys()))
        .collect();
    let realms: Vec<RealmName> =
        if names.contains("*") { Vec::new() } else { names.into_iter().map(RealmName::from).collect() };
    let is_modified = assignment.role != Role::Custom
        && assignment.policies(&realms).iter().any(|(name, record)| {
            policies.get(name).is_none_or(|stored| stored.fields != PolicyFields::from_record(record))
        });
    let Assignment { holder, role } = assignment;
    let other_policies =
        if role == Role::Owner { Vec::new() } else { other_policies(cx, policies, &holder)? };
    Ok(RoleEntry { holder, status, role, realms, is_modified, other_policies })
}

/// Returns the administrative policies that match a holder and are not part of the holder's role.
pub(super) fn other_policies(
    cx: &mut Context<'_>,
    policies: &PolicySet,
    holder: &Holder,
) -> Result<Vec<PolicyName>, Stop> {
    // A user with an empty login stands in for the members of a group or resolver.
    let login = if matches!(holder, Holder::Group { .. } | Holder::Resolver(_)) { "" } else { holder.name() };
    let mut entry = UserEntry::new(login.into(), login.to_owned(), BTreeMap::new());
    entry.groups.is_complete = true;
    if let Holder::Group { group, id, .. } = holder {
        entry.attributes.extend(id.is_none().then(|| (MEMBER_OF.to_owned(), group.clone())));
        entry.groups.list.extend(id.as_ref().map(|id| Arc::new(Group::new(id, group))));
    }
    let identity = Identity { login, entry: Some(&entry), ..holder_identity(holder) };
    let subject = Subject { user: Some(identity), ..Subject::default() };
    let mut names = Vec::new();
    for scope in Scope::ALL.into_iter().filter(|scope| scope.applies_to_administrators()) {
        let matches = matching_policies(cx, policies, scope, &subject)?.unwrap_or_default();
        let others = matches
            .iter()
            .filter(|found| found.policy.role.as_ref().is_none_or(|role| role.holder != *holder));
        names.extend(others.map(|found| found.policy.name.clone()));
    }
    Ok(names)
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum HolderStatus {
    /// The account exists. For a group, only its resolver is checked.
    Present,
    /// The user now has this login, and keeps the role.
    Renamed(String),
    /// The role applies to no account.
    Gone,
    /// The resolver is unavailable, or the role is not bound to an ID yet.
    Unknown,
}

/// Returns the status of every role's holder, with one query per resolver.
pub(crate) fn holder_statuses(
    cx: &mut Context<'_>,
    policies: &PolicySet,
) -> Result<BTreeMap<Assignment, HolderStatus>, Stop> {
    let configuration = cx.view.configuration();
    let mut statuses = BTreeMap::new();
    let mut bound: BTreeMap<_, Vec<(&Assignment, &UserId)>> = BTreeMap::new();
    let present_if = |exists| if exists { HolderStatus::Present } else { HolderStatus::Gone };
    for (role, account) in policies.roles() {
        let status = match (&role.holder, account, find_resolver(&configuration, role.holder.resolver())) {
            (Holder::Local(_) | Holder::ApiKey(_), None, _) => {
                present_if(role.holder.account_key().is_some_and(|key| cx.view.get(&key).is_some()))
            }
            (_, Some(BoundAccount::Removed), _) | (_, _, Err(_)) => HolderStatus::Gone,
            (Holder::Group { .. } | Holder::Resolver(_), ..) => HolderStatus::Present,
            (Holder::User { .. }, None, _) => HolderStatus::Unknown,
            (_, Some(BoundAccount::DirectoryUser(id)), Ok(resolver)) => {
                bound.entry(resolver).or_default().push((role, id));
                HolderStatus::Unknown
            }
        };
        statuses.insert(role.clone(), status);
    }
    for (resolver, roles) in bound {
        let ids: BTreeSet<UserId> = roles.iter().map(|(_, id)| (*id).clone()).collect();
        let Availability::Available(users) =
            cx.uncached(|cx| users_by_id(cx, &resolver, Vec::from_iter(ids), None))?
        else {
            continue;
        };
        for (role, id) in roles {
            let status = match users.iter().find(|user| role.holder.is_user(id, user)) {
                Some(user) if user.login != role.holder.name() => HolderStatus::Renamed(user.login.clone()),
                user => present_if(user.is_some()),
            };
            statuses.insert(role.clone(), status);
        }
    }
    Ok(statuses)
}

/// Warns about the roles that a change adds, but whose holders are known to have been removed.
pub(crate) fn ended_role_warnings(before: &PolicySet, after: &PolicySet) -> Vec<String> {
    let existing = before.roles();
    let roles = after.roles().into_iter();
    roles
        .filter(|(role, account)| *account == Some(&BoundAccount::Removed) && !existing.contains_key(role))
        .map(|(Assignment { holder, .. }, _)| {
            format!(
                "the role of {holder} has no effect, because that account was removed; to give it to a new \
                     account of that name, run `tessera admin role set`"
            )
        })
        .collect()
}
