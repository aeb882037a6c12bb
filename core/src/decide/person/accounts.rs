//! The one search for a person's accounts.
//!
//! Only a *certain* account's tokens prove the person's identity. A *possible* one merely rules out logins without a
//! second factor, so a wrong match cannot let anyone in.

use super::coverage::{forwarded_realms, forwarding_realms};
use super::coverage::{is_retired, related_realms, resolver_covers, scan_realms, was_valid_in};
use super::factor::confirmed_tokens;
use crate::decide::directory::known_logins::{KnownAccount, all_accounts_named, required_factor};
use crate::decide::directory::links::Links;
use crate::decide::directory::user::{KnownUser, UserLookup, realms_of};
use crate::decide::directory::{
    LoginMatch, is_deleted, look_up_elsewhere, match_login, prefetch_login, resolver_history,
};
use crate::decide::prelude::*;
use crate::decision::availability::Outage;
use crate::named_enum;

/// With a login, this is the ID under which its blocks are kept once someone else has the real one. No resolver knows it.
pub(super) const SET_ASIDE: &str = "former account of ";

named_enum! {
    /// Why an account counts as the person's.
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub enum Match {
        /// The same ID, and either the same login or an ID that is unique. The only certain match.
        SameId = "same_id",
        /// The same short ID, in a resolver that is down.
        UncheckedId = "unchecked_id",
        /// The same login, in another resolver of the realm.
        Namesake = "namesake",
        /// The same login, now or when last seen, in the same organization.
        Organization = "organization",
        /// Tokens were moved between the two.
        Moved = "moved",
        /// It last had the login, in the same resolver or with a second factor in one of the person's realms.
        Earlier = "earlier_account",
    }
}

impl Match {
    #[must_use]
    pub const fn is_certain(self) -> bool {
        matches!(self, Self::SameId)
    }
}

#[derive(Debug, Default)]
pub(crate) struct Person {
    /// Includes the user's own.
    pub(crate) accounts: BTreeMap<Owner, Match>,
    /// The resolvers of the organization that could not say who has the login.
    pub(crate) unchecked: Vec<ResolverSpec>,
    /// Whether the login may mean someone else in this realm.
    pub(crate) is_ambiguous: bool,
}

impl Person {
    pub(crate) fn find(cx: &mut Context<'_>, user: &KnownUser) -> Result<Self, Stop> {
        let configuration = cx.view.configuration();
        let mut search = Search::new(cx, user, &configuration, true);
        search.in_realm(cx)?;
        if is_local_admin_resolver(&user.owner.resolver) {
            return Ok(search.found);
        }
        search.by_id(cx, &user.owner, configuration.sources.keys(), None)?;
        let links = Links::load(cx, &configuration.settings);
        search.by_current_login(cx, &links)?;
        search.by_recorded_login(cx, &links)?;
        search.follow_moves(cx)?;
        for (account, found) in search.found.accounts.clone() {
            if matches!(found, Match::Organization | Match::Moved) {
                search.by_id(cx, &account, configuration.sources.keys(), Some(found))?;
            }
        }
        search.earlier_accounts(cx)?;
        Ok(search.found)
    }

    /// Like [`Self::find`], only in the resolvers of the user's realm.
    pub(super) fn in_realm(cx: &mut Context<'_>, user: &KnownUser) -> Result<Self, Stop> {
        let configuration = cx.view.configuration();
        let mut search = Search::new(cx, user, &configuration, true);
        search.in_realm(cx)?;
        search.by_id(cx, &user.owner, configuration.resolvers_of(&user.realm), None)?;
        Ok(search.found)
    }

    /// Returns the certain accounts, without asking a resolver. `login` is empty if it is unknown.
    pub(crate) fn recorded(cx: &mut Context<'_>, owner: &Owner, login: &str) -> Vec<Owner> {
        let (configuration, user) = (cx.view.configuration(), KnownUser::recorded(owner, login, "".into()));
        let mut search = Search::new(cx, &user, &configuration, false);
        // Only a lookup can fail.
        drop(search.by_id(cx, owner, configuration.sources.keys(), None));
        search.found.accounts.retain(|_, found| found.is_certain());
        search.found.accounts.into_keys().collect()
    }

