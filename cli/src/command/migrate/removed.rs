//! Migrated resolvers and realms that the old server still has, but Tessera no longer has under their name.
//!
//! The cluster keeps no record of a new name, so a migration stops where it would need one.

use std::collections::BTreeSet;

use tessera_client::migration::TokenChange;
use tessera_client::{Client, ClientError, Policy};
use tessera_core::decide::migration::fields::Field;
use tessera_core::policy::condition::user::with_resolver_renamed;
use tessera_migrate::Plan;
use tessera_migrate::report::Kind;

pub(super) struct Removed {
    kind: Kind,
    name: String,
    /// The old server's tokens in this resolver or realm.
    serials: BTreeSet<String>,
    /// Whether a realm that only Tessera has contains users of this realm.
    has_successor: bool,
}

impl Removed {
    pub(super) async fn find(
        client: &Client,
        plan: &Plan,
        is_removed: impl Fn(Kind, &str) -> bool,
    ) -> Result<Vec<Self>, ClientError> {
        let mut removed = Vec::new();
        for resolver in plan.resolvers.iter().filter(|resolver| is_removed(Kind::Resolver, &resolver.name)) {
            let name = resolver.name.clone();
            let tokens = plan
                .tokens
                .iter()
                .filter(|token| token.owner.as_ref().is_some_and(|owner| owner.resolver == name));
            let serials = tokens.map(|token| token.serial.clone()).collect();
            removed.push(Self { kind: Kind::Resolver, name, serials, has_successor: false });
        }
        let mut own_realms = client.list_realms().await?;
        own_realms.retain(|realm| !realm.is_admin && !plan.realms.contains_key(&realm.name));
        for (name, members) in plan.realms.iter().filter(|(name, _)| is_removed(Kind::Realm, name)) {
            let mut specs = own_realms.iter().flat_map(|realm| &realm.resolvers);
            let has_successor = specs
                .any(|spec| members.iter().any(|member| spec.rsplit('.').next() == Some(member.as_str())));
            let tokens = plan.tokens.iter().filter(|token| token.realms.contains(name));
            let serials = tokens.map(|token| token.serial.clone()).collect();
            removed.push(Self { kind: Kind::Realm, name: name.clone(), serials, has_successor });
        }
        Ok(removed)
    }

    pub(super) fn contains(&self, token: &TokenChange) -> bool {
        self.serials.contains(&token.serial)
    }

    pub(super) fn cause(&self) -> String {
        let name = &self.name;
        if self.kind == Kind::Resolver {
            format!(
                "the resolver {name} was renamed or deleted in Tessera; restore that name until you have switched"
            )
        } else {
            format!(
                "the realm {name} was replaced or deleted in Tessera; restore it with `tessera realm set` until you have switched"
            )
        }
    }

    /// Objects to copies that are still in use under a new name, because they would accept used OTPs.
    pub(super) fn token_problem(&self, not_updated: &[TokenChange]) -> Option<String> {
        let has_moved = |token: &TokenChange| {
            self.has_successor
                || (self.kind == Kind::Resolver
                    && token.changed.iter().any(|field| field == Field::Owner.name()))
        };
        let token =
            not_updated.iter().find(|token| token.active && self.contains(token) && has_moved(token))?;
        Some(format!("enabled tokens such as {} cannot be updated: {}", token.serial, self.cause()))
    }

    /// Objects to a policy that would miss the users it is meant for, or fail to exclude them.
    pub(super) fn policy_problem(&self, policy: &Policy) -> Option<String> {
        let is_named = if self.kind == Kind::Resolver {
            with_resolver_renamed(&policy.user, &self.name, "").is_some()
        } else {
            policy
                .realm
                .split(',')
                .any(|realm| realm.trim().trim_start_matches(['!', '-']).eq_ignore_ascii_case(&self.name))
        };
        (policy.active && is_named).then(|| {
            format!(
                "the policy {} cannot be written: {}, or take it out of the old server's policy",
                policy.name,
                self.cause()
            )
        })
    }
}
