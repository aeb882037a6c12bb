//! Completes the trust records of tokens that predate them, or whose owner was given only by ID.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;

use super::{Factors, store};
use crate::context::{Context, Request};
use crate::decide::directory::users_by_id;
use crate::decision::Stop;
use crate::decision::availability::Availability;
use crate::record::{IndexKey, Key, Record, TokenTrustV1};
use crate::state::StateRead;
use crate::user::{Owner, ResolverSpec, Serial, UserId};

/// Returns the assigned tokens that have no trust record, oldest first.
#[must_use]
pub fn unrecorded_tokens(state: &dyn StateRead) -> Vec<Serial> {
    let mut found = Vec::new();
    state.tokens("", &mut |serial, _, token, _| {
        if token.owner.is_some() && state.record(&Key::TokenTrust(serial.into())).is_none() {
            found.push((token.created_at, Serial::from(serial)));
        }
        ControlFlow::Continue(())
    });
    found.sort_unstable();
    found.into_iter().map(|(_, serial)| serial).collect()
}

/// Returns the tokens whose owner's login has yet to be looked up.
#[must_use]
pub fn tokens_without_login(state: &dyn StateRead) -> Vec<Serial> {
    let (_, keys) = state.index(&IndexKey::FactorsOfLogin("".into()));
    keys.into_iter()
        .filter_map(|key| if let Key::TokenTrust(serial) = key { Some(serial) } else { None })
        .collect()
}

/// Records the levels of these tokens and the logins of their owners.
#[derive(Clone, Debug, Default)]
pub struct Backfill {
    pub serials: Vec<Serial>,
    /// Resolvers that are not asked again. Their users' logins stay unknown for now.
    pub unavailable: BTreeSet<ResolverSpec>,
}

impl Request for Backfill {
    /// The resolvers that are unavailable.
    type Reply = BTreeSet<ResolverSpec>;
    const AUDITED: bool = false;
    const NEEDS_READ_BARRIER: bool = true;
    const NEEDS_LONG_TIMEOUT: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<Self::Reply, Stop> {
        let owners: Vec<Option<Owner>> =
            self.serials.iter().map(|serial| cx.view.token(serial)?.owner.clone()).collect();
        let mut ids: BTreeMap<&ResolverSpec, BTreeSet<UserId>> = BTreeMap::new();
        for owner in owners.iter().flatten().filter(|owner| !self.unavailable.contains(&owner.resolver)) {
            ids.entry(&owner.resolver).or_default().insert(owner.user_id.clone());
        }
        let (mut logins, mut unavailable) = (BTreeMap::new(), self.unavailable.clone());
        for (resolver, ids) in ids {
            match users_by_id(cx, resolver, ids.into_iter().collect(), None)? {
                Availability::Available(users) => logins.extend(
                    users.iter().map(|user| ((resolver, user.user_id.clone()), user.login.to_lowercase())),
                ),
                Availability::Unavailable(_) => unavailable.extend([resolver.clone()]),
            }
        }
        let mut people = BTreeMap::new();
        for (serial, owner) in self.serials.iter().zip(&owners) {
            let login = match owner {
                Some(owner) if unavailable.contains(&owner.resolver) => None,
                Some(owner) => {
                    Some(logins.get(&(&owner.resolver, owner.user_id.clone())).map_or("", String::as_str))
                }
                None => Some(""),
            };
            let trust = match (cx.view.get(&Key::TokenTrust(serial.clone())), owner) {
                (Some(Record::TokenTrust(trust)), _) => login.map(|_| TokenTrustV1::clone(&trust)),
                (_, Some(owner)) => people
                    .entry(owner)
                    .or_insert_with(|| Factors::load(cx, owner, login))
                    .trust(serial)
                    .cloned(),
                (_, None) => None,
            };
            if let Some(trust) = trust {
                store(cx, serial, TokenTrustV1 { login: login.map(Into::into), ..trust });
            }
        }
        cx.skip_commit();
        Ok(unavailable)
    }
}
