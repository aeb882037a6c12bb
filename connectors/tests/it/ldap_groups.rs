//! Directory attributes with several values per user: logins, addresses, groups.

use ldap3::LdapConnAsync;
use tessera_core::decision::facts::{Answer, ResolverTest};
use tessera_core::user::UserEntry;

use super::clock::Clock;
use super::ldap::{ldap_resolver, uri};
use super::log::Log;
use super::slapd::{ROOT, Slapd};
use super::support::{TestResolver, assert_fails};

/// Adds an entry over LDAP, so that the server's overlays process it.
pub(super) async fn add(slapd: &Slapd, dn: &str, attributes: &[(&str, &[&str])]) {
    let (connection, mut ldap) = LdapConnAsync::new(&uri(slapd.port)).await.unwrap();
    ldap3::drive!(connection);
    ldap.simple_bind(ROOT.0, ROOT.1).await.unwrap().success().unwrap();
    let attributes =
        attributes.iter().map(|(name, values)| (*name, values.iter().copied().collect())).collect();
    ldap.add(dn, attributes).await.unwrap().success().unwrap();
}

pub(super) fn with_policy_attributes(mut resolver: TestResolver, attributes: &[&str]) -> TestResolver {
    resolver.resolver.attributes = attributes.iter().map(|name| Box::from(*name)).collect();
    resolver
}

pub(super) fn values<'a>(user: &'a UserEntry, name: &str) -> Vec<&'a str> {
    user.values(name).unwrap_or_default().iter().map(String::as_str).collect()
}

#[tokio::test]
#[ignore = "servers: needs slapd"]
async fn all_aliases_resolve_to_one_canonical_login() {
    let _clock = Clock::stop();
    let slapd = Slapd::start(0, 1, false);
    let user_entry = |uids: &'static [&'static str], mails: &'static [&'static str]| {
        [
            ("objectClass", &["inetOrgPerson"][..]),
            ("cn", &["x"]),
            ("sn", &["x"]),
            ("uid", uids),
            ("mail", mails),
        ]
    };
    let robert = user_entry(&["rbrown", "robert", "Bobby"], &["r@example.com", "b@example.com"]);
    add(&slapd, "uid=robert,dc=example", &robert).await;
    let carla = user_entry(&["Zorro", "carla", "anna"], &["c@example.com"]);
    add(&slapd, "cn=x,dc=example", &carla).await;
    let resolver = ldap_resolver(&uri(slapd.port), &[]);
    for (input, login) in [
        ("robert", "robert"),
        ("rbrown", "robert"),
        ("ROBERT", "robert"),
        ("bobby ", "robert"),
        ("carla", "anna"),
        ("zorro", "anna"),
        ("alice", "alice"),
    ] {
        let user = resolver.by_login(input).await.unwrap().unwrap();
        assert_eq!((user.login.as_str(), user.ignores_case), (login, true), "{input}");
        assert_eq!(user.attributes.get("username").map(String::as_str), Some(login), "{input}");
        assert_eq!(resolver.find_by_id(user.user_id.as_str()).await.unwrap(), Some(user), "{input}");
    }
    let robert = resolver.by_login("robert").await.unwrap().unwrap();
    assert_eq!(values(&robert, "username"), ["robert", "Bobby", "rbrown"]);
    let mails = ["b@example.com", "r@example.com"];
    assert_eq!(values(&robert, "email"), mails);
    // Messages go to the address that the directory returns first.
    assert!(mails.contains(&robert.attributes["email"].as_str()));
    assert_eq!(values(&robert, "givenname"), [""]);
}

/// Single-threaded, because log capture is per thread.
#[tokio::test]
#[ignore = "servers: needs slapd"]
async fn multi_valued_id_is_logged_once() {
    let _clock = Clock::stop();
    let slapd = Slapd::start(0, 1, false);
    let (log, _guard) = Log::capture();
    for (uid_type, times) in [("uid", 0), ("mail", 1)] {
        let resolver = ldap_resolver(&uri(slapd.port), &[("UIDTYPE", uid_type)]);
        for login in ["alice", "bob", "alice"] {
            assert!(resolver.by_login(login).await.unwrap().is_some());
        }
        assert_eq!(log.lines_containing("UIDTYPE attribute has several values").len(), times, "{uid_type}");
    }
}

