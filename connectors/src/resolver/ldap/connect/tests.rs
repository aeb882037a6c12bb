//! Tests for host names that resolve to several addresses, one of which is a real OpenLDAP server.

use std::cell::Cell;

use futures::FutureExt as _;
use futures::future::join_all;
use tessera_core::record::ResolverKind;
use tessera_test_ports::free_ports;
use tokio::net::{TcpListener, TcpSocket};

use super::super::super::Definition;
use super::*;
use crate::test_servers::clock::Clock;
use crate::test_servers::gateway::{FaultyProxy, NO_FAULTS, ResponseFaults};
use crate::test_servers::slapd::{SERVICE_ACCOUNT, Slapd, parameters};
use crate::test_servers::support::{keyring, resolver};

/// Timeout for connecting and binding when a resolver has a single server.
const CONNECT_TIMEOUT: Duration = Duration::from_millis(2400);

fn connector(changes: &[(&str, &str)]) -> Connector {
    let resolver = resolver(ResolverKind::Ldap, &parameters("ldap://corp.example", changes));
    Connector::new(&LdapConfig::read(&Definition::new("test", &resolver, &keyring())).unwrap()).unwrap()
}

/// Binds as the service account and returns the endpoint that was used.
async fn bind(connector: &Connector, addresses: &[SocketAddr], time: Duration) -> Result<Endpoint, String> {
    bind_and_track_address(connector, addresses, time, &Cell::default()).await
}

/// Like [`bind`], but pauses the clock during attempts on the real server.
async fn bind_with_clock(
    clock: &Clock,
    slapd: &Slapd,
    connector: &Connector,
    addresses: &[SocketAddr],
    time: Duration,
) -> Result<Endpoint, String> {
    let current = Cell::default();
    let should_tick = || current.get() != Some(loopback_address(slapd.port));
    clock.run_while(should_tick, bind_and_track_address(connector, addresses, time, &current)).await
}

/// Like [`bind`], but stores the most recently tried address in `current` until an attempt finishes.
async fn bind_and_track_address(
    connector: &Connector,
    addresses: &[SocketAddr],
    time: Duration,
    current: &Cell<Option<SocketAddr>>,
) -> Result<Endpoint, String> {
    let server = Server::parse("ldap://corp.example").unwrap();
    let password = SecretText::from(SERVICE_ACCOUNT.1);
    let login = BindCredentials { dn: SERVICE_ACCOUNT.0, password: &password };
    let attempt = |stream: TcpStream| {
        current.set(stream.peer_addr().ok());
        connector.bind_on_stream(stream, &server, login).inspect(|_| current.set(None))
    };
    let bound = connector.try_addresses(addresses.to_vec(), time, attempt).await;
    let ((_, result), endpoint) =
        bound.map_err(|problem| problem.map_or_else(|| "late".to_owned(), |failure| failure.message))?;
    assert_eq!(result.rc, 0);
    Ok(endpoint)
}

fn loopback_address(port: u16) -> SocketAddr {
    SocketAddr::from(([127, 0, 0, 1], port))
}

/// Returns an address that drops connection attempts like a powered-off host, because its backlog is full.
async fn blackhole_address() -> SocketAddr {
    let socket = TcpSocket::new_v4().unwrap();
    socket.bind(loopback_address(0)).unwrap();
    let address = socket.local_addr().unwrap();
    let listener = socket.listen(0).unwrap();
    while let Ok(Ok(stream)) = timeout(Duration::from_millis(250), TcpStream::connect(address)).await {
        std::mem::forget(stream.into_std().unwrap());
    }
    // Keep listening until the process exits.
    std::mem::forget(listener.into_std().unwrap());
    address
}

/// Returns an address that accepts connections but never responds.
async fn unresponsive_address() -> SocketAddr {
    let listener = TcpListener::bind(loopback_address(0)).await.unwrap();
    let address = listener.local_addr().unwrap();
    std::mem::forget(listener.into_std().unwrap());
    address
}

#[test]
fn parses_server_uris() {
    for (uri, host, port, url) in [
        ("ldap://a.example", "a.example", 389, "ldap://a.example:389"),
        ("ldaps://a.example/", "a.example", 636, "ldaps://a.example:636"),
        ("ldap://10.0.0.1:3890", "10.0.0.1", 3890, "ldap://10.0.0.1:3890"),
        ("ldaps://[2001:db8::1]", "2001:db8::1", 636, "ldaps://address.invalid:636"),
    ] {
        let server = Server::parse(uri).unwrap();
        assert_eq!((server.host.as_str(), server.port, server.url.as_str()), (host, port, url));
    }
}

