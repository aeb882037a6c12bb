//! Tests that connections and lookup results are reused when binding as a user.

use super::clock::Clock;
use super::gateway::FaultyProxy;
use super::ldap::{ldap_resolver, uri};
use super::slapd::Slapd;

#[tokio::test]
#[ignore = "servers: needs slapd"]
async fn users_share_a_connection_but_authenticate_separately() {
    let _clock = Clock::stop();
    let slapd = Slapd::start(0, 1, false);
    let proxy = FaultyProxy::start(slapd.port).await;
    let resolver = ldap_resolver(&uri(proxy.port()), &[]);
    for (login, password, expected) in [
        ("alice", "alice-password", true),
        ("bob", "bob-password", true),
        ("bob", "", false),
        ("alice", "bob-password", false),
    ] {
        assert_eq!(resolver.accepts(login, password).await, Ok(expected), "{login} {password}");
    }
    assert_eq!(proxy.connections(), 2, "one for searches and one for binds");
    assert_eq!(resolver.accepts("alice", "alice-password").await, Ok(true));
    slapd.set_password("uid=alice,dc=example", "another").await;
    assert_eq!(resolver.accepts("alice", "alice-password").await, Ok(false));
}

#[tokio::test]
#[ignore = "servers: needs slapd"]
async fn bind_on_a_dead_connection_is_not_resent_and_does_not_block_the_server() {
    let clock = Clock::stop();
    let slapd = Slapd::start(0, 1, false);
    let proxy = FaultyProxy::start(slapd.port).await;
    let resolver = ldap_resolver(&uri(proxy.port()), &[("UIDTYPE", "DN")]);
    let bind = || resolver.accepts_id("uid=alice,dc=example", "alice-password");
    assert_eq!(bind().await, Ok(true));
    proxy.drop_connections();
    assert!(clock.skip_time_while(|| proxy.is_stalled(), bind()).await.is_err());
    assert_eq!(proxy.connections(), 1);
    assert_eq!(bind().await, Ok(true));
}

#[tokio::test]
#[ignore = "servers: needs slapd"]
async fn password_check_after_a_lookup_needs_no_search() {
    let _clock = Clock::stop();
    let slapd = Slapd::start(0, 1, false);
    let resolver = ldap_resolver(&uri(slapd.port), &[("UIDTYPE", "sn")]);
    resolver.by_login("alice").await.unwrap().unwrap();
    // Change the ID attribute, so that a search for the old ID finds nothing.
    slapd.set("uid=alice,dc=example", "sn", "Baker").await;
    assert_eq!(resolver.accepts_id("Adams", "alice-password").await, Ok(true));
    assert_eq!(resolver.accepts_id("Adams", "alice-password").await, Ok(false));
}
