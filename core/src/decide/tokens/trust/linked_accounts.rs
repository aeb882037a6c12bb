//! Finds a person's accounts with other user IDs: in their organization, or on the other side of a resolver replacement.
//!
//! These accounts only rule out exemptions and limit the trust in new tokens. Their tokens never prove the person's
//! identity, so a wrong match cannot let anyone in.

use std::collections::{BTreeMap, BTreeSet};

use super::aliases::look_up_elsewhere;
use super::by_resolver::scan_realms;
use crate::configuration::Configuration;
use crate::context::Context;
use crate::decide::directory::known_logins::{KnownAccount, all_accounts_named};
use crate::decide::directory::user::{KnownUser, UserLookup};
use crate::decide::directory::{LoginMatch, is_deleted, match_login, prefetch_login, resolver_history};
use crate::decision::Stop;
use crate::record::{IndexKey, Key, ResolverHistoryV1};
use crate::resolver::resolver_name::is_local_admin_resolver;
use crate::settings::Settings;
use crate::settings::organizations::Organizations;
use crate::user::{Owner, ResolverSpec, UNIQUE_ID_LENGTH};

/// Pairs of resolvers in which a login means one person, in both orders.
type Links = BTreeSet<(ResolverSpec, ResolverSpec)>;

#[derive(Debug, Default)]
pub(crate) struct LinkedAccounts {
    pub(crate) accounts: BTreeSet<Owner>,
    /// The linked resolvers that could not say who has the user's login.
    pub(crate) unchecked: Vec<ResolverSpec>,
    /// The accounts with the user's login in resolvers of other organizations that the user's realm has replaced. Their
    /// tokens for this realm still count, because the organization may be mistyped.
    pub(super) former_namesakes: Vec<Owner>,
}

pub(crate) fn find(cx: &mut Context<'_>, user: &KnownUser) -> Result<LinkedAccounts, Stop> {
    let (configuration, history) = (cx.view.configuration(), resolver_history::read(cx));
    let settings = &configuration.settings;
    if is_local_admin_resolver(&user.owner.resolver) || (history.is_none() && !settings.has_organizations()) {
        return Ok(LinkedAccounts::default());
    }
    let history = history.unwrap_or_default();
    let named = all_accounts_named(cx, &user.login).into_iter().map(|account| account.owner);
    let named = named.filter(|account| !is_separate(settings, user, account)).collect();
    // Organizations override the history.
    let (overridden, mut links): (Links, Links) = resolver_history::links(&configuration, &history)
        .into_iter()
        .partition(|(one, other)| settings.compare_organizations(one, other) == Organizations::Different);
    links.extend(organization_links(&configuration));
    let search = Search { user, settings, history: &history, links, named };
    let LinkedAccounts { mut accounts, unchecked, .. } = search.by_current_login(cx)?;
    accounts.extend(search.by_recorded_login(cx)?);
    accounts.extend(search.before_relocation(cx)?);
    accounts.retain(|account| !is_separate(settings, user, account));
    // A move has said who is who, which a mistyped organization must not undo.
    accounts.extend(user.owners().cloned());
    search.follow_moves(cx, &mut accounts)?;
    accounts.retain(|account| !user.matches_owner(account));
    search.add_overlapping(cx, &mut accounts)?;
    Ok(LinkedAccounts { accounts, unchecked, former_namesakes: search.former_namesakes(cx, &overridden)? })
}

fn organization_links(configuration: &Configuration) -> Links {
    let (settings, mut links) = (&configuration.settings, Links::new());
    let mut members = BTreeMap::<_, Vec<&ResolverSpec>>::new();
    for spec in configuration.sources.keys() {
        let Some(organization) = settings.organization(spec) else { continue };
        let earlier = members.entry(organization).or_default();
        links.extend(
            earlier.iter().flat_map(|&other| [(spec.clone(), other.clone()), (other.clone(), spec.clone())]),
        );
        earlier.push(spec);
    }
    links
}

pub(crate) fn shares_organization(settings: &Settings, user: &KnownUser, resolver: &ResolverSpec) -> bool {
    user.owners().any(|own| settings.compare_organizations(&own.resolver, resolver) == Organizations::Same)
}

/// Returns true if the account is known to be another person's.
pub(super) fn is_separate(settings: &Settings, user: &KnownUser, account: &Owner) -> bool {
    user.owners().all(|own| settings.separates(own, account))
}