    /// Returns the realms in which a policy could forward one of the person's logins.
    pub(crate) fn forwarded_realms(
        &self,
        cx: &mut Context<'_>,
        user: &KnownUser,
    ) -> Result<Vec<RealmName>, Stop> {
        let mut realms = Vec::new();
        for (account, _) in self.accounts.iter().filter(|(_, matched)| **matched != Match::Namesake) {
            realms.extend(forwarded_realms(cx, user, account)?);
        }
        for resolver in &self.unchecked {
            realms.extend(forwarding_realms(cx, resolver)?);
        }
        Ok(realms)
    }

    /// Returns the resolvers whose outage may hide a second factor, and whether it may be one for the user's realm.
    ///
    /// A resolver that was merely replaced may have been shut down for good, so last known logins stand in for it.
    pub(super) fn outages(&self, cx: &mut Context<'_>, user: &KnownUser) -> Vec<(&ResolverSpec, bool)> {
        let configuration = cx.view.configuration();
        let named =
            self.unchecked.iter().filter(|spec| shares_named_organization(&configuration, user, spec));
        named.filter_map(|spec| Some((spec, resolver_covers(cx, spec, &user.realm)?))).collect()
    }
}

struct Search<'a> {
    user: &'a KnownUser,
    configuration: &'a Arc<Configuration>,
    /// What was last seen under the user's login.
    named: Vec<KnownAccount>,
    may_look_up: bool,
    found: Person,
}

impl<'a> Search<'a> {
    fn new(
        cx: &Context<'_>,
        user: &'a KnownUser,
        configuration: &'a Arc<Configuration>,
        may_look_up: bool,
    ) -> Self {
        let accounts = user.owners().map(|own| (own.clone(), Match::SameId)).collect();
        let mut named = all_accounts_named(cx, &user.login);
        named.retain(|account| !is_local_admin_resolver(&account.owner.resolver));
        Self { user, configuration, named, may_look_up, found: Person { accounts, ..Person::default() } }
    }

    /// The first match of an account stays.
    fn add(&mut self, account: Owner, found: Match) {
        self.found.accounts.entry(account).or_insert(found);
    }

    fn is_own(&self, resolver: &ResolverSpec) -> bool {
        self.user.owners().any(|own| own.resolver == *resolver)
    }

    /// Returns true if the organizations say that the account is another person's.
    fn is_separate(&self, account: &Owner) -> bool {
        self.user.owners().all(|own| self.configuration.settings.separates(own, account))
    }

    fn was_named(&self, account: &Owner) -> bool {
        self.named.iter().any(|named| named.owner == *account)
    }

    fn look_up(&self, cx: &mut Context<'_>, account: &Owner) -> Result<UserLookup, Stop> {
        if !self.may_look_up {
            return Ok(UserLookup::Unavailable(Outage(String::new())));
        }
        if account.user_id.as_str().starts_with(SET_ASIDE) || is_deleted(cx, &account.resolver) {
            Ok(UserLookup::Absent)
        } else {
            look_up_elsewhere(cx, account)
        }
    }

    /// Returns true if the account has the user's login, had it last, or cannot be checked.
    fn may_have_login(&self, cx: &mut Context<'_>, account: &Owner) -> Result<bool, Stop> {
        Ok(match self.look_up(cx, account)? {
            UserLookup::Entry(entry) => self.user.has_login(&entry.login),
            UserLookup::Absent => self.was_named(account),
            UserLookup::Unavailable(_) => true,
        })
    }

