//! Reports tokens that do not work in Tessera because of another token or resolver.

use std::collections::BTreeSet;

use serde_json::Value;
use tessera_core::record::token_info::FORWARD_SERIAL;

use crate::plan::{Plan, Resolver, ResolverDefinition};
use crate::report::{Direction, Kind, Logins};

/// With more owners than this, the report names only their resolver.
const LISTED_OWNERS_MAX: usize = 50;

/// Reports tokens whose owners an earlier resolver of the realm may find too.
///
/// Such a token works on neither server. privacyIDEA treats its owner as having none, but Tessera still requires one.
pub(crate) fn report_hidden(plan: &mut Plan) {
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

/// Reports forward tokens whose target is disabled. They work on the old server.
pub(crate) fn report_forwarding(plan: &mut Plan) {
    let disabled: BTreeSet<_> =
        plan.tokens.iter().filter(|token| !token.active).map(|token| &*token.serial).collect();
    for token in plan.tokens.iter().filter(|token| token.active && token.token_type == "forward") {
        let target = token.info.get(FORWARD_SERIAL).and_then(Value::as_str);
        if let Some(target) = target.filter(|target| disabled.contains(target)) {
            plan.report
                .entry(Kind::Token, &token.serial)
                .note(format!(
                    "works only while its target {target} is enabled; unassign and enable that token"
                ))
                .affect(Direction::MayReject, Logins::with_token(&token.serial, token.owner.as_ref()));
        }
    }
}