struct Search<'a> {
    user: &'a KnownUser,
    settings: &'a Settings,
    history: &'a ResolverHistoryV1,
    links: Links,
    /// The accounts that had the user's login when their second factor was last seen.
    named: BTreeSet<Owner>,
}

impl Search<'_> {
    fn is_own(&self, resolver: &ResolverSpec) -> bool {
        self.user.owners().any(|own| own.resolver == *resolver)
    }

    fn by_current_login(&self, cx: &mut Context<'_>) -> Result<LinkedAccounts, Stop> {
        let linked = self.links.iter().filter(|(one, other)| self.is_own(one) && !self.is_own(other));
        let mut resolvers: Vec<_> = linked.map(|(_, other)| other).collect();
        resolvers
            .retain(|spec| shares_organization(self.settings, self.user, spec) || !self.is_retired(cx, spec));
        resolvers.retain(|spec| !is_deleted(cx, spec));
        let mut found = self.look_up(cx, &resolvers)?;
        // A move may have left tokens behind, and more may have been enrolled since.
        found.unchecked.retain(|spec| !self.is_retired(cx, spec) || scan_realms(cx, spec).is_some());
        Ok(found)
    }

    fn former_namesakes(&self, cx: &mut Context<'_>, overridden: &Links) -> Result<Vec<Owner>, Stop> {
        let overridden = overridden.iter().filter(|(one, _)| self.is_own(one));
        let mut resolvers: Vec<_> = overridden.map(|(_, other)| other).collect();
        resolvers.retain(|spec| {
            resolver_history::has_left(cx, spec, &self.user.realm) && !self.is_retired(cx, spec)
        });
        Ok(self.look_up(cx, &resolvers)?.accounts.into_iter().collect())
    }

    /// Reports no outage, because taking a failed directory out of a realm must end the realm's outage.
    fn look_up(&self, cx: &mut Context<'_>, resolvers: &[&ResolverSpec]) -> Result<LinkedAccounts, Stop> {
        prefetch_login(cx, resolvers, &self.user.login)?;
        let mut found = LinkedAccounts::default();
        for &resolver in resolvers {
            match cx.isolating_outages(|cx| match_login(cx, resolver, &self.user.login))?.0 {
                LoginMatch::One(UserLookup::Entry(entry)) => {
                    found
                        .accounts
                        .insert(Owner { resolver: resolver.clone(), user_id: entry.user_id.clone() });
                }
                LoginMatch::One(UserLookup::Absent) => {}
                LoginMatch::One(UserLookup::Unavailable(_)) | LoginMatch::Ambiguous => {
                    found.unchecked.push(resolver.clone());
                }
            }
        }
        Ok(found)
    }

    /// Returns true if a resolver has handed over its tokens and realms, so that its directory may be shut down.
    fn is_retired(&self, cx: &mut Context<'_>, resolver: &ResolverSpec) -> bool {
        let last = self.history.moves.iter().rfind(|moved| moved.from == *resolver || moved.to == *resolver);
        is_deleted(cx, resolver)
            || (last.is_some_and(|moved| moved.from == *resolver && !moved.is_stale)
                && cx.view.configuration().realms.values().all(|realm| !realm.resolvers.contains(resolver)))
    }

    fn by_recorded_login(&self, cx: &mut Context<'_>) -> Result<Vec<Owner>, Stop> {
        // This includes the user's own resolver, whose directory may have been rebuilt with new IDs.
        let (mut found, others): (Vec<_>, Vec<_>) = self
            .named
            .iter()
            .cloned()
            .partition(|account| shares_organization(self.settings, self.user, &account.resolver));
        for account in others.iter().filter(|account| !self.is_own(&account.resolver)) {
            for (one, other) in &self.links {
                // One of the two accounts may be in a resolver that reads the same directory as the linked one.
                let is_linked = match (self.is_own(one), account.resolver == *other) {
                    (true, true) => true,
                    (true, false) => self.has_login(cx, &with_resolver(account, other))?,
                    (false, true) => self.has_login(cx, &with_resolver(&self.user.owner, one))?,
                    (false, false) => false,
                };
                if is_linked && self.has_login(cx, account)? {
                    found.push(account.clone());
                    break;
                }
            }
        }
        Ok(found)
    }

    /// Returns the accounts that had the user's login before their resolver was pointed at another server, unless a
    /// login has shown since that their ID is still valid.
    fn before_relocation(&self, cx: &mut Context<'_>) -> Result<Vec<Owner>, Stop> {
        let mut found = Vec::new();
        for KnownAccount { owner, key, .. } in all_accounts_named(cx, &self.user.login) {
            if let (Key::TokenTrust(serial), Some(&time)) =
                (&key, self.history.relocations.get(&owner.resolver))
                && !self.user.matches_owner(&owner)
                && cx.view.token(serial).is_some_and(|token| token.created_at <= time)
                && cx.view.usage(serial).last_success_at <= Some(time)
                // The user's resolver may be a second one for the old or the new directory.
                && (self.is_own(&owner.resolver)
                    || owner.user_id == self.user.owner.user_id
                    || (self.history.relocations.contains_key(&self.user.owner.resolver)
                        && self.is_listed_in(cx, &owner.resolver)?))
            {
                found.push(owner);
            }
        }
        Ok(found)
    }

    /// Adds the accounts to which the tokens of those in `found` have moved, whatever their logins are now.
    fn follow_moves(&self, cx: &mut Context<'_>, found: &mut BTreeSet<Owner>) -> Result<(), Stop> {
        // Reached through an ID that may be another person's.
        let mut doubtful = BTreeSet::<Owner>::new();
        for moved in &self.history.moves {
            let passing = doubtful.iter().filter(|account| account.resolver == moved.from);
            let sources: Vec<_> = found.iter().chain(passing).cloned().collect();
            for source in sources {
                let Some(target) = resolver_history::destination(cx, moved, &source.user_id) else {
                    continue;
                };
                let is_same_account =
                    has_unique_id(&source) || (source.resolver == moved.from && !moved.is_stale);
                if found.contains(&source) && is_same_account {
                    found.insert(target);
                } else if self.user.matches_owner(&source)
                    && !moved.is_stale
                    && !self.is_own(&moved.to)
                    && self.is_listed_in(cx, &moved.from)?
                {
                    found.extend([with_resolver(&source, &moved.from), target]);
                } else {
                    doubtful.insert(target);
                }
            }
        }
        doubtful.retain(|account| !is_separate(self.settings, self.user, account));
        for account in doubtful {
            if !found.contains(&account) && has_records(cx, &account) && self.has_login(cx, &account)? {
                found.insert(account);
            }
        }
        Ok(())
    }

    /// Returns true if another resolver has the user with the same ID and login.
    fn is_listed_in(&self, cx: &mut Context<'_>, resolver: &ResolverSpec) -> Result<bool, Stop> {
        Ok(!self.is_retired(cx, resolver)
            && self.has_login(cx, &with_resolver(&self.user.owner, resolver))?)
    }

    /// Adds the same accounts in other resolvers that read the same directories.
    fn add_overlapping(&self, cx: &mut Context<'_>, found: &mut BTreeSet<Owner>) -> Result<(), Stop> {
        let configuration = cx.view.configuration();
        for account in found.clone() {
            for resolver in configuration.sources.keys().filter(|spec| !is_local_admin_resolver(spec)) {
                let other = with_resolver(&account, resolver);
                if !self.is_own(resolver)
                    && !found.contains(&other)
                    && !is_separate(self.settings, self.user, &other)
                    && has_records(cx, &other)
                    && (has_unique_id(&other) || self.has_login(cx, &other)?)
                {
                    found.insert(other);
                }
            }
        }
        Ok(())
    }

    /// Returns true if the account has the user's login, had it last, or cannot be checked.
    fn has_login(&self, cx: &mut Context<'_>, account: &Owner) -> Result<bool, Stop> {
        let found = if is_deleted(cx, &account.resolver) {
            UserLookup::Absent
        } else {
            look_up_elsewhere(cx, account)?
        };
        Ok(match found {
            UserLookup::Entry(entry) => entry.login.to_lowercase() == self.user.login.to_lowercase(),
            UserLookup::Absent => self.named.contains(account),
            UserLookup::Unavailable(_) => true,
        })
    }
}

fn with_resolver(account: &Owner, resolver: &ResolverSpec) -> Owner {
    Owner { resolver: resolver.clone(), user_id: account.user_id.clone() }
}

pub(super) fn has_unique_id(account: &Owner) -> bool {
    account.user_id.as_str().len() >= UNIQUE_ID_LENGTH
}

/// Returns true if the account had a token or a record of one before this request.
pub(crate) fn has_records(cx: &Context<'_>, account: &Owner) -> bool {
    let state = cx.view.untracked_state();
    state.index_len(&IndexKey::TokensOfOwner(account.clone())) > 0
        || state.record(&Key::RequiredFactor(account.key_text())).is_some()
}
