//! An account's first token need not be the person's first factor, and then must not be trusted like one.

use std::sync::Arc;

use super::{Factors, realms_of_token};
use crate::context::Context;
use crate::decide::directory::user::KnownUser;
use crate::decide::person::accounts::Person;
use crate::decide::person::factor::confirmed_tokens;
use crate::decide::person::{required, upstream};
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
        let person = Person::find(cx, &user)?;
        let records: Vec<_> = person.accounts.keys().map(|account| required::read(cx, account)).collect();
        let unchecked = person.unchecked_realms(cx, &user);

        let mut forwarded = person.forwarded_realms(cx, &user)?;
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
        self.add_home_of(cx, person.accounts.into_keys().filter(|account| account != owner));
        self.decide_level(trust, &realms, ceiling);
        Ok(())
    }

    fn add_home_of(&mut self, cx: &mut Context<'_>, accounts: impl Iterator<Item = Owner>) {
        let tokens = accounts.flat_map(|account| confirmed_tokens(cx, &account)).collect();
        let others = Self::new(cx, tokens);
        if !others.home.is_empty() {
            // A link can be wrong, so the issuer still needs authority over the realms found so far.
            self.home.extend(others.home.union(&self.former_home).cloned());
        }
        self.former_home.extend(others.former_home);
        self.weakest.extend(others.weakest);
    }
}

/// Returns true if the user's own account is or was forwarded in one of `realms`.
fn is_account_forwarded(cx: &mut Context<'_>, user: &KnownUser, realms: &[RealmName]) -> Result<bool, Stop> {
    let record = required::read(cx, &user.owner);
    for realm in realms {
        let in_realm = KnownUser::new(user.entry.clone(), user.owner.clone(), realm.clone(), &user.login);
        if record.upstream_in.contains(realm) || upstream::may_forward(cx, &in_realm)? {
            return Ok(true);
        }
    }
    Ok(false)
}
