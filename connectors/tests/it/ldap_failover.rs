//! Servers that accept connections, but cannot say who their users are.

use std::time::Duration;

use tessera_core::decision::facts::{Answer, Question, ResolverTest};
use tessera_core::resolver::roster::Freshness;

use super::clock::Clock;
use super::gateway::FaultyProxy;
use super::ldap::{ldap_resolver, uri};
use super::ldap_mock::{Domain, Fault};
use super::slapd::{CONFIGURATION, ROOT, Slapd};
use super::support::{TestResolver, UnresponsiveServer, assert_fails};

const ALICE: &str = "uid=alice,dc=example";

/// Starts a replica that awaits its data, with these global options.
fn empty_replica(options: &str) -> Slapd {
    Slapd::start_with(&CONFIGURATION.replace("pidfile", &format!("{options}\npidfile")), "", false)
}

fn proxy_for(backend: &Slapd) -> Slapd {
    let configuration =
        CONFIGURATION.replace("dc=example", "dc=unused").replace("pidfile", "moduleload back_ldap\npidfile");
    let database = format!("database ldap\nsuffix dc=example\nuri {}\n", uri(backend.port));
    Slapd::start_with(&(configuration + &database), "", false)
}

/// Binds as the root DN, which needs no entry.
fn as_root(ports: &[u16], uid_type: &str) -> TestResolver {
    let uris: Vec<String> = ports.iter().copied().map(uri).collect();
    ldap_resolver(&uris.join(","), &[("BINDDN", ROOT.0), ("BINDPW", ROOT.1), ("UIDTYPE", uid_type)])
}

async fn roster(users: &TestResolver) -> Answer {
    users.ask(&Question::Roster { resolver: users.resolver.clone(), freshness: Freshness::Current }).await
}

#[tokio::test]
#[ignore = "servers: needs slapd"]
async fn an_empty_replica_never_says_that_a_user_is_gone() {
    let (_clock, target) = (Clock::stop(), UnresponsiveServer::new());
    let referral = format!("referral {}", uri(target.port()));
    for (options, cause) in [(referral.as_str(), "referral"), ("", "noSuchObject")] {
        let replica = empty_replica(options);
        for (uid_type, id) in [("DN", ALICE), ("uid", "alice"), ("objectGUID", &"0f".repeat(16))] {
            let users = as_root(&[replica.port], uid_type);
            assert_fails(users.by_login("alice").await, cause);
            assert_fails(users.find_by_id(id).await, cause);
            assert_fails(users.existing_ids(&[id.to_owned(), id.replace('a', "b")]).await, cause);
            assert_fails(users.search(&[]).await, cause);
            assert!(matches!(users.test().await, Answer::ResolverFailed(_)));
            assert!(matches!(roster(&users).await, Answer::Unavailable(_)));
        }
    }
    assert!(!target.was_contacted());
}

#[tokio::test]
#[ignore = "servers: needs slapd"]
async fn a_server_that_refers_is_replaced() {
    let (_clock, target) = (Clock::stop(), UnresponsiveServer::new());
    let replica = empty_replica(&format!("referral {}", uri(target.port())));
    let healthy = Slapd::start(0, target.port(), false);
    let fresh = || as_root(&[replica.port, healthy.port], "DN");
    assert_eq!(fresh().accepts("alice", "alice-password").await, Ok(true));
    assert_eq!(fresh().by_login("nobody").await, Ok(None));
    assert!(fresh().find_by_id(ALICE).await.unwrap().is_some());
    assert_eq!(fresh().search(&[]).await.unwrap(), ["alice", "bob"]);
    assert!(matches!(roster(&fresh()).await, Answer::Roster(roster) if roster.users().len() == 2));
    let answer = fresh().test().await;
    assert!(matches!(&answer, Answer::ResolverTested(ResolverTest::Users { uids, .. }) if uids.len() == 2));

    // A healthy server refers the entries of other servers.
    let users = as_root(&[healthy.port], "DN");
    assert_eq!(users.find_by_id("uid=x,ou=else0,dc=example").await, Ok(None));
    assert_eq!(users.connectors.status().blocked_servers, 0);
    assert!(!target.was_contacted());
}

/// The replica would call every password wrong.
#[tokio::test]
#[ignore = "servers: needs slapd"]
async fn accepting_the_service_account_is_no_recovery() {
    let (_clock, target) = (Clock::stop(), UnresponsiveServer::new());
    let replica = empty_replica(&format!("referral {}", uri(target.port())));
    let (relay, healthy) = (FaultyProxy::start(replica.port).await, Slapd::start(0, 1, false));
    let users = as_root(&[relay.port(), healthy.port], "DN");
    assert_eq!(users.accepts("alice", "alice-password").await, Ok(true));
    tokio::time::advance(Duration::from_secs(20)).await;
    for _ in 0..50 {
        assert_eq!(users.accepts("alice", "alice-password").await, Ok(true));
    }
    assert_eq!((relay.connections(), users.connectors.status().blocked_servers), (2, 1));
}

#[tokio::test]
#[ignore = "servers: needs slapd"]
async fn a_proxy_without_its_server_is_replaced_for_searches_and_binds() {
    let _clock = Clock::stop();
    let (backend, healthy) = (Slapd::start(0, 1, false), Slapd::start(0, 1, false));
    let proxy = proxy_for(&backend);
    let (searcher, binder) =
        (as_root(&[proxy.port, healthy.port], "DN"), as_root(&[proxy.port, healthy.port], "DN"));
    assert!(searcher.by_login("alice").await.unwrap().is_some());
    assert_eq!(searcher.connectors.status().blocked_servers, 0);
    drop(backend);
    assert!(searcher.by_login("bob").await.unwrap().is_some());
    assert_eq!(binder.accepts_id(ALICE, "alice-password").await, Ok(true));
    assert_eq!([searcher, binder].map(|users| users.connectors.status().blocked_servers), [1, 1]);
}

/// The codes are those of RFC 4511, appendix A.
#[tokio::test]
async fn only_results_about_the_server_are_retried() {
    let _clock = Clock::stop();
    for (code, is_about_server) in [(10, true), (51, true), (52, true), (3, false), (11, false), (50, false)]
    {
        let (users, server) =
            Domain { fault: Some((Fault::Code(code), |_| true)), ..Domain::default() }.start(&[]);
        assert!(users.by_login("bob").await.is_err());
        assert_eq!(server.lock().unwrap().searches.len(), 1 + usize::from(is_about_server), "{code}");
        assert_eq!(users.connectors.status().blocked_servers, u64::from(is_about_server), "{code}");
        server.lock().unwrap().fault = None;
        assert_eq!(users.by_login("bob").await, Ok(None));
        assert_eq!(users.connectors.status().blocked_servers, 0);
    }
}
