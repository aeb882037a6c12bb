//! Writes and deletes the policies of roles.

use super::bindings;
use crate::decide::prelude::*;
use crate::decide::rights::escalation::pending_policies;
use crate::decide::rights::grants::{Grants, local_admins, local_holders, local_identity, needs_policy};
use crate::decide::stored::settings::mark_modified;
use crate::policy::catalogue::access::WRITE;
use crate::policy::role::{Assignment, Holder, Role};
use crate::policy::{PolicySet, Subject};
use crate::record::{BoundAccount, PolicyV1};
use crate::user::PolicyName;

pub(crate) fn assign(
    cx: &mut Context<'_>,
    assignment: &Assignment,
    account: Option<BoundAccount>,
    realms: &[RealmName],
) -> Result<(), Stop> {
    let Assignment { holder, role } = assignment;
    let names: Vec<&str> = realms.iter().map(RealmName::as_str).collect();
    let extent = if names.is_empty() { "all realms".to_owned() } else { names.join(", ") };
    cx.note(&format!("role {} in {extent} for {holder}", role.name()));
    keep_existing_permissions(cx, |other| other != holder);
    delete_policies(cx, holder);
    put_policies(cx, assignment.policies(realms));
    bindings::set(cx, assignment, account);
    // A further Owner locks no one out, and may be an account that this request creates.
    if *role == Role::Owner { Ok(()) } else { check_lockout(cx, holder) }
}

/// Removes a holder's role. Returns false if the holder had none.
pub(crate) fn remove(cx: &mut Context<'_>, holder: &Holder) -> Result<bool, Stop> {
    let had_role = delete_policies(cx, holder);
    if had_role {
        cx.note(&format!("role of {holder} removed"));
        mark_modified(cx);
        check_lockout(cx, holder)?;
    }
    Ok(had_role)
}

/// Gives a new API key the role that its scopes require, provided that the cluster uses only roles. If there are
/// hand-written policies, the key has no permissions until a policy names it.
pub(crate) fn assign_to_new_key(cx: &mut Context<'_>, name: &str, scopes: &[String]) -> Result<(), Stop> {
    let holder = Holder::ApiKey(name.to_owned());
    // An expired key of the same name may have left its role behind.
    remove(cx, &holder)?;
    let configuration = cx.view.configuration();
    let policies = &configuration.policies;
    let has_hand_written = policies.iter().any(|policy| {
        policy.fields.active
            && policy.role.is_none()
            && policy.scope.is_some_and(Scope::applies_to_administrators)
    });
    if !policies.has_roles() || has_hand_written || !scopes.iter().any(|scope| needs_policy(scope)) {
        return Ok(());
    }
    let configures = scopes.iter().any(|scope| matches!(scope.as_str(), "system" | "tools"));
    let role = if configures { Role::Owner } else { Role::Administrator };
    assign(cx, &Assignment { holder, role }, None, &[])
}

/// Moves the roles of a resolver's users and groups to the resolver's new name.
pub(crate) fn rename_resolver(cx: &mut Context<'_>, old: &str, new: &str) {
    for policy in cx.view.configuration().policies.iter() {
        let Some(mut assignment) = policy.role.clone() else { continue };
        if let Holder::User { resolver, .. } | Holder::Group { resolver, .. } | Holder::Resolver(resolver) =
            &mut assignment.holder
            && resolver == old
        {
            new.clone_into(resolver);
            move_policy(cx, policy, &assignment);
        }
    }
}

/// Passes a role to its holder in another resolver, unless that holder has one already.
pub(crate) fn hand_over(
    cx: &mut Context<'_>,
    old: &Assignment,
    new: &Assignment,
    account: Option<BoundAccount>,
) {
    let configuration = cx.view.configuration();
    if configuration.policies.role_of(&new.holder).is_some() {
        delete_policies(cx, &old.holder);
        return;
    }
    for policy in configuration.policies.iter().filter(|policy| policy.role.as_ref() == Some(old)) {
        move_policy(cx, policy, new);
    }
    bindings::set(cx, new, account);
}

