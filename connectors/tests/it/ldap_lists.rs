//! Batched lookups, paging, and the limits that a directory imposes.

use data_encoding::HEXLOWER;
use tessera_core::decision::facts::{Answer, Question};
use tessera_core::resolver::failure::FailureCause;

use super::clock::Clock;
use super::ldap::{ldap_resolver, uri};
use super::ldap_groups::with_policy_attributes;
use super::ldap_mock::{Domain, Fault, dn};
use super::slapd::Slapd;
use super::support::TestResolver;

const LIMITS: &str = "size=500 size.prtotal=unlimited";

fn domain(users: u128) -> Domain {
    let mut domain = Domain::default();
    (0..users).for_each(|number| domain.add(&number.to_string(), "objectGUID", number.to_be_bytes()));
    domain
}

/// Returns the number of listed users, and whether those are all.
async fn list(users: &TestResolver) -> (usize, bool) {
    match users.ask(&Question::SearchUsers { resolver: users.resolver.clone(), terms: Vec::new() }).await {
        Answer::Users(all) => (all.len(), true),
        Answer::TruncatedUsers(some) => (some.len(), false),
        other => panic!("{other:?}"),
    }
}

#[tokio::test]
async fn hundred_owners_cost_one_search() {
    let _clock = Clock::stop();
    for uid_type in ["DN", "objectGUID", "sAMAccountName"] {
        let id = |number: u128| match uid_type {
            "DN" => dn(&number.to_string()),
            "objectGUID" => HEXLOWER.encode(&number.to_be_bytes()),
            _ => number.to_string(),
        };
        for (owners, requests) in [(100, 1), (250, 3)] {
            let (resolver, server) = domain(300).start(&[("UIDTYPE", uid_type)]);
            let ids: Vec<String> = (0..owners).map(id).collect();
            assert_eq!(with_policy_attributes(resolver, &["memberOf"]).owners(&ids).await.len(), ids.len());
            assert_eq!(server.lock().unwrap().searches.len(), requests, "{uid_type}");
        }
    }
}

#[tokio::test]
async fn paging_that_breaks_off_or_never_ends_is_reported() {
    let _clock = Clock::stop();
    let (resolver, server) = domain(1100).start(&[("SIZELIMIT", "0")]);
    assert_eq!(list(&resolver).await, (1100, true));
    assert!(server.lock().unwrap().searches.iter().all(|search| search.time_limit > 0));
    for fault in [Fault::Code(0), Fault::Code(4), Fault::EmptyPage] {
        server.lock().unwrap().fault = Some((fault, |search| search.offset > 0));
        assert_eq!(list(&resolver).await, (1000, false), "{fault:?}");
    }
    for code in [3, 10, 11, 51] {
        server.lock().unwrap().fault = Some((Fault::Code(code), |search| search.offset > 0));
        assert!(resolver.search(&[]).await.is_err(), "{code}");
    }
}

#[tokio::test]
#[ignore = "servers: needs slapd"]
async fn batch_finds_the_same_users_as_single_lookups() {
    let _clock = Clock::stop();
    // The server's time limit is below the one that searches ask for.
    for (limits, listed) in [(LIMITS, (12, true)), ("size=2 time=60", (2, false))] {
        let slapd = Slapd::with_changes(&[(LIMITS, limits)]);
        for uid_type in ["DN", "entryUUID", "uid"] {
            let resolver = ldap_resolver(&uri(slapd.port), &[("UIDTYPE", uid_type)]);
            let mut expected = Vec::new();
            for login in ["alice", "bob", "user00003"] {
                expected.push(resolver.by_login(login).await.unwrap().unwrap());
            }
            let mut ids = vec!["uid=gone,dc=example", "*", ")(", ""];
            ids.extend(expected.iter().map(|user| user.user_id.as_str()));
            assert_eq!(resolver.owners(&ids).await, expected, "{limits} {uid_type}");
            assert_eq!(list(&resolver).await, listed);
        }
    }
}

#[tokio::test]
#[ignore = "servers: needs slapd"]
async fn size_limit_does_not_hide_an_ambiguous_login() {
    let _clock = Clock::stop();
    let slapd = Slapd::with_changes(&[(LIMITS, "size=1")]);
    let resolver = ldap_resolver(&uri(slapd.port), &[("LDAPFILTER", "(cn=%s)")]);
    assert!(resolver.by_login("Alice").await.unwrap().is_some());
    assert!(resolver.by_login("User").await.unwrap_err().contains("size limit"));
}

#[tokio::test]
#[ignore = "servers: needs slapd"]
async fn demand_for_tls_is_not_a_wrong_password() {
    let _clock = Clock::stop();
    let slapd = Slapd::with_changes(&[("pidfile", "security simple_bind=128\npidfile")]);
    let answer = ldap_resolver(&uri(slapd.port), &[]).test().await;
    let Answer::ResolverFailed(failure) = answer else { panic!("{answer:?}") };
    assert_eq!(failure.cause, FailureCause::EncryptionRequired);
}