    /// Looks for the login in the realm's other resolvers, which the request may have excluded with `resConf`.
    fn in_realm(&mut self, cx: &mut Context<'_>) -> Result<(), Stop> {
        let (user, configuration) = (self.user, self.configuration);
        // A role adds a whole directory to the admin realm. Its users must not lock out a local administrator.
        let ignores_namesakes =
            is_local_admin_resolver(&user.owner.resolver) && configuration.policies.has_roles();
        for resolver in configuration.resolvers_of(&user.realm) {
            if self.is_own(resolver) || user.precedes(configuration, resolver) {
                continue;
            }
            let mut found = match_login(cx, resolver, &user.submitted_login)?;
            // The request skipped the preferred resolver, whose policies may require a token.
            self.found.is_ambiguous |= matches!(found, LoginMatch::One(UserLookup::Entry(_)))
                && configuration.settings.prefers_first_resolver(user.realm.as_str());
            // Other resolvers do not know a name such as `CORP\anna`, but may have a user `anna`.
            if found == LoginMatch::One(UserLookup::Absent) && user.submitted_login.contains(['\\', '@']) {
                found = match_login(cx, resolver, &user.login)?;
            }
            match found {
                LoginMatch::One(UserLookup::Entry(entry)) if entry.user_id == user.owner.user_id => {
                    self.add(user.owner.in_resolver(resolver), Match::SameId);
                }
                _ if ignores_namesakes => {}
                LoginMatch::One(UserLookup::Entry(entry)) => {
                    self.add(entry.account_in(resolver), Match::Namesake);
                }
                LoginMatch::Ambiguous => self.found.is_ambiguous = true,
                LoginMatch::One(UserLookup::Absent | UserLookup::Unavailable(_)) => {}
            }
        }
        Ok(())
    }

    /// Adds an account's ID in resolvers that read the same directory. `inherited` is its match, unless it is the user's own.
    fn by_id(
        &mut self,
        cx: &mut Context<'_>,
        account: &Owner,
        resolvers: impl IntoIterator<Item = &'a ResolverSpec>,
        inherited: Option<Match>,
    ) -> Result<(), Stop> {
        let is_unique = account.user_id.class().is_unique;
        for resolver in resolvers {
            let other = account.in_resolver(resolver);
            if self.found.accounts.contains_key(&other)
                || [resolver, &account.resolver].into_iter().any(is_local_admin_resolver)
                || self.is_own(resolver)
                || self.is_separate(&other)
            {
                continue;
            }
            if self.may_look_up {
                cx.view.depend_on(IndexKey::TokensOfOwner(other.clone()));
            }
            // A resolver is asked only if the answer matters, so that an unrelated outage does not delay the login.
            let matters = if is_unique || inherited.is_some() {
                has_records(cx, &other)
            } else {
                may_need_factor(cx, &other)
            };
            if !matters && (!self.may_look_up || forwarding_realms(cx, resolver)?.is_empty()) {
                continue;
            }
            let found = match (!is_unique).then(|| self.look_up(cx, &other)).transpose()? {
                None => Match::SameId,
                Some(UserLookup::Entry(entry)) if self.user.has_login(&entry.login) => Match::SameId,
                Some(UserLookup::Unavailable(_)) if self.was_named(&other) => Match::SameId,
                Some(UserLookup::Unavailable(_)) => Match::UncheckedId,
                Some(UserLookup::Entry(_) | UserLookup::Absent) => continue,
            };
            self.add(other, inherited.unwrap_or(found));
        }
        Ok(())
    }