/// Stores a role's policy under another holder's name.
pub(super) fn move_policy(cx: &mut Context<'_>, policy: &Policy, to: &Assignment) {
    let Some(scope) = policy.scope else { return };
    let record = PolicyV1 { user: to.holder.condition().into(), ..PolicyV1::clone(&policy.record) };
    cx.view.delete(Key::Policy(policy.name.clone()));
    put_policies(cx, [(to.policy_name(scope), record)]);
}

/// Returns all policies as they will be after the current request.
pub(crate) fn resulting_policies(cx: &mut Context<'_>) -> PolicySet {
    let changes = pending_policies(cx);
    cx.view.configuration().policies.with_changes(&changes).with_bindings(bindings::load(cx))
}

/// Preserves access to the scopes that are still open because they have no policy. Grants them explicitly to everyone
/// who can use them now and is selected.
pub(crate) fn keep_existing_permissions(cx: &mut Context<'_>, is_selected: impl Fn(&Holder) -> bool) {
    let configuration = cx.view.configuration();
    let open: Vec<&str> = configuration.policies.open_permission_scopes().map(Scope::name).collect();
    if open.is_empty() {
        return;
    }
    let mut holders = local_holders(cx);
    let directories = configuration.admin_resolvers().iter().filter(|spec| !is_local_admin_resolver(spec));
    holders.extend(directories.map(|spec| Holder::Resolver(name_of(spec).to_owned())));
    let role = if configuration.policies.limits_administrators() { Role::Custom } else { Role::Owner };
    for holder in holders.into_iter().filter(is_selected) {
        cx.note(&format!("existing permissions kept for {holder}"));
        let assignment = Assignment { holder, role };
        bindings::set(cx, &assignment, None);
        let policies = assignment.policies(&[]);
        put_policies(cx, policies.into_iter().filter(|(_, record)| open.contains(&&*record.scope)));
    }
}

pub(crate) fn put_policies(cx: &mut Context<'_>, policies: impl IntoIterator<Item = (PolicyName, PolicyV1)>) {
    for (name, record) in policies {
        cx.view.put(key::Policy(name), record);
    }
    mark_modified(cx);
}

fn delete_policies(cx: &mut Context<'_>, holder: &Holder) -> bool {
    let configuration = cx.view.configuration();
    for policy in configuration.policies.for_holder(holder) {
        cx.view.delete(Key::Policy(policy.name.clone()));
    }
    configuration.policies.for_holder(holder).next().is_some()
}

/// Fails if the change would leave no local administrator who can edit policies, or would remove the last local Owner.
/// Only local administrators can sign in while resolvers are down.
fn check_lockout(cx: &mut Context<'_>, changed: &Holder) -> Result<(), Stop> {
    let Holder::Local(changed_login) = changed else { return Ok(()) };
    let configuration = cx.view.configuration();
    let before = &configuration.policies;
    let needs_owner = before.role_of(changed) == Some(Role::Owner) || !before.limits_administrators();
    if !needs_owner
        && before.has_active_policy(Scope::System)
        && !before
            .for_holder(changed)
            .any(|policy| policy.scope == Some(Scope::System) && policy.grants(WRITE.name))
    {
        return Ok(());
    }
    let after = resulting_policies(cx);
    for login in local_admins(cx) {
        let subject = Subject { user: Some(local_identity(login.as_str())), ..Subject::default() };
        if cx.view.get(&Key::Admin(login.clone())).is_some()
            && after.has_active_policy(Scope::System)
            && (!needs_owner || after.role_of(&Holder::Local(login.to_string())) == Some(Role::Owner))
            && Grants::for_subject(cx, &after, &subject)?.has(&WRITE)
        {
            return Ok(());
        }
    }
    let problem = text!(error_changed_login_last_local, changed_login);
    Err(Refusal::Conflict(problem).into())
}
