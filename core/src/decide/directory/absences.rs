//! Remembers which resolvers do not have a name, so that an outage neither lets a namesake in nor locks everyone out.
//!
//! A resolver that does not answer might have someone else of that name, or have disabled the same person. Another
//! resolver's user is therefore admitted only if the silent one has said before that it does not have the name.
//!
//! Only lookups are evidence, because a roster omits system accounts and has its own filter. The leader uses rosters just
//! to choose the names that it looks up ahead of their first login.

use super::login_questions;
use super::roster_search::{prefetch_rosters, roster};
use crate::decide::prelude::*;
use crate::decision::facts::Answer;
use crate::record::AbsenceV1;
use crate::resolver::roster::{Freshness, Roster};
use crate::state::is_level_current;
use crate::user::user_input::unicode_forms;

const LIFETIME_SECONDS: u64 = 90 * 86_400;
/// A record's expiry is extended at most this often, so that an ordinary login writes nothing here.
const RENEWAL_SECONDS: u64 = 30 * 86_400;
/// The spellings that one request records. An import of more would outgrow its transaction, so the leader catches up.
const SPELLINGS_MAX: usize = 3 * BATCH_SIZE;
/// The names in one [`LookUpNames`].
pub const BATCH_SIZE: usize = 16;

/// Returns the resolvers that did not have this exact spelling, and whether that needs confirming.
fn stored(cx: &Context<'_>, spelling: &str) -> (BTreeSet<ResolverSpec>, bool) {
    let Some(record) = cx.view.peek(&key::Absence(spelling.into())) else {
        return (BTreeSet::new(), false);
    };
    let is_due = record.expires_at <= cx.facts.now.plus_seconds(LIFETIME_SECONDS - RENEWAL_SECONDS);
    (record.resolvers.clone(), is_due)
}

/// Returns true if the resolver did not have the name when it last answered.
pub(super) fn was_absent(cx: &mut Context<'_>, resolver: &ResolverSpec, login: &str) -> bool {
    unicode_forms(login).iter().all(|spelling| {
        cx.view.read(&Key::Absence(spelling.as_str().into()));
        stored(cx, spelling).0.contains(resolver)
    })
}

/// Stores what several resolvers have said during this request. Only a successful request for an existing user adds an
/// absence, so strangers cannot fill the state.
pub(crate) fn learn(cx: &mut Context<'_>) {
    let answers = cx.facts.answers.iter().filter_map(|(question, answer)| match (question, answer) {
        (Question::UserByLogin { resolver, login }, Answer::User(_) | Answer::Users(_)) => {
            Some((&resolver.spec, login.as_str(), matches!(answer, Answer::User(None))))
        }
        _ => None,
    });
    let Some((first, ..)) = answers.clone().next() else { return };
    if answers.clone().all(|(resolver, ..)| resolver == first) {
        return;
    }
    // Logins must work during a rolling upgrade, in which these writes would be refused.
    if !is_level_current(cx.view.untracked_state()) {
        return;
    }
    let may_add = cx.audit.success && answers.clone().any(|(.., is_absent)| !is_absent);
    let mut by_spelling: BTreeMap<&str, Vec<_>> = BTreeMap::new();
    for (resolver, spelling, is_absent) in answers.filter(|(.., is_absent)| may_add || !is_absent) {
        by_spelling.entry(spelling).or_default().push((resolver, is_absent));
    }
    for (spelling, answers) in by_spelling.into_iter().take(SPELLINGS_MAX) {
        let (before, is_due) = stored(cx, spelling);
        let mut resolvers = before.clone();
        for (resolver, is_absent) in answers {
            if is_absent {
                resolvers.insert(resolver.clone());
            } else {
                resolvers.remove(resolver);
            }
        }
        if resolvers == before && !(is_due && may_add) {
            continue;
        }
        let key = key::Absence(spelling.into());
        cx.view.read(&key);
        if resolvers.is_empty() {
            cx.view.delete(key);
        } else {
            let expires_at = cx.facts.now.plus_seconds(LIFETIME_SECONDS);
            cx.view.put(key, AbsenceV1 { resolvers, expires_at });
        }
    }
}

/// Finds the token owners of a realm's resolvers whose records disagree with the rosters, or need confirming.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FindOutdatedNames {
    pub resolvers: Vec<ResolverSpec>,
}

impl Request for FindOutdatedNames {
    /// The resolvers that have listed their users, and the names.
    type Reply = (Vec<ResolverSpec>, Vec<String>);
    const AUDITED: bool = false;
    const NEEDS_LONG_TIMEOUT: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<Self::Reply, Stop> {
        cx.skip_commit();
        prefetch_rosters(cx, &self.resolvers, Freshness::Current)?;
        let mut listed: Vec<(&ResolverSpec, Arc<Roster>, BTreeSet<String>)> = Vec::new();
        for spec in &self.resolvers {
            if let Availability::Available(roster) = roster(cx, spec, Freshness::Current)? {
                let logins = roster.users().iter().map(|user| user.login.to_lowercase()).collect();
                listed.push((spec, roster, logins));
            }
        }
        let mut names = BTreeSet::new();
        for (own, roster, _) in &listed {
            for user in roster.users() {
                let owner = Owner { resolver: (*own).clone(), user_id: user.user_id.clone() };
                if cx.view.untracked_state().index_len(&IndexKey::TokensOfOwner(owner)) == 0 {
                    continue;
                }
                let ((absent, is_due), login) = (stored(cx, &user.login), user.login.to_lowercase());
                if is_due || listed.iter().any(|(spec, _, all)| absent.contains(spec) == all.contains(&login))
                {
                    names.insert(user.login.to_string());
                }
            }
        }
        Ok((listed.into_iter().map(|(spec, ..)| spec.clone()).collect(), names.into_iter().collect()))
    }
}

/// Looks up names as a login would, so that the answers are stored.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LookUpNames {
    pub resolvers: Vec<ResolverSpec>,
    pub names: Vec<String>,
}

impl Request for LookUpNames {
    /// Whether all resolvers have answered.
    type Reply = bool;
    const AUDITED: bool = false;
    const NEEDS_LONG_TIMEOUT: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<bool, Stop> {
        let resolvers: Vec<_> = self.resolvers.iter().collect();
        let questions = self.names.iter().flat_map(|name| login_questions(cx, &resolvers, name)).collect();
        cx.ask_all(questions)?;
        cx.audit.success = true;
        Ok(cx.facts.answers.iter().all(|(_, answer)| answer.resolver_failure().is_none()))
    }
}

#[cfg(test)]
mod tests;