    /// Asks the organization's resolvers. Reports no outage, because taking a failed directory out of a realm must end
    /// the realm's outage.
    fn by_current_login(&mut self, cx: &mut Context<'_>, links: &Links<'_>) -> Result<(), Stop> {
        let (user, configuration) = (self.user, self.configuration);
        let organization = own_organization(user, links);
        let mut resolvers: Vec<_> = configuration.sources.keys().collect();
        resolvers.retain(|spec| {
            // A token for this very realm counts in spite of the organization, which may be mistyped.
            let was_replaced_here = user.owners().any(|own| links.is_replacement(&own.resolver, spec))
                && resolver_history::has_left(cx, spec, &user.realm);
            !self.is_own(spec)
                && (organization.contains(name_of(spec)) || was_replaced_here)
                && (shares_named_organization(configuration, user, spec) || !is_retired(cx, spec))
        });
        prefetch_login(cx, &resolvers, &user.login)?;
        for resolver in resolvers {
            let is_member = organization.contains(name_of(resolver));
            match cx.isolating_outages(|cx| match_login(cx, resolver, &user.login))?.0 {
                LoginMatch::One(UserLookup::Entry(entry)) => {
                    let account = entry.account_in(resolver);
                    if is_member {
                        self.add(account, Match::Organization);
                    } else if confirmed_tokens(cx, &account)
                        .iter()
                        .any(|(_, token)| was_valid_in(&token.realms, &user.realm))
                    {
                        self.add(account, Match::Earlier);
                    }
                }
                LoginMatch::One(UserLookup::Absent) => {}
                // A move may have left tokens behind, and more may have been enrolled since.
                LoginMatch::One(UserLookup::Unavailable(_)) | LoginMatch::Ambiguous => {
                    if is_member && (!is_retired(cx, resolver) || scan_realms(cx, resolver).is_some()) {
                        self.found.unchecked.push(resolver.clone());
                    }
                }
            }
        }
        Ok(())
    }

    /// Either of the two accounts may belong to the organization through a resolver that reads the same directory.
    fn by_recorded_login(&mut self, cx: &mut Context<'_>, links: &Links<'_>) -> Result<(), Stop> {
        let (user, ours) = (self.user, own_organization(self.user, links));
        for account in self.named.iter().map(|named| named.owner.clone()).collect::<BTreeSet<_>>() {
            if self.found.accounts.contains_key(&account) || self.is_separate(&account) {
                continue;
            }
            let theirs = links.organization_of(&account.resolver);
            let mut is_linked = ours.contains(name_of(&account.resolver))
                || (!theirs.is_empty() && account.user_id == user.owner.user_id);
            let mut resolvers: BTreeSet<_> = self.configuration.sources.keys().cloned().collect();
            resolvers.extend(self.named.iter().map(|named| named.owner.resolver.clone()));
            for resolver in resolvers.iter().filter(|spec| !self.is_own(spec)) {
                let has_user =
                    theirs.contains(name_of(resolver)) && (*resolver != account.resolver || !ours.is_empty());
                is_linked = is_linked
                    || (has_user && self.may_have_login(cx, &user.owner.in_resolver(resolver))?)
                    || (ours.contains(name_of(resolver))
                        && self.may_have_login(cx, &account.in_resolver(resolver))?);
            }
            if is_linked {
                self.add(account, Match::Organization);
            }
        }
        Ok(())
    }

    /// Adds the accounts to which tokens have moved, whatever their logins and organizations are now.
    fn follow_moves(&mut self, cx: &mut Context<'_>) -> Result<(), Stop> {
        // Reached through an ID that may be another person's.
        let mut doubtful = BTreeSet::<Owner>::new();
        for moved in &resolver_history::read(cx).unwrap_or_default().moves {
            let known = self.found.accounts.iter().filter(|(_, found)| **found != Match::UncheckedId);
            let passing = doubtful.iter().filter(|account| account.resolver == moved.from);
            let sources: Vec<_> = known
                .map(|(account, _)| (account.clone(), true))
                .chain(passing.map(|account| (account.clone(), false)))
                .collect();
            for (source, is_known) in sources {
                let Some(target) = resolver_history::destination(cx, moved, &source.user_id) else {
                    continue;
                };
                let origin = source.in_resolver(&moved.from);
                if is_known && (source.user_id.class().is_unique || (source == origin && !moved.is_stale)) {
                    self.add(target, Match::Moved);
                } else if self.user.matches_owner(&source)
                    && !moved.is_stale
                    && !self.is_own(&moved.to)
                    && !is_retired(cx, &moved.from)
                    && self.may_have_login(cx, &origin)?
                {
                    self.add(origin, Match::Moved);
                    self.add(target, Match::Moved);
                } else {
                    doubtful.insert(target);
                }
            }
        }
        for account in doubtful {
            if !self.is_separate(&account)
                && has_records(cx, &account)
                && self.may_have_login(cx, &account)?
            {
                self.add(account, Match::Moved);
            }
        }
        Ok(())
    }

