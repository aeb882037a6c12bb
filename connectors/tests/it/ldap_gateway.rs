//! A directory behind a firewall, and one that answers only binds.

use std::time::Duration;

use futures::future::join_all;
use tokio::time::Instant;

use super::clock::Clock;
use super::gateway::{ALL, Answers, Gateway};
use super::ldap::{store, uri};
use super::slapd::Slapd;

#[tokio::test]
#[ignore = "servers: needs slapd"]
async fn the_first_logins_of_the_morning_find_their_users() {
    let clock = Clock::stop();
    let slapd = Slapd::start(10, 1, false);
    let gateway = Gateway::start(slapd.port).await;
    let store = store(&uri(gateway.port()), &[]);
    assert!(store.by_login("alice").await.unwrap().is_some());
    gateway.forget();
    let logins = ["user00001", "user00002", "user00003", "user00004", "user00005"];
    let look_ups = join_all(logins.map(|login| store.by_login(login)));
    let found = clock.skip_while(|| gateway.is_stalled(), look_ups).await;
    let found: Vec<_> = found.into_iter().map(|user| user.unwrap().is_some()).collect();
    assert_eq!(found, [true; 5]);
    assert!(store.by_login("user00006").await.unwrap().is_some(), "the server must not be blocked");
}

/// The response timeout applies to each search separately.
#[tokio::test]
#[ignore = "servers: needs slapd"]
async fn a_second_search_is_made_however_short_the_time_for_an_answer_is() {
    let clock = Clock::stop();
    let slapd = Slapd::start(0, 1, false);
    let gateway = Gateway::start(slapd.port).await;
    let store = store(&uri(gateway.port()), &[("TIMEOUT", "5;1")]);
    assert!(store.by_login("alice").await.unwrap().is_some());
    gateway.forget();
    assert!(clock.skip_while(|| gateway.is_stalled(), store.by_login("bob")).await.unwrap().is_some());
    assert_eq!(store.connectors.outlook().blocked_servers, 0);
}

/// Such a server passes a connection-only health check.
#[tokio::test]
#[ignore = "servers: needs slapd"]
async fn a_server_that_answers_binds_alone_costs_no_login_where_there_is_another() {
    let clock = Clock::stop();
    let slapd = Slapd::start(0, 1, false);
    let mute = Gateway::with(slapd.port, Answers { count: 1, ..ALL }).await;
    let both = store(&format!("{},{}", uri(mute.port()), uri(slapd.port)), &[]);
    // A search waits 1.8 s before it is also made on a new connection.
    let begun = Instant::now();
    let waits = || mute.is_stalled() && begun.elapsed() < Duration::from_millis(1900);
    for login in ["alice", "bob", "alice"] {
        assert!(clock.skip_while(waits, both.by_login(login)).await.unwrap().is_some());
    }
    assert_eq!(both.accepts("alice", "alice-password").await, Ok(true));
    // Without another server, it is eventually blocked.
    let alone = store(&uri(mute.port()), &[("TIMEOUT", "5;1")]);
    for _ in 0..3 {
        let problem = clock.skip_while(|| mute.is_stalled(), alone.by_login("alice")).await.unwrap_err();
        assert!(problem.contains("request timed out"), "{problem}");
    }
    let problem = alone.by_login("alice").await.unwrap_err();
    assert!(problem.contains("will be retried in"), "{problem}");
}
