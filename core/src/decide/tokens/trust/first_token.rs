//! An account's first token need not be the person's first factor, and then must not be trusted like one.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::aliases::alias_has_tokens;
use super::linked_accounts::{self, LinkedAccounts, shares_organization};
use super::{Factors, by_resolver, confirmed_tokens, realms_of_token, required, upstream};
use crate::context::Context;
use crate::decide::directory::resolver_history::realms_served;
use crate::decide::directory::user::KnownUser;
use crate::decision::Stop;
use crate::policy::NO_REALM;
use crate::record::{TokenTrustV1, TokenV1};
use crate::user::{Owner, RealmName, UserEntry};

impl Factors {
    /// Decides the level in view of the factors that rule out exemptions: those that the person has or had under another
    /// account, or on another server. This may query resolvers.
    pub(super) fn decide_first_level(
        &mut self,
        cx: &mut Context<'_>,
        (owner, entry): (&Owner, &Arc<UserEntry>),
        token: &TokenV1,
        trust: &mut TokenTrustV1,
    ) -> Result<(), Stop> {
        let realms = realms_of_token(cx, token);
        let realm = realms.first().cloned().unwrap_or_else(|| NO_REALM.into());
        let user = KnownUser::new(entry.clone(), owner.clone(), realm, &entry.login);
        let linked = linked_accounts::find(cx, &user)?;
        let records = required::find_with(cx, &user, &linked)?;
        let unchecked = unchecked_realms(cx, &user, &linked);

        let mut forwarded = upstream::forwarded_realms(cx, &user, &linked)?;
        forwarded.extend(records.iter().flat_map(|record| record.upstream_in.clone()));
        let (here, elsewhere): (Vec<_>, Vec<_>) =
            forwarded.into_iter().partition(|realm| token.realms.contains(realm));
        // In a realm that forwards the user, this token replaces the one on the other server.
        if !is_account_forwarded(cx, &user, &here)? {
            self.former_home.extend(elsewhere);
        }
        self.former_home.extend(unchecked.iter().filter(|realm| !realms.contains(realm)).cloned());

        // A wrong link or an outage can make the token's own realm look like home, which must not raise the level.
        let ceiling = self.level_for(&trust.issuer, &realms, &self.former_home);
        self.former_home.extend(unchecked);
        self.former_home.extend(records.into_iter().flat_map(|record| record.removed_in));
        self.add_home_of_accounts(cx, &user, linked.accounts)?;
        self.decide_level(trust, &realms, ceiling);
        Ok(())
    }

    fn add_home_of_accounts(
        &mut self,
        cx: &mut Context<'_>,
        user: &KnownUser,
        mut accounts: BTreeSet<Owner>,
    ) -> Result<(), Stop> {
        // `load` has compared only the recorded logins, which a rename outdates.
        for resolver in cx.view.configuration().sources.keys().filter(|spec| **spec != user.owner.resolver) {
            let same_id = Owner { resolver: resolver.clone(), user_id: user.owner.user_id.clone() };
            if alias_has_tokens(cx, user, &same_id)? {
                accounts.insert(same_id);
            }
        }
        let tokens = accounts.iter().flat_map(|account| confirmed_tokens(cx, account)).collect();
        let others = Self::new(cx, tokens);
        if !others.home.is_empty() {
            // A link can be wrong, so the issuer still needs authority over the realms found so far.
            self.home.extend(others.home.union(&self.former_home).cloned());
        }
        self.former_home.extend(others.former_home);
        self.weakest.extend(others.weakest);
        Ok(())
    }
}

/// Returns the realms in which the person may have a token that an outage hides.
fn unchecked_realms(cx: &mut Context<'_>, user: &KnownUser, linked: &LinkedAccounts) -> Vec<RealmName> {
    let mut realms = Vec::new();
    for resolver in &linked.unchecked {
        if shares_organization(&cx.view.configuration().settings, user, resolver)
            && by_resolver::may_cover(cx, resolver, &user.realm).is_some()
        {
            let served = realms_served(cx, resolver);
            realms.extend(served.is_empty().then(|| NO_REALM.into()));
            realms.extend(served);
        }
    }
    realms
}

/// Returns true if the user's own account is or was forwarded in one of `realms`.
fn is_account_forwarded(cx: &mut Context<'_>, user: &KnownUser, realms: &[RealmName]) -> Result<bool, Stop> {
    let record = required::stored(cx, &user.owner);
    for realm in realms {
        let in_realm = KnownUser::new(user.entry.clone(), user.owner.clone(), realm.clone(), &user.login);
        if record.as_ref().is_some_and(|record| record.upstream_in.contains(realm))
            || upstream::may_forward(cx, &in_realm)?
        {
            return Ok(true);
        }
    }
    Ok(false)
}