/// Simulates a domain whose other controllers are behind firewalls.
#[tokio::test]
#[ignore = "servers: needs slapd"]
async fn every_address_is_tried() {
    let slapd = Slapd::start(0, 1, false);
    let good = loopback_address(slapd.port);
    let blackholes = join_all((0..10).map(|_| blackhole_address())).await;
    let long_list = [&*blackholes, &[good]].concat();
    let (dead, unresponsive, refused) =
        (blackholes[0], unresponsive_address().await, loopback_address(free_ports(1)));
    let clock = Clock::stop();
    for (addresses, time) in [
        (&*long_list, CONNECT_TIMEOUT),
        // With two servers configured, each gets half the timeout.
        (&long_list, CONNECT_TIMEOUT / 2),
        (&[dead, good], CONNECT_TIMEOUT),
        (&[unresponsive, good], CONNECT_TIMEOUT),
        (&[refused, good], CONNECT_TIMEOUT),
        (&[dead, unresponsive, refused, good], CONNECT_TIMEOUT),
    ] {
        let connector = connector(&[]);
        let endpoint = bind_with_clock(&clock, &slapd, &connector, addresses, time).await.unwrap();
        assert_eq!(endpoint.address, good.to_string(), "{addresses:?}");
        // The working address is now tried first.
        let failures = |address: &&SocketAddr| {
            connector.unresponsive.recent_failures(&address.to_string(), Instant::now())
        };
        assert_eq!(addresses.iter().min_by_key(failures), Some(&good));
    }
}

/// Also checks that adding a second slow address does not shorten the timeout.
#[tokio::test]
#[ignore = "servers: needs slapd"]
async fn refused_address_does_not_shorten_timeout_of_slow_address() {
    let clock = Clock::stop();
    let slapd = Slapd::start(0, 1, false);
    let faults = ResponseFaults { delay: Duration::from_millis(1500), ..NO_FAULTS };
    let proxy = FaultyProxy::with_faults(slapd.port, faults).await;
    let slow = proxy.address;
    let equally_slow = FaultyProxy::with_faults(slapd.port, faults).await.address;
    for addresses in [[loopback_address(free_ports(1)), slow], [slow, equally_slow]] {
        let bound = clock
            .skip_time_while(|| proxy.is_delaying(), bind(&connector(&[]), &addresses, CONNECT_TIMEOUT))
            .await;
        assert_eq!(bound.unwrap().address, slow.to_string());
    }
}

#[tokio::test]
#[ignore = "servers: needs slapd"]
async fn reports_the_most_informative_error() {
    let slapd = Slapd::start(0, 1, true);
    let connector = || connector(&[("EnforceTLS", "True"), ("CACERTIFICATE", &slapd.certificate)]);
    // The certificate is for a different host name.
    let (wrong, refused, dead) =
        (loopback_address(slapd.port), loopback_address(free_ports(1)), blackhole_address().await);
    let clock = Clock::stop();
    for (addresses, expected) in [
        (&[refused, wrong][..], "certificate was rejected"),
        (&[wrong, refused], "certificate was rejected"),
        (&[wrong, dead], "certificate was rejected"),
        (&[refused, dead], "refused"),
        (&[dead], "late"),
    ] {
        let problem =
            bind_with_clock(&clock, &slapd, &connector(), addresses, CONNECT_TIMEOUT / 4).await.unwrap_err();
        assert!(problem.contains(expected), "{problem} should contain {expected}");
    }
}

/// The first address still accepts binds, but the next connection must use another one.
#[tokio::test]
#[ignore = "servers: needs slapd"]
async fn address_is_tried_last_after_search_timeout() {
    let _clock = Clock::stop();
    let slapd = Slapd::start(0, 1, false);
    let addresses = [
        FaultyProxy::with_faults(slapd.port, ResponseFaults { count: 1, ..NO_FAULTS }).await.address,
        loopback_address(slapd.port),
    ];
    let connector = connector(&[]);
    for (address, has_others) in [(addresses[0], true), (addresses[1], false)] {
        let endpoint = bind(&connector, &addresses, CONNECT_TIMEOUT).await.unwrap();
        assert_eq!(endpoint.address, address.to_string());
        assert_eq!(connector.record_timeout(&endpoint, Instant::now()), has_others);
    }
}
