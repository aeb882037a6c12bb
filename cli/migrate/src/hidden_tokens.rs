//! Reports tokens whose owners an earlier resolver of the realm may find too.
//!
//! Such a token works on neither server. privacyIDEA treats its owner as having none, but Tessera still requires one.

use std::collections::BTreeSet;

use crate::plan::{Plan, Resolver, ResolverDefinition};
use crate::report::{Direction, Kind, Logins};

/// With more owners than this, the report names only their resolver.
const LISTED_OWNERS_MAX: usize = 50;

pub(crate) fn report(plan: &mut Plan) {
    if !plan.policies.allows_tokenless_users() {
        return;
    }
    for (realm, names) in &plan.realms {
        let members = names.iter().filter_map(|name| plan.resolvers.iter().find(|known| known.name == *name));
        for (position, later) in members.clone().enumerate() {
            let earlier = members.clone().take(position).filter(|earlier| may_share_ids(earlier, later));
            let resolvers: Vec<String> = earlier.map(|resolver| resolver.old_name.clone()).collect();
            let tokens = plan.tokens.iter().filter(|token| token.realms.contains(realm));
            let owners =
                tokens.filter_map(|token| token.owner.as_ref()).filter(|owner| owner.resolver == later.name);
            let mut ids: BTreeSet<&String> = owners.map(|owner| &owner.user_id).collect();
            if resolvers.is_empty() || ids.is_empty() {
                continue;
            }
            if ids.len() > LISTED_OWNERS_MAX {
                ids.clear();
            }
            let reason = format!(
                "a token owner in {} who is also in {} needs a token there, and no longer counts as having none",
                later.old_name,
                resolvers.join(" or ")
            );
            let logins =
                Logins { resolvers, user_ids: ids.into_iter().cloned().collect(), ..Logins::in_realm(realm) };
            plan.report.entry(Kind::Realm, realm).note(reason).affect(Direction::MayReject, logins);
        }
    }
}

fn may_share_ids(one: &Resolver, other: &Resolver) -> bool {
    use ResolverDefinition::External;
    matches!((&one.definition, &other.definition), (External { kind: a, .. }, External { kind: b, .. }) if a == b)
}
