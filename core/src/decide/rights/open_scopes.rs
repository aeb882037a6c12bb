//! A scope without an active policy is open to every administrator, as in LinOTP. That serves the first Owner and migrated
//! sites, so no change lets anyone else into such a scope.

use super::grants::{Grants, holder_identity, local_holders};
use crate::decide::prelude::*;
use crate::policy::catalogue::access::WRITE;
use crate::policy::role::Holder;
use crate::policy::{PolicySet, Subject};

/// `after` has the policies that the request leaves.
pub(super) fn check_writes(cx: &mut Context<'_>, after: &PolicySet) -> Result<(), Stop> {
    let Some(realm) = cx.view.get(&key::Realm(ADMIN_REALM.into())) else { return Ok(()) };
    let before = cx.view.configuration();
    for scope in after.open_permission_scopes() {
        // Without a policy in scope `system`, every administrator could have deleted the others.
        let opens = [scope, Scope::System].into_iter().all(|scope| before.policies.has_active_policy(scope));
        for spec in realm.resolvers.iter().filter(|spec| !is_local_admin_resolver(spec)) {
            let is_known = before.admin_resolvers().contains(spec)
                || cx.renamed_resolvers.contains_key(name_of(spec))
                || cx.intent == Intent::Migration;
            if opens || !is_known {
                return Err(refusal(scope, &Holder::Resolver(name_of(spec).to_owned())));
            }
        }
        for holder in if opens { local_holders(cx) } else { Vec::new() } {
            let subject = Subject { user: Some(holder_identity(&holder)), ..Subject::default() };
            let grants = Grants::for_subject(cx, &before.policies, &subject)?;
            if !grants.has(&WRITE) || (before.policies.has_roles() && !grants.is_complete()) {
                return Err(refusal(scope, &holder));
            }
        }
    }
    Ok(())
}

fn refusal(scope: Scope, holder: &Holder) -> Stop {
    Refusal::Conflict(text!(error_scope_scope_would_no_active, scope, holder)).into()
}
