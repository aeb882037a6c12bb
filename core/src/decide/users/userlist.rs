//! `admin/userlist`: searches resolvers for users.

use crate::decide::directory::user::{UserParams, UserResolution};
use crate::decide::directory::user_listing::list_users;
use crate::decide::prelude::*;
use crate::decide::rights::require_user;
use crate::decision::facts::SearchTerm;
use crate::policy::catalogue::admin;
use crate::resolver::resolver_name::spec;
use crate::text::wildcard::matches_pattern;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct UserList {
    /// Selects the resolvers to search. The realm comes from `realm` (wildcards allowed), the login's suffix or the
    /// default realm, and `resConf` picks one resolver. The login itself is not used as a search term.
    pub user: UserParams,
    /// Search fields with their patterns; all must match.
    pub terms: Vec<SearchTerm>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ListedUser {
    pub resolver: ResolverSpec,
    pub entry: Arc<UserEntry>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UserListing {
    /// All matching users, in realm and resolver order. The caller paginates.
    pub users: Vec<ListedUser>,
    /// False if the request names a realm that does not exist.
    pub is_realm_found: bool,
    /// Names the resolvers whose users are missing.
    pub warnings: Vec<String>,
}

impl Request for UserList {
    type Reply = UserListing;
    const NEEDS_LONG_TIMEOUT: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<UserListing, Stop> {
        let configuration = cx.view.configuration();
        require_user(cx, &admin::USERLIST, &self.user, &UserResolution::NoUser)?;
        let (mut users, mut outage) = (Vec::new(), None);
        for spec in self.resolvers(cx, &configuration) {
            match list_users(cx, &spec, &self.terms)? {
                Availability::Available(entries) => {
                    users.extend(
                        entries.into_iter().map(|entry| ListedUser { resolver: spec.clone(), entry }),
                    );
                }
                Availability::Unavailable(cause) => outage = Some(cause),
            }
        }
        // An empty list would say that there is no such user.
        if let Some(outage) = outage.filter(|_| users.is_empty()) {
            return Err(outage.refusal("list users").into());
        }
        cx.audit.success = true;
        let exists = |pattern: RealmName| {
            configuration.realms.keys().any(|name| matches_pattern(pattern.as_str(), name.as_str()))
        };
        let is_realm_found = self.user.named_realm(&configuration).is_none_or(exists);
        Ok(UserListing { users, is_realm_found, warnings: cx.outage_warnings() })
    }
}

impl UserList {
    fn resolvers(&self, cx: &mut Context<'_>, configuration: &Configuration) -> Vec<ResolverSpec> {
        let named = self.user.named_realm(configuration);
        let resolver = self.user.resolver();
        let realm = named.clone().or_else(|| configuration.settings.default_realm());
        cx.audit.user = self.user.parse(configuration).map_or("", |parsed| parsed.login).into();
        cx.audit.realm = realm.as_ref().map_or("", RealmName::as_str).into();
        // If a resolver is given without a realm, search all realms for it.
        let pattern = match (&realm, &named, resolver) {
            (_, None, Some(_)) => "*",
            (Some(realm), _, _) => realm.as_str(),
            (None, _, _) => return Vec::new(),
        };
        let mut chosen: Vec<ResolverSpec> = Vec::new();
        for (name, realm) in &configuration.realms {
            if !matches_pattern(pattern, name.as_str()) {
                continue;
            }
            for spec in &realm.resolvers {
                let requested =
                    resolver.is_none_or(|requested| requested.eq_ignore_ascii_case(name_of(spec)));
                if requested && !chosen.contains(spec) {
                    chosen.push(spec.clone());
                }
            }
        }
        // Allow inspecting a new resolver before it is added to a realm.
        if let (true, None, Some(requested)) = (chosen.is_empty(), named, resolver) {
            let all = configuration.resolvers.iter();
            let named = all.filter(|(name, _)| requested.eq_ignore_ascii_case(name.as_str()));
            chosen.extend(named.map(|(name, record)| spec(record.kind, name.as_str())));
        }
        chosen
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::decide::fixtures::state_with_admins;
    use crate::decide::test_state::TestState;
    use crate::decision::facts::{Answer, Question};
    use crate::record::Key;

    fn list(user: &str, realm: &str, res_conf: &str) -> UserList {
        let some = |text: &str| Some(text.to_owned());
        let user = UserParams { user: user.to_owned(), realm: some(realm), res_conf: some(res_conf) };
        UserList { user, terms: Vec::new() }
    }

    #[test]
    fn resolvers_are_chosen_by_realm_resolver_and_user() {
        let table: [(&str, &str, &str, &[&str]); 14] = [
            ("", "", "", &["alice", "bob"]),
            ("", "corp", "", &["alice", "bob"]),
            ("", "LAB", "", &["carol"]),
            ("", "*", "", &["alice", "bob", "carol", "root"]),
            ("", "l*", "", &["carol", "root"]),
            ("", "la*", "", &["carol"]),
            ("", "nowhere", "", &[]),
            ("", "", "guests", &["carol"]),
            ("", "", "GUESTS (useridresolver.x)", &["carol"]),
            ("", "corp", "guests", &[]),
            ("", "", "Fresh", &["dora"]),
            ("", "corp", "fresh", &[]),
            ("x@lab", "", "", &["carol"]),
            ("x", "", "", &["alice", "bob"]),
        ];
        for (user, realm, res_conf, expected) in table {
            let mut state = state_with_admins();
            // A resolver that no longer belongs to any realm.
            state.add_realm("old", &["fresh"]);
            state.delete(Key::Realm(RealmName::from("old")));
            state.add_user("fresh", "dora", "u4");
            let listed = state.run(&list(user, realm, res_conf)).unwrap().users;
            let logins: Vec<&str> = listed.iter().map(|user| user.entry.login.as_str()).collect();
            assert_eq!(logins, expected, "user '{user}' realm '{realm}' resConf '{res_conf}'");
            assert!(state.last_audit().success);
        }
    }

    #[test]
    fn search_terms_are_passed_to_the_resolver() {
        let mut state = TestState::with_users();
        let terms = vec![SearchTerm { field: "username".into(), pattern: "a*".into() }];
        state.run(&UserList { terms: terms.clone(), ..UserList::default() }).unwrap();
        let Some(Question::SearchUsers { terms: asked, .. }) = state.questions.first() else {
            panic!("the resolver was not queried")
        };
        assert_eq!(*asked, terms);
    }

    #[test]
    fn an_oversized_search_reaches_no_resolver() {
        let mut state = TestState::with_users();
        let terms = vec![SearchTerm { field: "username".into(), pattern: "a".repeat(4096) }];
        let refusal = state.run(&UserList { terms, ..UserList::default() }).unwrap_err();
        assert_eq!(refusal.to_string(), "a user search may have at most 4096 bytes");
        assert!(state.questions.is_empty());
    }

    #[test]
    fn truncated_list_has_a_warning() {
        let mut state = TestState::with_users();
        let first = state.run(&UserList::default()).unwrap().users.remove(0);
        state.answers.push((state.questions[0].clone(), Answer::TruncatedUsers(vec![first.entry])));
        let listing = state.run(&UserList::default()).unwrap();
        assert_eq!(listing.users.len(), 1);
        assert!(listing.warnings[0].contains("is truncated"), "{listing:?}");
    }

    /// `ü` is either U+00FC or U+0075 U+0308 (Unicode Standard Annex 15), and databases do not normalize.
    #[test]
    fn searches_both_unicode_normal_forms() {
        let (one, two) = ("m\u{fc}*", "mu\u{308}*");
        for typed in [one, two] {
            let mut state = TestState::with_users();
            let term = |pattern: &str| vec![SearchTerm { field: "username".into(), pattern: pattern.into() }];
            let listed = state.run(&UserList { terms: term(typed), ..UserList::default() }).unwrap().users;
            let queries: Vec<&[SearchTerm]> = state
                .questions
                .iter()
                .filter_map(|question| {
                    let Question::SearchUsers { terms, .. } = question else { return None };
                    Some(terms.as_slice())
                })
                .collect();
            assert_eq!(queries, [term(one), term(two)]);
            assert_eq!((state.max_concurrent_questions, listed.len()), (2, 2), "duplicates are removed");
        }
    }

    #[test]
    fn search_terms_apply_to_local_administrators() {
        for (field, pattern, found) in [
            ("username", "R*", 1),
            ("username", "x*", 0),
            ("searchTerm", "*oo*", 1),
            ("email", "*@example.com", 0),
            ("unknown", "x", 1),
        ] {
            let mut state = state_with_admins();
            let terms = vec![SearchTerm { field: field.into(), pattern: pattern.into() }];
            let request = UserList { terms, ..list("", "linotp_admins", "") };
            assert_eq!(state.run(&request).unwrap().users.len(), found, "{field}={pattern}");
        }
    }

    #[test]
    fn unavailable_resolver_does_not_fail_the_list() {
        let mut state = TestState::with_users();
        state.unavailable_resolvers.insert(TestState::spec("guests"));
        let listed = state.run(&list("", "*", "")).unwrap().users;
        assert_eq!(listed.len(), 2);
        assert!(state.last_audit().action_detail.contains("Failed to connect to:"));
    }
}
