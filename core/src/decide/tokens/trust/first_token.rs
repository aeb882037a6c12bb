//! An account's first token need not be the person's first factor, and then must not be trusted like one.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::aliases::alias_has_tokens;
use super::linked_accounts::{self, shares_organization};
use super::{Factors, by_resolver, confirmed_tokens, realms_of_token, required, upstream};
use crate::context::Context;
use crate::decide::directory::resolver_history::realms_served;
use crate::decide::directory::user::KnownUser;
use crate::decision::Stop;
use crate::policy::NO_REALM;
use crate::record::TokenV1;
use crate::user::{Owner, UserEntry};

impl Factors {
    /// Extends the home by the factors that rule out exemptions: those that the person has or had under another account,
    /// or on another server. This may query resolvers.
    pub(super) fn add_home_elsewhere(
        &mut self,
        cx: &mut Context<'_>,
        (owner, entry): (&Owner, &Arc<UserEntry>),
        token: &TokenV1,
    ) -> Result<(), Stop> {
        let realm = realms_of_token(cx, token).into_iter().next().unwrap_or_else(|| NO_REALM.into());
        let user = KnownUser::new(entry.clone(), owner.clone(), realm, &entry.login);
        let linked = linked_accounts::find(cx, &user)?;

        let mut forwarded = upstream::forwarded_realms(cx, &user, &linked)?;
        for record in required::find_with(cx, &user, &linked)? {
            self.former_home.extend(record.removed_in);
            forwarded.extend(record.upstream_in);
        }
        if !token.realms.iter().any(|realm| forwarded.contains(realm)) {
            self.former_home.extend(forwarded);
        }
        for resolver in &linked.unchecked {
            if shares_organization(&cx.view.configuration().settings, &user, resolver)
                && by_resolver::may_cover(cx, resolver, &user.realm).is_some()
            {
                let served = realms_served(cx, resolver);
                self.former_home.extend(served.is_empty().then(|| NO_REALM.into()));
                self.former_home.extend(served);
            }
        }
        self.add_home_of_accounts(cx, &user, linked.accounts)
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
