//! Rejects changes after which a rule would silently not apply, such as a prohibition for a misspelled realm.
//!
//! Only what a change adds is rejected, so that stored mistakes block nothing else. LinOTP's calls are checked only on
//! request, because its clients store settings of their own and write policies before their realms.

use super::policy::check_policies;
use super::settings::check_written_names;
use crate::decide::prelude::*;
use crate::policy::catalogue::authorization::SETREALM;
use crate::policy::condition::user::UserCondition;

/// Runs a request that changes the configuration, and then checks its writes if `is_strict` is set.
#[derive(Clone, Debug)]
pub struct Checked<R> {
    pub request: R,
    pub is_strict: bool,
}

impl<R: Request> Request for Checked<R> {
    type Reply = R::Reply;
    const REQUIRED_RIGHT: Option<SystemRight> = R::REQUIRED_RIGHT;

    fn decide(&self, cx: &mut Context<'_>) -> Result<R::Reply, Stop> {
        let reply = self.request.decide(cx)?;
        if self.is_strict {
            let success = std::mem::take(&mut cx.audit.success);
            let (before, after) = (cx.view.configuration(), cx.view.pending_configuration(None));
            check_written_names(cx)?;
            check_policies(&before, &after)?;
            check_swaps(&before, &after)?;
            check_aliases(&before, &after)?;
            cx.audit.success = success;
        }
        Ok(reply)
    }
}

/// Fails if a realm loses a resolver that a policy names, or if its resolvers change at all while a policy tests attributes.
/// The same people may be in another resolver, which lacks those attributes. A new realm counts, because it may have just
/// been deleted, and so does an inactive policy.
pub(crate) fn check_swaps(before: &Configuration, after: &Configuration) -> Result<(), Refusal> {
    for (realm, new) in &after.realms {
        let old = before.realms.get(realm).map(|old| &old.resolvers);
        if old == Some(&new.resolvers) {
            continue;
        }
        let removed: Vec<_> =
            old.into_iter().flatten().filter(|spec| !new.resolvers.contains(spec)).map(name_of).collect();
        let depends = |policy: &&Arc<Policy>| {
            let is_here = match policy.scope.is_some_and(Scope::applies_to_administrators) {
                true => realm.as_str() == ADMIN_REALM,
                false => policy.realm().specificity(realm.as_str()).is_some(),
            };
            (old.is_some() || before.policies.get(&policy.name).is_some())
                && is_here
                && policy.user().is_ok_and(|users| {
                    users.attributes().next().is_some()
                        || users.resolvers().any(|name| removed.contains(&name))
                })
        };
        if let Some(policy) = after.policies.iter().find(depends) {
            return Err(Refusal::Conflict(text!(error_policy_name_depends_on, name = policy.name, realm)));
        }
    }
    Ok(())
}

/// Fails if a name that a policy uses for a realm becomes an alias, as it can after that realm was deleted. Logins with that
/// name would then follow only the policies of the other realm.
pub(crate) fn check_aliases(before: &Configuration, after: &Configuration) -> Result<(), Refusal> {
    let added =
        after.realm_aliases.iter().filter(|(alias, realm)| before.realm_aliases.get(alias) != Some(realm));
    for (alias, realm) in added {
        // A new policy is checked by itself, and may name an alias as the target of `setrealm`.
        let mut stored = after.policies.iter().filter(|policy| before.policies.get(&policy.name).is_some());
        if let Some(policy) = stored.find(|policy| names_realm(policy, alias.as_str())) {
            return Err(Refusal::Conflict(text!(
                error_policy_name_names_realm,
                name = policy.name,
                alias,
                realm
            ))
            .about("add"));
        }
    }
    Ok(())
}

/// Permissions are left out, because they do not govern logins. So are the conditions of `setrealm`, which an alias replaces.
fn names_realm(policy: &Policy, name: &str) -> bool {
    let (target, domains) =
        (policy.explicit_value(&SETREALM), policy.user().into_iter().flat_map(UserCondition::realms));
    let only_moves =
        target.is_some() && policy.parsed_actions().is_ok_and(|actions| actions.iter().count() == 1);
    let has_conditions = !only_moves && !policy.scope.is_some_and(Scope::applies_to_administrators);
    target.is_some_and(|target| target.trim().eq_ignore_ascii_case(name))
        || (has_conditions && policy.realm().names().chain(domains).any(|named| named == name))
}
