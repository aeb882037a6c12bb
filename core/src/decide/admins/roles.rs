//! Assigns, lists and removes [roles](crate::policy::role).

pub(crate) mod bindings;
mod groups;
pub(crate) mod list;
mod params;
pub(crate) mod renamed_users;
pub(crate) mod store;

use super::set_audit_user;
use crate::decide::directory::{UserLookup, user_by_login};
use crate::decide::prelude::*;
use crate::decide::rights::grants::local_admins;
use crate::decide::rights::require_all_rights;
use crate::policy::role::{Assignment, Holder, Role};
use crate::record::BoundAccount;

pub use bindings::{BindRole, unbound_roles};
pub use list::{HolderStatus, RoleEntry};
pub use params::RoleParams;
pub use tessera_proto::{ListRoles, RemoveRole, RoleHolder};

/// Gives a holder a role, replacing any previous role.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SetRole {
    pub holder: RoleHolder,
    pub role: RoleParams,
}

impl Request for SetRole {
    type Reply = RoleEntry;
    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Write);

    fn decide(&self, cx: &mut Context<'_>) -> Result<RoleEntry, Stop> {
        require_all_rights(cx, "assign roles")?;
        let (role, realms) = self.role.parse(&cx.view.configuration())?;
        let (holder, user) = cx.uncached(|cx| params::find_holder(cx, &self.holder))?;
        let holder = groups::make_room(cx, holder)?;
        set_audit_user(cx, holder.name());
        if let Some(user) = &user {
            cx.uncached(|cx| renamed_users::make_room(cx, &holder, user))?;
        }
        let assignment = Assignment { holder, role };
        let account = user.map(|user| BoundAccount::DirectoryUser(user.user_id.clone()));
        store::assign(cx, &assignment, account, &realms)?;
        if let Some(resolver) = assignment.holder.directory() {
            add_to_admin_realm(cx, resolver)?;
        }
        cx.audit.success = true;
        let policies = store::resulting_policies(cx);
        list::entry(cx, &policies, assignment, HolderStatus::Present)
    }
}

impl Request for RemoveRole {
    /// Whether the holder had a role.
    type Reply = bool;
    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Write);

    fn decide(&self, cx: &mut Context<'_>) -> Result<bool, Stop> {
        require_all_rights(cx, "remove roles")?;
        let holder = Holder::try_from(&self.holder)?;
        set_audit_user(cx, holder.name());
        for name in cx.uncached(|cx| renamed_users::names_of(cx, &holder))? {
            cx.audit.success |= store::remove(cx, &name)?;
        }
        Ok(cx.audit.success)
    }
}

/// Returns a directory's user or group as the directory names it, and every name under which it has a role now. Binds
/// `role` to the user, unless it already means an account.
pub(crate) fn identify(
    cx: &mut Context<'_>,
    holder: &Holder,
    role: Role,
) -> Result<(Holder, BTreeSet<Holder>), Stop> {
    let (found, user) = match holder {
        Holder::Group { resolver, group, id } => {
            return groups::identify(cx, resolver, id.as_ref().unwrap_or(group));
        }
        Holder::User { .. } => cx.uncached(|cx| params::find_holder(cx, &holder.into()))?,
        Holder::Local(_) | Holder::Resolver(_) | Holder::ApiKey(_) => (holder.clone(), None),
    };
    let Some(user) = user else { return Ok((found, BTreeSet::new())) };
    let assignment = Assignment { holder: found, role };
    if assignment.binding_key().is_some_and(|key| !bindings::load(cx).roles.contains_key(&key)) {
        bindings::set(cx, &assignment, Some(BoundAccount::DirectoryUser(user.user_id.clone())));
    }
    Ok((
        assignment.holder,
        renamed_users::all_names(&cx.view.configuration().policies, holder.resolver(), &user),
    ))
}

/// Lets a resolver's users sign in. Fails if hand-written policies would give permissions to users without a role.
pub(crate) fn add_to_admin_realm(cx: &mut Context<'_>, resolver: &str) -> Result<(), Stop> {
    let configuration = cx.view.configuration();
    let spec = params::find_resolver(&configuration, resolver)?;
    let key = key::Realm(RealmName::from(ADMIN_REALM));
    let mut realm = cx.view.get(&key).unwrap_or_default();
    if realm.resolvers.contains(&spec) {
        return Ok(());
    }
    let mut accounts = vec![Holder::Resolver(resolver.to_owned())];
    for login in local_admins(cx) {
        if user_by_login(cx, &spec, login.as_str())? != UserLookup::Absent {
            accounts.push(Holder::User { resolver: resolver.to_owned(), login: login.to_string() });
        }
    }
    for account in accounts {
        if let Some(policy) = list::other_policies(cx, &configuration.policies, &account)?.first() {
            let problem = text!(error_policy_policy_would_also, policy, account);
            return Err(Refusal::Conflict(problem).into());
        }
    }
    Arc::make_mut(&mut realm).resolvers.push(spec);
    cx.view.put(key, realm);
    cx.note(&format!("resolver {resolver} added to the admin realm"));
    Ok(())
}