#[tokio::test]
#[ignore = "servers: needs slapd"]
async fn users_who_share_an_id_are_not_taken_for_each_other() {
    let _clock = Clock::stop();
    let slapd = Slapd::start(0, 1, false);
    add(&slapd, "cn=Alice,dc=example", &[("objectClass", &["organizationalRole"])]).await;
    let users = ldap_resolver(&uri(slapd.port), &[("UIDTYPE", "cn")]);
    assert_eq!(users.find_by_id("Alice").await.unwrap().unwrap().login, "alice", "a role is no user");
    assert_eq!(users.accepts("alice", "alice-password").await, Ok(true));
    slapd.set("uid=bob,dc=example", "cn", "Alice").await;
    for (login, password) in [("alice", "alice-password"), ("bob", "bob-password")] {
        assert_eq!(users.by_login(login).await.unwrap_err(), "2 users");
        assert_fails(users.accepts_id("Alice", password).await, "several users with one ID");
    }
    assert_fails(users.find_by_id("Alice").await, "several users with one ID");
    assert_fails(users.existing_ids(&["Alice".into(), "x".into()]).await, "several users with one ID");
}

/// A misspelt attribute would silently leave its field empty for all users.
#[tokio::test]
#[ignore = "servers: needs slapd"]
async fn resolver_test_reports_missing_attributes() {
    let _clock = Clock::stop();
    let slapd = Slapd::start(0, 1, false);
    let wrong = "no user visible to the service account has the attribute ";
    let cases: [(&[(&str, &str)], &str); 2] = [
        (&[("USERINFO", r#"{"username": "userid", "givenname": "givenName"}"#)], ""),
        (&[("USERINFO", r#"{"username": "uid", "mobile": "mobil"}"#)], "mobil (mobile)"),
    ];
    for (changes, names) in cases {
        let resolver = ldap_resolver(&uri(slapd.port), changes);
        let Answer::ResolverTested(ResolverTest::Users { problem, .. }) = resolver.test().await else {
            panic!("no users");
        };
        let expected = if names.is_empty() { String::new() } else { format!("{wrong}{names}") };
        assert_eq!(problem, expected);
    }
    for (change, expected) in [
        (("LOGINNAMEATTRIBUTE", "uidd"), "uidd (LOGINNAMEATTRIBUTE)"),
        (("UIDTYPE", "GUIDE"), "(UIDTYPE) is missing"),
    ] {
        let failure = ldap_resolver(&uri(slapd.port), &[change]).test().await.resolver_failure().unwrap();
        assert!(failure.message.contains(expected), "{failure}");
    }
}

#[tokio::test]
#[ignore = "servers: needs slapd"]
async fn groups_are_read_only_if_a_policy_uses_them() {
    let _clock = Clock::stop();
    let slapd = Slapd::start(0, 1, false);
    for (name, member) in [("vpn", "alice"), ("staff", "alice"), ("admins", "bob")] {
        let (dn, member) = (format!("cn={name},dc=example"), format!("uid={member},dc=example"));
        add(&slapd, &dn, &[("objectClass", &["groupOfNames"]), ("cn", &[name]), ("member", &[&member])])
            .await;
    }
    let alice = async |resolver: TestResolver| resolver.by_login("alice").await.unwrap().unwrap();
    let without_groups = alice(ldap_resolver(&uri(slapd.port), &[])).await;
    assert_eq!(without_groups.values("memberOf"), None);
    let groups = ["cn=staff,dc=example", "cn=vpn,dc=example"];
    let with_groups = alice(with_policy_attributes(
        ldap_resolver(&uri(slapd.port), &[]),
        &["memberOf", "userPassword", "no such"],
    ))
    .await;
    assert_eq!(values(&with_groups, "memberOf"), groups);
    assert_eq!(with_groups.multi_valued.len(), 2, "two addresses, two groups, no password: {with_groups:?}");
    assert_eq!(with_groups.attributes, without_groups.attributes, "displayed attributes must not change");
    // Groups mapped to a custom field name.
    let map = r#"{"username": "uid", "groups": "memberOf"}"#;
    let mapped =
        alice(with_policy_attributes(ldap_resolver(&uri(slapd.port), &[("USERINFO", map)]), &["groups"]))
            .await;
    assert_eq!(values(&mapped, "groups"), groups);
}
