//! Joins the rosters of realms with the tokens and enrollment links in the replicated state.

use std::ops::ControlFlow;

use crate::decide::directory::known_logins::{has_changed_hands, recorded_login};
use crate::decide::directory::roster_search::{SearchWords, prefetch_rosters, roster};
use crate::decide::directory::user_listing::list_users;
use crate::decide::person::departure;
use crate::decide::prelude::*;
use crate::decide::rights::granted_realms;
use crate::decide::tokens::state::{TokenState, TokenStates};
use crate::decide::user_status::{Standing, UserStatus, is_open_link};
use crate::decision::facts::LongList;
use crate::policy::catalogue::admin;
use crate::record::{OwnerHead, TokenHead};
use crate::resolver::roster::{Freshness, Roster, RosterUser};
use crate::state::stored_tokens;

/// The users of one resolver in a realm.
struct Source {
    spec: ResolverSpec,
    roster: Arc<Roster>,
    /// What is known about each user, in roster order.
    standings: Vec<Standing>,
}

pub(super) struct Member<'a> {
    pub(super) user: &'a RosterUser,
    pub(super) status: UserStatus,
    pub(super) has_token: bool,
}

pub(super) struct RealmUsers {
    pub(super) realm: RealmName,
    pub(super) unavailable_resolvers: Vec<String>,
    sources: Vec<Source>,
    words: SearchWords,
}

/// Returns the realms in which the caller may perform an administrative action.
pub(super) fn permitted_realms(cx: &mut Context<'_>, action: &str) -> Result<Vec<RealmName>, Stop> {
    let granted = granted_realms(cx, &[action])?;
    Ok(cx.view.configuration().realms.keys().filter(|realm| granted.has_realm(realm)).cloned().collect())
}

/// Returns the realms in which the caller may see both users and tokens.
pub(super) fn realms_with_visible_status(cx: &mut Context<'_>) -> Result<Vec<RealmName>, Stop> {
    let with_tokens = permitted_realms(cx, admin::SHOW.name)?;
    let mut realms = permitted_realms(cx, admin::USERLIST.name)?;
    realms.retain(|realm| with_tokens.contains(realm));
    Ok(realms)
}

/// Loads the users of these realms and determines their statuses, with a single scan of the tokens.
pub(super) fn load(
    cx: &mut Context<'_>,
    realms: &[RealmName],
    search: &str,
    freshness: Freshness,
) -> Result<Vec<RealmUsers>, Stop> {
    let configuration = cx.view.configuration();
    let specs = |realm| configuration.resolvers_of(realm).iter();
    prefetch_rosters(cx, realms.iter().flat_map(specs), freshness)?;
    cx.acquire_permit(LongList::Users, None)?;
    let mut all = Vec::new();
    for realm in realms {
        let words = SearchWords::new(&configuration, search, realm);
        let mut users = RealmUsers {
            realm: realm.clone(),
            unavailable_resolvers: Vec::new(),
            sources: Vec::new(),
            words,
        };
        for spec in specs(realm) {
            users.add_source(cx, spec, freshness)?;
        }
        all.push(users);
    }
    add_tokens(cx, &mut all);
    add_links_and_blocks(cx, &mut all)?;
    Ok(all)
}

fn add_tokens(cx: &mut Context<'_>, all: &mut [RealmUsers]) {
    let state = cx.view.untracked_state();
    let states = TokenStates::for_scan(state, cx.facts.now);
    state.tokens("", &mut |serial, _, token, usage| {
        let Some(owner) = token.owner else { return ControlFlow::Continue(()) };
        let usage = usage();
        for users in all.iter_mut().filter(|users| users.includes_token(&token)) {
            let Some((user, standing)) = users.find_mut(owner) else { continue };
            // The full check is slow, and only a departure or another login can make it succeed.
            let is_suspended = (states.has_departure(serial)
                || (!owner.to_owner().has_permanent_id()
                    && recorded_login(cx, &serial.into())
                        .is_some_and(|login| !login.eq_ignore_ascii_case(&user.login))))
                && departure::find(cx, &serial.into(), Some(&user.to_entry())).is_some();
            standing.add_token(states.of((serial, &token), &usage, is_suspended));
        }
        ControlFlow::Continue(())
    });
}

fn add_links_and_blocks(cx: &mut Context<'_>, all: &mut [RealmUsers]) -> Result<(), Stop> {
    let state = cx.view.untracked_state();
    let sessions =
        state.records(Key::Session("".into())).take_while(|(key, _)| matches!(key, Key::Session(_)));
    for (_, record) in sessions {
        if let Record::Session(session) = &record
            && let Some(users) = all.iter_mut().find(|users| users.realm == session.realm)
            && let Some((_, standing)) = users.find_mut(OwnerHead::from(&session.owner))
            && is_open_link(cx, session)?
        {
            standing.raise(UserStatus::Invited);
        }
    }
    for (_, blocks) in state.records(key::Blocks("".into())) {
        for users in all.iter_mut().filter(|users| blocks.realms.contains_key(&users.realm)) {
            if let Some((user, standing)) = users.find_mut(OwnerHead::from(&blocks.owner))
                && !has_changed_hands(cx, &blocks.owner, &blocks.login, &user.to_entry())
            {
                standing.raise(UserStatus::Blocked);
            }
        }
    }
    Ok(())
}

