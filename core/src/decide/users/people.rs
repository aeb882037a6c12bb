//! Free-text user search across all realms that the administrator can access.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::context::{Context, Request};
use crate::decide::directory::search_users;
use crate::decide::rights::{denied, granted};
use crate::decision::Stop;
use crate::facts::SearchTerm;
use crate::policy::catalogue::admin;
use crate::resolver_name::{ADMIN_REALM, name_of};
use crate::user::{Owner, RealmName, ResolverSpec, UserEntry};

/// The pseudo-field that matches any searchable field.
const ANY_FIELD: &str = "searchTerm";

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct FindPeople {
    /// Words that must each occur in the login, name or address.
    pub text: String,
    /// Only in this realm; in all if it is `None`.
    pub realm: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Person {
    /// The user's realm, or the first one if there are several.
    pub realm: RealmName,
    pub owner: Owner,
    pub entry: Arc<UserEntry>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct People {
    /// The matching users, ordered by realm.
    pub found: Vec<Person>,
    /// Names of the resolvers that were unavailable.
    pub silent: Vec<String>,
}

impl Request for FindPeople {
    type Reply = People;
    const SLOW: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<People, Stop> {
        let granted = granted(cx, &[admin::USERLIST.name])?;
        if granted.is_nothing() {
            return Err(denied(admin::USERLIST.name, "any realm"));
        }
        cx.note(&format!("search: {}", self.text));
        let configuration = cx.view.configuration();
        let wanted = self.realm.as_deref().map(RealmName::folded);
        // Query each resolver once, even if it is in several realms.
        let mut places: BTreeMap<&ResolverSpec, &RealmName> = BTreeMap::new();
        for (name, realm) in &configuration.realms {
            let is_wanted = wanted.as_ref().map_or(name.as_str() != ADMIN_REALM, |wanted| wanted == name);
            if is_wanted && granted.has_realm(name) {
                for spec in &realm.resolvers {
                    places.entry(spec).or_insert(name);
                }
            }
        }
        let words = self.text.split_whitespace();
        let terms: Vec<SearchTerm> = words
            .map(|word| SearchTerm {
                field: ANY_FIELD.to_owned(),
                pattern: format!("*{}*", word.replace('*', "")),
            })
            .collect();
        let mut people = People::default();
        for (spec, realm) in places {
            let Some(entries) = search_users(cx, spec, &terms)? else {
                people.silent.push(name_of(spec).to_owned());
                continue;
            };
            people.found.extend(entries.into_iter().map(|entry| Person {
                realm: realm.clone(),
                owner: Owner { resolver: spec.clone(), user_id: entry.user_id.clone() },
                entry,
            }));
        }
        people.found.sort_by(|a, b| a.realm.cmp(&b.realm));
        cx.audit.success = true;
        Ok(people)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::decide::sample::{add_admins, add_policy, root};
    use crate::test_state::TestState;

    fn found(state: &mut TestState, text: &str, realm: Option<&str>) -> (Vec<String>, Vec<String>) {
        let request = FindPeople { text: text.to_owned(), realm: realm.map(str::to_owned) };
        let people = state.run(&request).unwrap();
        let name = |person: &Person| format!("{}@{}", person.entry.login, person.realm);
        (people.found.iter().map(name).collect(), people.silent)
    }

    #[test]
    fn people_are_found_where_the_administrator_may_look() {
        let mut state = TestState::with_users();
        add_admins(&mut state);
        state.caller.administrator = Some(root());
        assert_eq!(found(&mut state, "", None).0, ["alice@corp", "bob@corp", "carol@lab"]);
        assert_eq!(found(&mut state, "", Some("LAB")).0, ["carol@lab"]);
        assert_eq!(found(&mut state, "", Some("nowhere")).0, Vec::<String>::new());
        add_policy(&mut state, "p", "admin", "userlist", "lab");
        assert_eq!(found(&mut state, "", None).0, ["carol@lab"]);
        assert_eq!(found(&mut state, "", Some("corp")).0, Vec::<String>::new());
    }

    #[test]
    fn a_store_that_does_not_answer_is_named() {
        let mut state = TestState::with_users();
        state.unavailable.insert(TestState::spec("staff"));
        assert_eq!(found(&mut state, "", None), (vec!["carol@lab".to_owned()], vec!["staff".to_owned()]));
    }
}
