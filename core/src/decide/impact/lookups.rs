//! Answers the user lookups of many dry runs from the cached user lists.

use super::Draft;
use super::report::Uncertainty;
use crate::audit::distinct_logins::DistinctLogin;
use crate::decide::prelude::*;
use crate::decision::facts::{Answer, LongList};
use crate::resolver::resolver_name::ResolverRef;
use crate::resolver::roster::{Freshness, Roster, RosterUser};
use crate::user::user_input::to_nfc;

/// Limits the load on the directories where the lists are not enough.
const USERS_MAX: usize = 200;
/// Leaves room for each of those users' groups, before and after the change.
pub(super) const LOOKUPS_MAX: usize = 5 * USERS_MAX;

struct UserList {
    roster: Arc<Roster>,
    /// By lowercase login name. `None` if several users have the name.
    positions: BTreeMap<String, Option<usize>>,
}

pub(super) struct Lookups<'a> {
    draft: &'a Draft,
    lists: BTreeMap<ResolverSpec, UserList>,
    /// The questions that the node has yet to answer.
    open: Vec<Question>,
    looked_up: BTreeSet<String>,
}

impl<'a> Lookups<'a> {
    /// Loads the lists of all realms, because a change can send logins to any of them.
    pub(super) fn load(cx: &mut Context<'_>, draft: &'a Draft) -> Result<Self, Stop> {
        let realms = draft.before.realms.values().chain(draft.after.realms.values());
        let specs = realms.flat_map(|realm| &realm.resolvers).filter(|spec| !is_local_admin_resolver(spec));
        let mut questions = BTreeMap::new();
        for spec in specs {
            if let Some(resolver) = draft.before.sources.get(spec).cloned() {
                questions.insert(spec, Question::Roster { resolver, freshness: Freshness::BestEffort });
            }
        }
        cx.ask_all(questions.values().cloned().collect())?;
        cx.acquire_permit(LongList::Users, None)?;
        let mut lists = BTreeMap::new();
        for (spec, question) in questions {
            let Answer::Roster(roster) = cx.ask(question)? else { continue };
            let mut positions = BTreeMap::new();
            for (position, user) in roster.users().iter().enumerate() {
                positions
                    .entry(user.login.to_lowercase())
                    .and_modify(|known| *known = None)
                    .or_insert(Some(position));
            }
            lists.insert(spec.clone(), UserList { roster: roster.clone(), positions });
        }
        Ok(Self { draft, lists, open: Vec::new(), looked_up: BTreeSet::new() })
    }

    /// Returns the current login names of the accounts that logged in under another name than the lists have.
    pub(super) fn renamed_accounts<'l>(
        &self,
        cx: &mut Context<'_>,
        logins: &'l [DistinctLogin],
    ) -> Result<BTreeMap<&'l str, String>, Stop> {
        let (mut names, mut questions) = (BTreeMap::new(), BTreeMap::new());
        for login in logins.iter().filter(|login| !login.user.is_empty()) {
            if let Some((resolver, user)) = self.find_account(&login.account)
                && !user.login.eq_ignore_ascii_case(&login.user)
            {
                names.insert(login.account.as_str(), user.login.to_string());
                // The list may be older than the login.
                if questions.len() < USERS_MAX {
                    let question =
                        Question::UserById { resolver: resolver.clone(), user_id: user.user_id.clone() };
                    questions.insert(login.account.as_str(), question);
                }
            }
        }
        cx.ask_all(questions.values().cloned().collect())?;
        for (account, question) in questions {
            if let Answer::User(Some(entry)) = cx.ask(question)? {
                names.insert(account, entry.login.clone());
            }
        }
        Ok(names)
    }

    fn find_account(&self, account: &str) -> Option<(&ResolverRef, &RosterUser)> {
        let (resolver, user_id) = account.split_once(':')?;
        let (spec, list) = self.lists.iter().find(|(spec, _)| name_of(spec) == resolver)?;
        Some((self.draft.before.sources.get(spec)?, list.roster.find(user_id)?.1))
    }

    pub(super) fn is_listed(&self, login: &str) -> bool {
        let login = login.to_lowercase();
        self.lists.values().any(|list| list.positions.contains_key(&login))
    }

    /// Fails if there is no answer yet. [`Self::ask_open`] then repeats the request, as long as the limit allows.
    pub(super) fn answer(&mut self, cx: &Context<'_>, question: &Question) -> Result<Answer, Uncertainty> {
        if let Question::UserByLogin { resolver, .. } | Question::UserById { resolver, .. } = question {
            let stored = self.draft.before.sources.get(&resolver.spec);
            if stored.is_some_and(|stored| stored.definition != resolver.definition) {
                return Err(Uncertainty::ResolverChanged);
            }
            if let Some(answer) = self.listed_answer(resolver, question) {
                return Ok(answer);
            }
        }
        if let Question::UserByLogin { login, .. } = question
            && !self.looked_up.contains(login)
        {
            if self.looked_up.len() >= USERS_MAX {
                return Err(Uncertainty::TooManyLookups);
            }
            self.looked_up.insert(login.clone());
        }
        if let Some((_, answer)) = cx.facts.answers.iter().find(|(asked, _)| asked == question) {
            return Ok(answer.clone());
        }
        if cx.facts.answers.len() + self.open.len() < LOOKUPS_MAX && !self.open.contains(question) {
            self.open.push(question.clone());
        }
        Err(Uncertainty::TooManyLookups)
    }

    pub(super) fn ask_open(&mut self, cx: &mut Context<'_>) -> Result<(), Stop> {
        cx.ask_all(std::mem::take(&mut self.open))
    }

    fn listed_answer(&self, resolver: &ResolverRef, question: &Question) -> Option<Answer> {
        let UserList { roster, positions } = self.lists.get(&resolver.spec)?;
        let entry = if let Question::UserByLogin { login, .. } = question {
            let login = to_nfc(login);
            let Some(position) = positions.get(&login.to_lowercase()) else {
                // A user who is in no list may be newer than the lists.
                return (!roster.is_truncated && self.is_listed(&login)).then_some(Answer::User(None));
            };
            roster.login_entry((*position)?, &resolver.attributes).filter(|entry| entry.login == *login)?
        } else {
            let Question::UserById { user_id, .. } = question else { return None };
            roster.login_entry(roster.find(user_id.as_str())?.0, &resolver.attributes)?
        };
        Some(Answer::User(Some(Arc::new(entry))))
    }
}