impl RealmUsers {
    fn add_source(
        &mut self,
        cx: &mut Context<'_>,
        spec: &ResolverSpec,
        freshness: Freshness,
    ) -> Result<(), Stop> {
        let mut found = roster(cx, spec, freshness)?;
        // A search must also find users who are missing from the roster, because they are new or the directory is too
        // large to list.
        let has_matches = |roster: &Roster| {
            !roster.is_truncated && roster.users().iter().any(|user| user.matches(&self.words.folded))
        };
        if freshness == Freshness::BestEffort
            && !matches!(&found, Availability::Available(roster) if has_matches(roster))
        {
            found = match list_users(cx, spec, &self.words.terms)? {
                Availability::Available(entries)
                    if entries.is_empty() && matches!(found, Availability::Available(_)) =>
                {
                    found
                }
                entries @ (Availability::Available(_) | Availability::Unavailable(_)) => {
                    entries.map(|entries| Arc::new(Roster::from_entries(&entries)))
                }
            };
        }
        match found {
            Availability::Available(roster) => {
                let standings = vec![Standing::default(); roster.users().len()];
                self.sources.push(Source { spec: spec.clone(), roster, standings });
            }
            Availability::Unavailable(_) => self.unavailable_resolvers.push(name_of(spec).to_owned()),
        }
        Ok(())
    }

    fn includes_token(&self, token: &TokenHead<'_>) -> bool {
        token.realms.is_empty() || token.realms.iter().any(|realm| *realm == *self.realm.as_str())
    }

    fn find_mut(&mut self, owner: OwnerHead<'_>) -> Option<(&RosterUser, &mut Standing)> {
        let (source, position) = self.locate(owner)?;
        let source = self.sources.get_mut(source)?;
        source.roster.users().get(position).zip(source.standings.get_mut(position))
    }

    /// Returns the index of the first source that has this user, and the user's position in its roster.
    fn locate(&self, owner: OwnerHead<'_>) -> Option<(usize, usize)> {
        let index = self.sources.iter().position(|source| owner.resolver == *source.spec.as_str())?;
        let (position, user) = self.sources.get(index)?.roster.find(owner.user_id.as_str())?;
        self.earlier_account(index, user).or(Some((index, position)))
    }

    fn earlier_account(&self, index: usize, user: &RosterUser) -> Option<(usize, usize)> {
        let mut earlier = self.sources.iter().take(index).enumerate();
        earlier.find_map(|(index, source)| Some((index, source.position_of(user)?)))
    }

    /// Returns the user's accounts in all resolvers of the realm.
    pub(super) fn owners(&self, user: &RosterUser) -> impl Iterator<Item = Owner> {
        let sources = self.sources.iter().filter(|source| source.position_of(user).is_some());
        sources.map(|source| Owner { resolver: source.spec.clone(), user_id: user.user_id.clone() })
    }

    /// Returns the tokens of all these accounts in this realm, with their states.
    pub(super) fn tokens_of(
        &self,
        cx: &mut Context<'_>,
        user: &RosterUser,
    ) -> Vec<(Serial, Arc<TokenV1>, TokenState)> {
        let (state, mut found) = (cx.view.untracked_state(), Vec::new());
        let states = TokenStates::new(state, cx.facts.now);
        for owner in self.owners(user) {
            for (serial, token) in stored_tokens(state, state.index(&IndexKey::TokensOfOwner(owner)).1) {
                let head = TokenHead::from(&*token);
                if self.includes_token(&head) {
                    let is_suspended = departure::find(cx, &serial, Some(&user.to_entry())).is_some();
                    let token_state =
                        states.of((serial.as_str(), &head), &state.usage(&serial), is_suspended);
                    found.push((serial, token, token_state));
                }
            }
        }
        found
    }

    /// Returns the users that match the search and, unless `group` is empty, belong to that group.
    ///
    /// Accounts that are disabled in the directory appear only in searches, so that they do not lower the enrollment
    /// coverage.
    pub(super) fn matching(&self, group: &str, now: UnixMillis) -> Vec<Member<'_>> {
        let mut found = Vec::new();
        for (index, source) in self.sources.iter().enumerate() {
            let members = (!group.is_empty()).then(|| source.roster.members(group));
            for (position, (user, standing)) in
                source.roster.users().iter().zip(&source.standings).enumerate()
            {
                let is_disabled =
                    user.account.is_disabled || user.account.expires_at.is_some_and(|end| end <= now);
                if members.is_none_or(|members| members.binary_search(&position).is_ok())
                    && !(is_disabled && self.words.folded.is_empty())
                    && user.matches(&self.words.folded)
                    && self.earlier_account(index, user).is_none()
                {
                    found.push(Member {
                        user,
                        status: standing.status(is_disabled),
                        has_token: standing.has_token,
                    });
                }
            }
        }
        found
    }

    pub(super) fn groups(&self) -> impl Iterator<Item = &Arc<str>> {
        self.sources.iter().flat_map(|source| source.roster.groups.keys())
    }

    pub(super) fn lacks_groups(&self) -> bool {
        self.sources.iter().any(|source| source.roster.lacks_groups)
    }

    pub(super) fn truncated_resolvers(&self) -> impl Iterator<Item = &str> {
        self.sources.iter().filter(|source| source.roster.is_truncated).map(|source| name_of(&source.spec))
    }
}

impl Source {
    /// Finds the same person in this resolver. As in a login, both the ID and the login name must match.
    fn position_of(&self, user: &RosterUser) -> Option<usize> {
        let (position, other) = self.roster.find(user.user_id.as_str())?;
        (other.login == user.login).then_some(position)
    }
}
