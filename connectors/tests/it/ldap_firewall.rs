//! LDAP lookups when a firewall drops connections, when the server responds only to binds, or when it is busy.

use std::time::Duration;

use futures::future::join_all;
use tokio::time::{Instant, advance};

use super::clock::Clock;
use super::gateway::{FaultyProxy, NO_FAULTS, ResponseFaults};
use super::ldap::{ldap_resolver, uri};
use super::ldap_mock::{Domain, Fault};
use super::slapd::Slapd;

#[tokio::test]
#[ignore = "servers: needs slapd"]
async fn lookups_succeed_after_firewall_drops_idle_connection() {
    let clock = Clock::stop();
    let slapd = Slapd::start(10, 1, false);
    let proxy = FaultyProxy::start(slapd.port).await;
    let resolver = ldap_resolver(&uri(proxy.port()), &[]);
    assert!(resolver.by_login("alice").await.unwrap().is_some());
    proxy.drop_connections();
    let logins = ["user00001", "user00002", "user00003", "user00004", "user00005"];
    let lookups = join_all(logins.map(|login| resolver.by_login(login)));
    let found = clock.skip_time_while(|| proxy.is_stalled(), lookups).await;
    let found: Vec<_> = found.into_iter().map(|user| user.unwrap().is_some()).collect();
    assert_eq!(found, [true; 5]);
    assert!(resolver.by_login("user00006").await.unwrap().is_some(), "the server must not be blocked");
}

/// The response timeout applies to each search separately.
#[tokio::test]
#[ignore = "servers: needs slapd"]
async fn search_is_retried_even_with_short_response_timeout() {
    let clock = Clock::stop();
    let slapd = Slapd::start(0, 1, false);
    let proxy = FaultyProxy::start(slapd.port).await;
    let resolver = ldap_resolver(&uri(proxy.port()), &[("TIMEOUT", "5;1")]);
    assert!(resolver.by_login("alice").await.unwrap().is_some());
    proxy.drop_connections();
    assert!(clock.skip_time_while(|| proxy.is_stalled(), resolver.by_login("bob")).await.unwrap().is_some());
    assert_eq!(resolver.connectors.status().blocked_servers, 0);
}

/// A server that responds to bind requests but to nothing else would pass a health check that only tests the
/// connection.
#[tokio::test]
#[ignore = "servers: needs slapd"]
async fn fails_over_from_server_that_answers_only_binds() {
    let clock = Clock::stop();
    let slapd = Slapd::start(0, 1, false);
    let unresponsive = FaultyProxy::with_faults(slapd.port, ResponseFaults { count: 1, ..NO_FAULTS }).await;
    let both = ldap_resolver(&format!("{},{}", uri(unresponsive.port()), uri(slapd.port)), &[]);
    // After 1.8 s without a response, the search is repeated on a new connection.
    let started = Instant::now();
    let is_waiting = || unresponsive.is_stalled() && started.elapsed() < Duration::from_millis(1900);
    for login in ["alice", "bob", "alice"] {
        assert!(clock.skip_time_while(is_waiting, both.by_login(login)).await.unwrap().is_some());
    }
    assert_eq!(both.accepts("alice", "alice-password").await, Ok(true));
    // With no other server to fail over to, this server keeps being tried.
    let single_server = ldap_resolver(&uri(unresponsive.port()), &[("TIMEOUT", "5;1")]);
    for _ in 0..5 {
        let problem = clock
            .skip_time_while(|| unresponsive.is_stalled(), single_server.by_login("alice"))
            .await
            .unwrap_err();
        assert!(problem.contains("request timed out"), "{problem}");
    }
}

#[tokio::test]
async fn a_slow_search_is_not_repeated_while_the_server_answers_others() {
    let _clock = Clock::stop();
    let domain =
        Domain { fault: Some((Fault::NoResponse, |search| search.seeks("slow"))), ..Domain::default() };
    let (resolver, domain) = domain.start(&[("TIMEOUT", "5;5")]);
    let others = async {
        for number in 0..40 {
            assert!(resolver.by_login(&number.to_string()).await.unwrap().is_none());
            advance(Duration::from_millis(100)).await;
        }
    };
    let (slow, ()) = tokio::join!(resolver.by_login("slow"), others);
    assert!(slow.unwrap_err().contains("timed out"));
    assert_eq!(domain.lock().unwrap().searches.iter().filter(|search| search.seeks("slow")).count(), 1);
}

#[tokio::test]
async fn slow_searches_are_not_repeated_after_a_repeat_that_did_not_help() {
    let clock = Clock::stop();
    let domain =
        Domain { fault: Some((Fault::NoResponse, |search| search.seeks("slow"))), ..Domain::default() };
    let (resolver, domain) = domain.start(&[("TIMEOUT", "5;5")]);
    let searches = || domain.lock().unwrap().searches.iter().filter(|search| search.seeks("slow")).count();
    for (pause, first, total) in [(0, 1, 2), (0, 3, 3), (10, 4, 5)] {
        advance(Duration::from_secs(pause)).await;
        let started = Instant::now();
        let is_waiting =
            || searches() >= if started.elapsed() < Duration::from_millis(1900) { first } else { total };
        let slow = clock.skip_time_while(is_waiting, resolver.by_login("slow")).await;
        assert!(slow.unwrap_err().contains("timed out"));
        assert_eq!(searches(), total);
    }
}
