//! Joins the rosters of realms with the tokens and enrollment links in the replicated state.

use std::ops::ControlFlow;
use std::sync::Arc;

use super::status::UserStatus;
use crate::context::Context;
use crate::decide::directory::roster_search::{SearchWords, prefetch_rosters, roster};
use crate::decide::directory::user_listing::list_users;
use crate::decide::person::departure;
use crate::decide::rights::granted_realms;
use crate::decision::Stop;
use crate::decision::availability::Availability;
use crate::decision::facts::LongList;
use crate::policy::catalogue::admin;
use crate::record::{DepartureV1, IndexKey, Key, OwnerHead, Record, SessionStage, TokenHead, TokenV1};
use crate::resolver::resolver_name::name_of;
use crate::resolver::roster::{Freshness, Roster, RosterUser};
use crate::state::{StateRead, stored_tokens};
use crate::time::UnixMillis;
use crate::user::{Owner, RealmName, ResolverSpec, Serial};

/// The users of one resolver in a realm.
struct Source {
    spec: ResolverSpec,
    roster: Arc<Roster>,
    /// The status of each user, in roster order.
    statuses: Vec<UserStatus>,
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
    let (state, now) = (cx.view.untracked_state(), cx.facts.now);
    state.tokens("", &mut |serial, _, token, usage| {
        if let Some(owner) = token.owner {
            let status = UserStatus::from_token(state, (serial, &token), usage, now);
            let left =
                configuration.has_suspensions.then(|| departure::stored(state, &serial.into())).flatten();
            for users in all.iter_mut().filter(|users| users.includes_token(&token)) {
                let is_suspended = left.as_ref().is_some_and(|left| !users.is_back(owner, left));
                users.raise_status(
                    owner,
                    if is_suspended { status.min(UserStatus::Disabled) } else { status },
                );
            }
        }
        ControlFlow::Continue(())
    });
    state.scan(&Key::Session("".into()), &mut |key, slot| {
        let Key::Session(_) = key else { return ControlFlow::Break(()) };
        if let Record::Session(session) = &slot.record
            && session.stage == SessionStage::Invited
            && session.confirmed_at.is_none()
            && now < session.expires_at
            && let Some(users) = all.iter_mut().find(|users| users.realm == session.realm)
        {
            users.raise_status(OwnerHead::from(&session.owner), UserStatus::Invited);
        }
        ControlFlow::Continue(())
    });
    state.scan(&Key::Blocks("".into()), &mut |_, slot| {
        let Record::Blocks(blocks) = &slot.record else { return ControlFlow::Break(()) };
        for users in all.iter_mut().filter(|users| blocks.realms.contains_key(&users.realm)) {
            users.change_status(OwnerHead::from(&blocks.owner), |_| UserStatus::Disabled);
        }
        ControlFlow::Continue(())
    });
    Ok(all)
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
                let statuses = vec![UserStatus::NotEnrolled; roster.users().len()];
                self.sources.push(Source { spec: spec.clone(), roster, statuses });
            }
            Availability::Unavailable(_) => self.unavailable_resolvers.push(name_of(spec).to_owned()),
        }
        Ok(())
    }

    pub(super) fn includes_token(&self, token: &TokenHead<'_>) -> bool {
        token.realms.is_empty() || token.realms.iter().any(|realm| *realm == *self.realm.as_str())
    }

    fn raise_status(&mut self, owner: OwnerHead<'_>, status: UserStatus) {
        if status != UserStatus::NotEnrolled {
            self.change_status(owner, |known| status.max(known));
        }
    }

    fn is_back(&self, owner: OwnerHead<'_>, left: &DepartureV1) -> bool {
        let user = self
            .locate(owner)
            .and_then(|(source, position)| self.sources.get(source)?.roster.users().get(position));
        user.is_some_and(|user| departure::is_back(left, &user.to_entry()))
    }

    fn change_status(&mut self, owner: OwnerHead<'_>, change: impl FnOnce(UserStatus) -> UserStatus) {
        if let Some((source, position)) = self.locate(owner)
            && let Some(known) =
                self.sources.get_mut(source).and_then(|source| source.statuses.get_mut(position))
        {
            *known = change(*known);
        }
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

    /// Returns the tokens of all these accounts, in any realm.
    pub(super) fn tokens_of(
        &self,
        state: &dyn StateRead,
        user: &RosterUser,
    ) -> impl Iterator<Item = (Serial, Arc<TokenV1>)> {
        self.owners(user)
            .flat_map(move |owner| stored_tokens(state, state.index(&IndexKey::TokensOfOwner(owner)).1))
    }

    /// Returns the users that match the search and, unless `group` is empty, belong to that group.
    ///
    /// Accounts that are disabled in the directory appear only in searches, so that they do not lower the enrollment
    /// coverage.
    pub(super) fn matching(&self, group: &str, now: UnixMillis) -> Vec<(&RosterUser, UserStatus)> {
        let mut found = Vec::new();
        for (index, source) in self.sources.iter().enumerate() {
            let members = (!group.is_empty()).then(|| source.roster.members(group));
            for (position, (user, status)) in source.roster.users().iter().zip(&source.statuses).enumerate() {
                let is_blocked =
                    user.account.is_disabled || user.account.expires_at.is_some_and(|end| end <= now);
                if members.is_none_or(|members| members.binary_search(&position).is_ok())
                    && !(is_blocked && self.words.folded.is_empty())
                    && user.matches(&self.words.folded)
                    && self.earlier_account(index, user).is_none()
                {
                    found.push((user, if is_blocked { UserStatus::Disabled } else { *status }));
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