    fn earlier_accounts(&mut self, cx: &mut Context<'_>) -> Result<(), Stop> {
        for former in self.user.former_accounts() {
            // Rarely, the damaged ID is another user's real one.
            if has_records(cx, &former)
                && (self.was_named(&former) || !matches!(self.look_up(cx, &former)?, UserLookup::Entry(_)))
            {
                self.add(former, Match::Earlier);
            }
        }
        for named in std::mem::take(&mut self.named) {
            if !self.found.accounts.contains_key(&named.owner) && self.is_earlier(cx, &named)? {
                self.add(named.owner, Match::Earlier);
            }
        }
        Ok(())
    }

    /// Returns true if the user may have had this account before it was created again, or moved without a record.
    fn is_earlier(
        &self,
        cx: &mut Context<'_>,
        KnownAccount { owner, key, realms }: &KnownAccount,
    ) -> Result<bool, Stop> {
        let (user, is_token) = (self.user, matches!(key, Key::TokenTrust(_)));
        let (ours, theirs) = (realms_of(cx, &user.owner), realms_of(cx, owner));
        // A lifted record names no realms, so those of its resolver stand in.
        let realms = if realms.is_empty() && !is_token { &theirs } else { realms };
        let is_here = realms.contains(&user.realm)
            || (is_token
                && was_valid_in(realms, &user.realm)
                && resolver_history::has_left(cx, &owner.resolver, &user.realm));
        if self.is_separate(owner) && !(is_here && is_token) {
            return Ok(false);
        }
        if owner.user_id == user.owner.user_id {
            // If the directory could confirm a token's owner, `by_id` has found it.
            return Ok(is_here || !is_token || is_deleted(cx, &owner.resolver));
        }
        let is_own = self.is_own(&owner.resolver);
        if !(is_own || is_here || realms.is_empty() || realms.iter().any(|realm| ours.contains(realm))) {
            return Ok(false);
        }
        let UserLookup::Entry(entry) = self.look_up(cx, owner)? else { return Ok(true) };
        // Within one resolver, a login is one person. A token or block stays theirs if its ID has been reused.
        if is_own && !user.has_login(&entry.login) {
            return Ok(!owner.has_permanent_id() && !matches!(key, Key::RequiredFactor(_)));
        }
        // The factor is meant for one of the user's realms, in which its own account cannot log in.
        let is_stranded = (realms.is_empty() && related_realms(cx, owner).is_empty())
            || realms.iter().any(|realm| ours.contains(realm) && !theirs.contains(realm));
        Ok((is_here || is_stranded)
            && (!is_own || owner.user_id.class().is_name)
            && user.has_login(&entry.login)
            && !user.precedes(self.configuration, &owner.resolver))
    }
}

fn own_organization<'l>(user: &KnownUser, links: &'l Links<'_>) -> BTreeSet<&'l str> {
    user.owners().flat_map(|own| links.organization_of(&own.resolver)).collect()
}

/// Returns true if an operator has put the resolver into the user's organization by name.
fn shares_named_organization(
    configuration: &Configuration,
    user: &KnownUser,
    resolver: &ResolverSpec,
) -> bool {
    user.owners()
        .any(|own| configuration.settings.is_same_organization(&own.resolver, resolver) == Some(true))
}

fn has_tokens(cx: &Context<'_>, account: &Owner) -> bool {
    cx.view.untracked_state().index_len(&IndexKey::TokensOfOwner(account.clone())) > 0
}

fn may_need_factor(cx: &Context<'_>, account: &Owner) -> bool {
    has_tokens(cx, account) || required_factor(cx, account).is_some_and(|record| !record.is_lifted())
}

/// Returns true if the account had a token, a record of one or a block before this request.
pub(crate) fn has_records(cx: &Context<'_>, account: &Owner) -> bool {
    let keys = [Key::RequiredFactor(account.key_text()), Key::Blocks(account.key_text())];
    has_tokens(cx, account) || keys.iter().any(|key| cx.view.untracked_state().record(key).is_some())
}
