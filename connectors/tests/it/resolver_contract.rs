//! The contract of `connectors/src/resolver.rs`: the same cases for every kind of resolver.
//!
//! Each module puts [`PEOPLE`] into its kind of server, which it starts once, and hands resolvers to the cases. A test
//! reports all cases that fail.

mod files;
mod ldap;
mod sql;
mod web;

use std::collections::BTreeSet;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;

use futures::FutureExt as _;
use tessera_core::decision::facts::{Answer, Question, ResolverTest};
use tessera_core::resolver::roster::Freshness;
use tessera_core::user::UserEntry;
use tessera_core::user::group::Group;

use super::support::TestResolver;

struct Person {
    login: &'static str,
    /// As hex digits. The first two differ only in a byte that is not ASCII.
    uuid: &'static str,
    groups: &'static [&'static str],
}

const PEOPLE: [Person; 5] = [
    Person { login: "anna", uuid: "5c3d4e808a9b11efb1c20242ac120002", groups: &["staff", "vpn"] },
    Person { login: "ben", uuid: "5c3d4e918a9b11efb1c20242ac120002", groups: &["staff"] },
    Person { login: "o'neil", uuid: "00000000000000000000000000000027", groups: &[] },
    Person { login: "jörg müller", uuid: "ff5c2a2829003a0a0d2c20e28081fe20", groups: &["vpn"] },
    Person { login: "a(b)%_c", uuid: "41414141414141414141414141414141", groups: &[] },
];
/// The only person whose account is disabled in a resolver that maps a status field.
const LEAVER: &str = "ben";
/// Two more logins, which have the same ID.
const SHARING: [&str; 2] = ["carla", "dora"];
/// Some would match people if they were taken for patterns.
const UNKNOWN_LOGINS: [&str; 9] =
    ["nobody", "ann", "an*", "*", "ann_", "%", "o", "' OR '1'='1", "anna)(cn=*"];
const UNKNOWN_IDS: [&str; 5] = ["5c3d4ea28a9b11efb1c20242ac120002", "5c3d4e", "anna", "*", "'"];

impl Person {
    fn bytes(&self) -> Vec<u8> {
        data_encoding::HEXLOWER.decode(self.uuid.as_bytes()).unwrap()
    }
}

/// A resolver that has [`PEOPLE`].
struct Subject {
    name: &'static str,
    users: TestResolver,
    /// Follows each login.
    domain: &'static str,
    has_groups: bool,
}

impl Subject {
    const fn new(name: &'static str, users: TestResolver) -> Self {
        Self { name, users, domain: "", has_groups: true }
    }

    async fn entry(&self, login: &str) -> Arc<UserEntry> {
        let found = self.users.by_login(&format!("{login}{}", self.domain)).await;
        found.unwrap().unwrap_or_else(|| panic!("{login} is not found"))
    }
}

/// The names of the cases that have failed. Their messages are in the test's output.
#[derive(Default)]
struct Contract(Vec<String>);

impl Contract {
    async fn case(&mut self, subject: &str, name: &str, case: impl Future<Output = ()>) {
        if AssertUnwindSafe(Box::pin(case)).catch_unwind().await.is_err() {
            self.0.push(format!("{subject}: {name}"));
        }
    }

    async fn holds_for(&mut self, subject: &Subject) {
        self.case(subject.name, "users are found again", users_are_found_again(subject)).await;
        self.case(subject.name, "unknown users are absent", unknown_users_are_absent(&subject.users)).await;
        self.case(subject.name, "all sources have the same groups", groups_agree(subject)).await;
        self.case(subject.name, "the test counts users", the_test_counts_users(&subject.users)).await;
    }

    /// The resolver maps a status field, by which only [`LEAVER`] is disabled.
    async fn disables_the_leaver(&mut self, subject: &Subject) {
        let case = async {
            for Person { login, .. } in PEOPLE {
                let entry = subject.entry(login).await;
                let by_id = subject.users.find_by_id(entry.user_id.as_str()).await.unwrap().unwrap();
                assert_eq!(
                    [entry, by_id].map(|user| user.account.is_disabled),
                    [login == LEAVER; 2],
                    "{login}"
                );
            }
        };
        self.case(subject.name, "a mapped field disables an account", case).await;
    }

    /// The resolver has the logins [`SHARING`].
    async fn rejects_a_shared_id(&mut self, subject: &str, users: &TestResolver) {
        let case = async {
            let mut admitted = Vec::new();
            for login in SHARING {
                let found = users.by_login(login).await;
                assert_ne!(found, Ok(None), "{login} must not count as unknown");
                admitted.extend(found.ok().flatten().map(|user| (login, user)));
            }
            assert!(admitted.len() < 2, "{admitted:?}");
            for (login, user) in admitted {
                assert_eq!(user.login, login);
                assert_eq!(users.find_by_id(user.user_id.as_str()).await.unwrap().unwrap().login, login);
            }
        };
        self.case(subject, "logins with one ID are not one person", case).await;
        self.names_a_shared_id(subject, users).await;
    }

    async fn names_a_shared_id(&mut self, subject: &str, users: &TestResolver) {
        let case = async {
            let answer = users.test().await;
            let Answer::ResolverFailed(failure) = answer else { panic!("{answer:?}") };
            assert!(SHARING.iter().all(|login| failure.message.contains(login)), "{failure}");
        };
        self.case(subject, "the test names logins with one ID", case).await;
    }

