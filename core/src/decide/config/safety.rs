//! Checks on the result of a whole change, whose intermediate states do not matter.

use crate::decide::person::administrator::exemption;
use crate::decide::prelude::*;
use crate::decide::rights::escalation::pending_policies;
use crate::decide::rights::grants::local_admins;
use crate::decide::system::applications::consistency::released_caller;
use crate::decide::system::policy::{check_sign_in, writers};
use crate::policy::Subject;
use crate::policy::admin_lockout::lockout_risk;
use crate::policy::role::{Holder, Role};
use crate::record::BoundAccount;
use crate::resolver::resolver_name::name_from_spec;

/// Fails if the new policies could lock administrators out.
pub(super) fn check_administrators(cx: &mut Context<'_>, after: &Arc<Configuration>) -> Result<(), Stop> {
    check_sign_in(cx)?;
    let Some(reason) = lockout(cx, after)? else { return Ok(()) };
    Err(Refusal::Conflict(text!(error_administrators_might_lock_themselves, reason)).into())
}

fn lockout(cx: &mut Context<'_>, after: &Arc<Configuration>) -> Result<Option<String>, Stop> {
    let before = cx.view.configuration();
    let mut changes_access = false;
    for (name, new) in pending_policies(cx) {
        let versions = || new.iter().chain(before.policies.get(&name));
        let Some(policy) =
            versions().next().filter(|_| versions().any(|policy| policy.scope == Some(Scope::System)))
        else {
            continue;
        };
        changes_access = true;
        let others = after.policies.iter().map(Arc::as_ref).filter(|other| other.name != name);
        if let Some(risk) = lockout_risk(others, policy, new.is_some()) {
            return Ok(Some(format!("policy {name}: {}", risk.english())));
        }
    }
    if !changes_access {
        return Ok(None);
    }
    let admins = local_admins(cx);
    let has_owner = |configuration: &Configuration| {
        admins.iter().any(|login| {
            configuration.policies.role_of(&Holder::Local(login.to_string())) == Some(Role::Owner)
        })
    };
    if has_owner(&before) && !has_owner(after) && after.policies.limits_administrators() {
        return Ok(Some("no local Owner would remain".to_owned()));
    }
    cx.view.override_configuration(after.clone());
    let remaining = writers(cx);
    cx.view.override_configuration(before);
    Ok((!remaining?.includes_caller).then(|| "you could no longer change the configuration".to_owned()))
}

/// Fails if a caller would leave its application for LinOTP's rules. If that is enforced, returns a warning instead.
pub(super) fn check_released(
    before: &Configuration,
    after: &Configuration,
    enforce: bool,
) -> Result<Option<String>, Refusal> {
    match released_caller(before, after) {
        Some(problem) if !enforce => Err(Refusal::Conflict(text!(error_problem_use_enforce_apply, problem))),
        warning => Ok(warning),
    }
}

/// Fails if a local account would get an exemption from its token. An older file still has those that have ended since.
pub(super) fn check_exemptions(cx: &mut Context<'_>, after: &Configuration) -> Result<(), Refusal> {
    let before = cx.view.configuration();
    for login in local_admins(cx) {
        let [old, new] =
            [&*before, after].map(|side| exemption(&side.policies, login.as_str(), Subject::default()));
        if let (None, Some(policy)) = (old, new) {
            return Err(Refusal::Conflict(text!(error_policy_policy_would_let_administrator, policy, login)));
        }
    }
    Ok(())
}

/// Fails if a holder would get a second role. A role's policies are named after it, so an older role that an undo or a
/// file of policies brings back would not replace the current one.
pub(super) fn check_second_roles(before: &Configuration, after: &Configuration) -> Result<(), Refusal> {
    let (stored, mut seen) = (before.policies.roles(), BTreeMap::new());
    for (one, account) in after.policies.roles().into_iter().filter(|(one, _)| one.role != Role::Custom) {
        let holder = &one.holder;
        // A renamed user or group has its roles under several names, but under one ID.
        let id = match (account, holder) {
            (Some(BoundAccount::Removed), _) => continue,
            (Some(BoundAccount::DirectoryUser(id)), _) => Some(format!("user {id}")),
            (None, Holder::Group { id: Some(id), .. }) => Some(format!("group {id}")),
            (None, _) => None,
        };
        for key in id.into_iter().chain([holder.condition()]) {
            let is_new = stored.get(one) != Some(&account);
            if let Some((other, is_other_new)) = seen.insert((holder.resolver(), key), (one, is_new))
                && (is_new || is_other_new)
            {
                let (first, second) = (other.role.name(), one.role.name());
                return Err(Refusal::Conflict(text!(
                    error_holder_would_have_two_roles,
                    holder,
                    first,
                    second
                )));
            }
        }
    }
    Ok(())
}

/// Fails if tokens would lose their realm or their owners' resolver. If that is allowed, returns warnings instead.
pub(super) fn check_orphans(
    cx: &mut Context<'_>,
    after: &Configuration,
    is_allowed: bool,
) -> Result<Vec<String>, Refusal> {
    let before = cx.view.configuration();
    let state = cx.view.untracked_state();
    let tokens = |count: usize| if count == 1 { "1 token".to_owned() } else { format!("{count} tokens") };
    let mut problems = Vec::new();
    for name in before.realms.keys().filter(|name| !after.realms.contains_key(*name)) {
        let count = state.index_len(&IndexKey::TokensInRealm(name.clone()));
        if count > 0 {
            problems.push(format!(
                "removing realm {name} affects {} (assigned tokens with no other realm are disabled)",
                tokens(count)
            ));
        }
    }

    let is_used = |configuration: &Configuration, name: &str| {
        configuration.realms.values().flat_map(|realm| &realm.resolvers).any(|spec| name_of(spec) == name)
    };
    let is_lost = |spec: &&ResolverSpec| {
        let name = name_of(spec);
        let renamed = cx.renamed_resolvers.iter().find(|(_, old)| *old == name).map(|(new, _)| new.as_str());
        (renamed.is_none() && !after.sources.contains_key(*spec))
            || (is_used(&before, name) && !is_used(after, renamed.unwrap_or(name)))
    };
    let mut counts: BTreeMap<&str, usize> =
        before.sources.keys().filter(is_lost).map(|spec| (spec.as_str(), 0)).collect();
    if !counts.is_empty() {
        // The scan is not a precondition, so these indexes make a concurrent enrollment conflict.
        for (name, realm) in &before.realms {
            if realm.resolvers.iter().any(|spec| counts.contains_key(spec.as_str())) {
                cx.view.depend_on(IndexKey::TokensInRealm(name.clone()));
            }
        }
        state.for_each_token(|_, token| {
            if let Some(count) = token.owner.and_then(|owner| counts.get_mut(owner.resolver.as_str())) {
                *count += 1;
            }
        });
    }
    for (spec, count) in counts.into_iter().filter(|(_, count)| *count > 0) {
        problems.push(format!("removing resolver {} orphans {}", name_from_spec(spec), tokens(count)));
    }
    if is_allowed || problems.is_empty() {
        return Ok(problems);
    }
    Err(Refusal::Conflict(text!(error_problems_move_or_delete, problems = problems.join("; "))))
}
