//! Tokens that `tokentype` forbade, but would admit under their more general type in Tessera.

use std::collections::BTreeMap;

use tessera_core::decide::migration::source::SourceToken;

use super::name_lists::is_unrestricted;
use super::old_server::OldServer;
use super::source::SourcePolicy;
use crate::report::{Direction, Entry, Logins};

/// The realms in which no user could log in with a token type.
pub(crate) struct ForbiddenTypes(BTreeMap<&'static str, Vec<String>>);

impl ForbiddenTypes {
    pub(super) fn new(policies: &[SourcePolicy<'_>], old: &OldServer<'_>) -> Self {
        let forbidden = [("paper", "hotp"), ("registration", "pw")].map(|(narrow, general)| {
            let is_forbidden = |realm: &&String| {
                let lists = policies.iter().filter(|policy| {
                    policy.is_active && policy.scope == "authorization" && policy.covers_realm(realm)
                });
                let mut lists = lists.filter_map(|policy| Some((policy, policy.actions.get("tokentype")?)));
                let is_listed = |name: &str| {
                    lists.clone().any(|(_, list)| list.split_whitespace().any(|own| own == name))
                };
                is_listed(general) && !is_listed(narrow) && lists.any(|(policy, _)| covers_all_logins(policy))
            };
            (narrow, old.directory.realms.keys().filter(is_forbidden).cloned().collect::<Vec<_>>())
        });
        Self(forbidden.into())
    }

    pub(crate) fn disable(&self, old_type: &str, token: &mut SourceToken, entry: &mut Entry) {
        if token.active
            && self
                .0
                .get(old_type)
                .is_some_and(|realms| token.realms.iter().any(|realm| realms.contains(realm)))
        {
            token.active = false;
            entry
                .note(format!("disabled, because tokentype forbids {old_type} tokens in its realm"))
                .affect(Direction::MayReject, Logins::with_token(&token.serial, token.owner.as_ref()));
        }
    }
}

fn covers_all_logins(policy: &SourcePolicy<'_>) -> bool {
    let record = &policy.conditions.record;
    !policy.conditions.never_match()
        && [&record.user, &record.client, &record.time].iter().all(|list| is_unrestricted(list))
}