    /// The resolver cannot tell whether anna exists. `id` is hers.
    async fn fails(&mut self, subject: &str, users: &TestResolver, id: &str) {
        let case = async {
            let resolver = || users.resolver.clone();
            for question in [
                Question::UserByLogin { resolver: resolver(), login: "anna".to_owned() },
                Question::UserById { resolver: resolver(), user_id: id.into() },
                Question::UsersById {
                    resolver: resolver(),
                    user_ids: vec![id.into(), UNKNOWN_IDS[0].into()],
                    page: None,
                },
                Question::UserGroups { resolver: resolver(), user_id: id.into() },
            ] {
                let answer = users.ask(&question).await;
                assert!(matches!(answer, Answer::ResolverFailed(_)), "{question:?}: {answer:?}");
            }
            let list = users.ask(&Question::SearchUsers { resolver: resolver(), terms: Vec::new() }).await;
            assert!(matches!(list, Answer::ResolverFailed(_) | Answer::TruncatedUsers(_)), "{list:?}");
            let roster =
                users.ask(&Question::Roster { resolver: resolver(), freshness: Freshness::Current }).await;
            assert!(!matches!(&roster, Answer::Roster(roster) if !roster.is_truncated), "{roster:?}");
            // A skipped line fails only its user's lookups, so for a file a warning is enough.
            let test = users.test().await;
            let names_line = format!("{test:?}").contains("invalid lines");
            assert!(matches!(test, Answer::ResolverFailed(_)) || names_line, "{test:?}");
        };
        self.case(subject, "a failure never means that a user does not exist", case).await;
    }

    #[track_caller]
    fn finish(self) {
        assert!(self.0.is_empty(), "these cases have failed:\n{}", self.0.join("\n"));
    }
}

async fn users_are_found_again(subject: &Subject) {
    let (users, mut ids, mut logins) = (&subject.users, BTreeSet::new(), Vec::new());
    for person in PEOPLE {
        let (entry, login) =
            (subject.entry(person.login).await, format!("{}{}", person.login, subject.domain));
        assert_eq!(entry.login, login);
        assert!(ids.insert(entry.user_id.to_string()), "{login} has another user's ID {}", entry.user_id);
        let again = users.find_by_id(entry.user_id.as_str()).await.unwrap();
        assert_eq!(
            again.map(|user| (user.user_id.clone(), user.login.clone())),
            Some((entry.user_id.clone(), login.clone()))
        );
        logins.push(login);
    }
    let ids = Vec::from_iter(ids);
    assert_eq!(users.existing_ids(&[&ids[..], &[UNKNOWN_IDS[0].to_owned()]].concat()).await, Ok(ids));
    logins.sort();
    assert_eq!(users.search(&[]).await, Ok(logins));
}

async fn unknown_users_are_absent(users: &TestResolver) {
    for login in UNKNOWN_LOGINS {
        assert_eq!(users.by_login(login).await, Ok(None), "login {login}");
    }
    for id in UNKNOWN_IDS {
        assert_eq!(users.find_by_id(id).await, Ok(None), "ID {id}");
    }
}

async fn groups_agree(subject: &Subject) {
    let resolver = || subject.users.resolver.clone();
    let answer =
        subject.users.ask(&Question::Roster { resolver: resolver(), freshness: Freshness::Current }).await;
    let Answer::Roster(roster) = answer else { panic!("{answer:?}") };
    assert!(!roster.is_truncated && !roster.lacks_groups);
    let names = |groups: &[Arc<Group>]| {
        // Every user of Active Directory is in these two.
        let own = groups.iter().filter(|group| !matches!(&*group.name, "Domain Users" | "Users"));
        let mut names: Vec<_> = own.map(|group| group.name.to_string()).collect();
        names.sort();
        names
    };
    for person in PEOPLE {
        let expected = if subject.has_groups { person.groups } else { &[] };
        let user_id = subject.entry(person.login).await.user_id.clone();
        let answer =
            subject.users.ask(&Question::UserGroups { resolver: resolver(), user_id: user_id.clone() }).await;
        let Answer::Groups(groups) = answer else { panic!("{answer:?}") };
        assert_eq!(names(&groups.list), expected, "the groups of {}", person.login);
        assert_eq!(groups.gap, None);
        let listed = roster.users().iter().find(|user| user.user_id == user_id).unwrap();
        assert_eq!(names(&listed.groups), expected, "{} in the roster", person.login);
        let by_id = subject.users.find_by_id(user_id.as_str()).await.unwrap().unwrap();
        for entry in [subject.entry(person.login).await, by_id] {
            let known = names(&entry.groups.list);
            // Only LDAP may leave the rest to a search of its own.
            if entry.groups.is_complete
                || resolver().definition.kind != tessera_core::record::ResolverKind::Ldap
            {
                assert!(entry.groups.is_complete && known == expected, "{entry:?}");
            }
            assert!(known.iter().all(|name| expected.contains(&name.as_str())), "{entry:?}");
        }
    }
}

async fn the_test_counts_users(users: &TestResolver) {
    match users.test().await {
        Answer::ResolverTested(ResolverTest::RowCount(count)) => assert_eq!(count, 5),
        Answer::ResolverTested(ResolverTest::Users { uids, size_limit_exceeded: false, problem }) => {
            assert_eq!((uids.len(), problem.as_str()), (5, ""));
        }
        other => panic!("{other:?}"),
    }
}
