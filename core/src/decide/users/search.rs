//! Free-text user search across all realms that the administrator can access.

use crate::decide::directory::roster_search::{SearchWords, check_length, prefetch_rosters, roster};
use crate::decide::directory::user_listing::list_users;
use crate::decide::prelude::*;
use crate::decide::rights::require_any_realm;
use crate::policy::catalogue::admin;
use crate::resolver::roster::{Freshness, RosterUser};

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct FindUsers {
    /// Words that must each occur in the login, name or address. Accents are ignored, and `login@realm` is accepted.
    pub text: String,
    /// Restricts the search to this realm. `None` searches all realms.
    pub realm: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UserSearchHit {
    /// The user's realm, or the first one if there are several.
    pub realm: RealmName,
    pub owner: Owner,
    pub entry: Arc<UserEntry>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct UserSearchResult {
    /// The matching users, ordered by realm.
    pub users: Vec<UserSearchHit>,
    pub unavailable_resolvers: Vec<String>,
}

impl Request for FindUsers {
    type Reply = UserSearchResult;
    const NEEDS_LONG_TIMEOUT: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<UserSearchResult, Stop> {
        let granted = require_any_realm(cx, &admin::USERLIST)?;
        check_length("q", &self.text)?;
        cx.note(&format!("search: {}", self.text));
        let configuration = cx.view.configuration();
        let requested = self.realm.as_deref().map(|name| configuration.canonical_realm(name));
        // Query each resolver once, even if it is in several realms.
        let mut resolver_realms: BTreeMap<&ResolverSpec, &RealmName> = BTreeMap::new();
        for (name, realm) in &configuration.realms {
            let is_selected =
                requested.as_ref().map_or(name.as_str() != ADMIN_REALM, |requested| requested == name);
            if is_selected && granted.has_realm(name) {
                let is_named = SearchWords::new(&configuration, &self.text, name).has_realm_suffix;
                for spec in &realm.resolvers {
                    if is_named || !resolver_realms.contains_key(spec) {
                        resolver_realms.insert(spec, name);
                    }
                }
            }
        }
        if !self.text.is_empty() {
            prefetch_rosters(cx, resolver_realms.keys().copied(), Freshness::BestEffort)?;
        }
        let mut result = UserSearchResult::default();
        for (spec, realm) in resolver_realms {
            let Availability::Available(entries) =
                find_in_resolver(cx, spec, &SearchWords::new(&configuration, &self.text, realm))?
            else {
                result.unavailable_resolvers.push(name_of(spec).to_owned());
                continue;
            };
            result.users.extend(entries.into_iter().map(|entry| UserSearchHit {
                realm: realm.clone(),
                owner: entry.account_in(spec),
                entry,
            }));
        }
        result.users.sort_by(|a, b| a.realm.cmp(&b.realm));
        cx.audit.success = true;
        Ok(result)
    }
}

/// Searches the resolver, which is always current, and its roster, which also matches names typed without accents.
fn find_in_resolver(
    cx: &mut Context<'_>,
    spec: &ResolverSpec,
    words: &SearchWords,
) -> Result<Availability<Vec<Arc<UserEntry>>>, Stop> {
    let mut result = list_users(cx, spec, &words.terms)?;
    if !words.folded.is_empty()
        && let Availability::Available(entries) = &mut result
        && let Availability::Available(roster) = roster(cx, spec, Freshness::BestEffort)?
    {
        let found: BTreeSet<_> = entries.iter().map(|entry| entry.user_id.clone()).collect();
        let others = roster
            .users()
            .iter()
            .filter(|user| user.matches(&words.folded) && !found.contains(&user.user_id));
        entries.extend(others.map(RosterUser::to_entry).map(Arc::new));
    }
    Ok(result)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::decide::fixtures::{add_policy, as_root};
    use crate::decide::test_state::TestState;

    fn search(state: &mut TestState, text: &str, realm: Option<&str>) -> (Vec<String>, Vec<String>) {
        let request = FindUsers { text: text.to_owned(), realm: realm.map(str::to_owned) };
        let result = state.run(&request).unwrap();
        let name = |hit: &UserSearchHit| format!("{}@{}", hit.entry.login, hit.realm);
        (result.users.iter().map(name).collect(), result.unavailable_resolvers)
    }

    #[test]
    fn searches_only_permitted_realms() {
        let mut state = as_root();
        assert_eq!(search(&mut state, "", None).0, ["alice@corp", "bob@corp", "carol@lab"]);
        assert_eq!(search(&mut state, "", Some("LAB")).0, ["carol@lab"]);
        assert_eq!(search(&mut state, "", Some("nowhere")).0, Vec::<String>::new());
        add_policy(&mut state, "p", "admin", "userlist", "lab");
        assert_eq!(search(&mut state, "", None).0, ["carol@lab"]);
        assert_eq!(search(&mut state, "", Some("corp")).0, Vec::<String>::new());
    }

    #[test]
    fn reports_unavailable_resolvers() {
        let mut state = TestState::with_users();
        state.unavailable_resolvers.insert(TestState::spec("staff"));
        assert_eq!(search(&mut state, "", None), (vec!["carol@lab".to_owned()], vec!["staff".to_owned()]));
    }
}
