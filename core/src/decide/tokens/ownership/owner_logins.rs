//! Completes the ownership records of tokens whose owner was given only by ID, as in an import.

use super::store;
use crate::decide::directory::users_by_id;
use crate::decide::prelude::*;
use crate::record::TokenTrustV1;

/// Returns the tokens whose owner's login has yet to be looked up.
#[must_use]
pub fn tokens_without_login(state: &dyn StateRead) -> Vec<Serial> {
    let (_, keys) = state.index(&IndexKey::FactorsOfLogin("".into()));
    keys.into_iter()
        .filter_map(|key| if let Key::TokenTrust(serial) = key { Some(serial) } else { None })
        .collect()
}

/// Records the logins of these tokens' owners.
#[derive(Clone, Debug, Default)]
pub struct RecordLogins {
    pub serials: Vec<Serial>,
    /// Resolvers that are not asked again. Their users' logins stay unknown for now.
    pub unavailable: BTreeSet<ResolverSpec>,
}

impl Request for RecordLogins {
    /// The resolvers that are unavailable.
    type Reply = BTreeSet<ResolverSpec>;
    const AUDITED: bool = false;
    const NEEDS_READ_BARRIER: bool = true;
    const NEEDS_LONG_TIMEOUT: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<Self::Reply, Stop> {
        let owners: Vec<Option<Owner>> =
            self.serials.iter().map(|serial| cx.view.token(serial)?.owner.clone()).collect();
        let mut unavailable = self.unavailable.clone();
        let logins = look_up(cx, &mut owners.iter().flatten(), &mut unavailable)?;
        for (serial, owner) in self.serials.iter().zip(&owners) {
            if let Some(login) =
                owner.as_ref().map_or(Some(""), |owner| logins.get(owner).map(String::as_str))
                && let Some(record) = cx.view.get(&key::TokenTrust(serial.clone()))
                && record.login.is_none()
            {
                let login = Some(login.to_lowercase().into());
                store(cx, serial, TokenTrustV1 { login, ..TokenTrustV1::clone(&record) });
            }
        }
        cx.skip_commit();
        Ok(unavailable)
    }
}

/// Returns the owners' logins, and an empty one for an owner who is gone. Omits the users of `unavailable`,
/// to which it adds the resolvers that fail.
pub(crate) fn look_up(
    cx: &mut Context<'_>,
    owners: &mut dyn Iterator<Item = &Owner>,
    unavailable: &mut BTreeSet<ResolverSpec>,
) -> Result<BTreeMap<Owner, String>, Stop> {
    let mut ids: BTreeMap<&ResolverSpec, BTreeSet<UserId>> = BTreeMap::new();
    for owner in owners.filter(|owner| !unavailable.contains(&owner.resolver)) {
        ids.entry(&owner.resolver).or_default().insert(owner.user_id.clone());
    }
    let mut logins = BTreeMap::new();
    for (resolver, ids) in ids {
        let Availability::Available(users) = users_by_id(cx, resolver, ids.iter().cloned().collect(), None)?
        else {
            unavailable.insert(resolver.clone());
            continue;
        };
        logins.extend(
            ids.into_iter().map(|user_id| (Owner { resolver: resolver.clone(), user_id }, String::new())),
        );
        logins.extend(users.iter().map(|user| (user.account_in(resolver), user.login.clone())));
    }
    Ok(logins)
}
