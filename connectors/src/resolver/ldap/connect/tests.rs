//! Host names with several addresses, one of which is a real OpenLDAP server.

use std::cell::Cell;

use futures::FutureExt as _;
use futures::future::join_all;
use tessera_core::record::ResolverKind;
use tokio::net::{TcpListener, TcpSocket};

use super::super::super::Definition;
use super::*;
use crate::test_servers::clock::Clock;
use crate::test_servers::gateway::{ALL, Answers, Gateway};
use crate::test_servers::slapd::{SERVICE, Slapd, parameters};
use crate::test_servers::support::{keyring, reserved_port, resolver};

/// The time to connect and bind when a resolver has a single server.
const TIME: Duration = Duration::from_millis(2400);

fn connector(changes: &[(&str, &str)]) -> Connector {
    let resolver = resolver(ResolverKind::Ldap, &parameters("ldap://corp.example", changes));
    Connector::new(&LdapConfig::read(&Definition::new("test", &resolver, &keyring())).unwrap()).unwrap()
}

/// Binds as the service account and returns the endpoint that was used.
async fn bind(connector: &Connector, addresses: &[SocketAddr], time: Duration) -> Result<Endpoint, String> {
    bind_noting(connector, addresses, time, &Cell::default()).await
}

/// Like [`bind`], but pauses the clock during attempts on the real server.
async fn bind_in_time(
    clock: &Clock,
    slapd: &Slapd,
    connector: &Connector,
    addresses: &[SocketAddr],
    time: Duration,
) -> Result<Endpoint, String> {
    let current = Cell::default();
    let runs = || current.get() != Some(local(slapd.port));
    clock.run_while(runs, bind_noting(connector, addresses, time, &current)).await
}

/// Like [`bind`]. Keeps the address of the newest attempt in `current` until an attempt ends.
async fn bind_noting(
    connector: &Connector,
    addresses: &[SocketAddr],
    time: Duration,
    current: &Cell<Option<SocketAddr>>,
) -> Result<Endpoint, String> {
    let server = Server::of("ldap://corp.example").unwrap();
    let password = SecretText::from(SERVICE.1);
    let login = Login { dn: SERVICE.0, password: &password };
    let attempt = |stream: TcpStream| {
        current.set(stream.peer_addr().ok());
        connector.bind_over(stream, &server, login).inspect(|_| current.set(None))
    };
    let bound = connector.first_of(addresses.to_vec(), time, attempt).await;
    let ((_, result), place) =
        bound.map_err(|problem| problem.map_or_else(|| "late".to_owned(), |failure| failure.message))?;
    assert_eq!(result.rc, 0);
    Ok(place)
}

fn local(port: u16) -> SocketAddr {
    SocketAddr::from(([127, 0, 0, 1], port))
}

/// Returns an address that drops connection attempts like a powered-off host, because its backlog is full.
async fn dead() -> SocketAddr {
    let socket = TcpSocket::new_v4().unwrap();
    socket.bind(local(0)).unwrap();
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
async fn silent() -> SocketAddr {
    let listener = TcpListener::bind(local(0)).await.unwrap();
    let address = listener.local_addr().unwrap();
    std::mem::forget(listener.into_std().unwrap());
    address
}

#[test]
fn servers_are_found_by_their_uris() {
    for (uri, host, port, url) in [
        ("ldap://a.example", "a.example", 389, "ldap://a.example:389"),
        ("ldaps://a.example/", "a.example", 636, "ldaps://a.example:636"),
        ("ldap://10.0.0.1:3890", "10.0.0.1", 3890, "ldap://10.0.0.1:3890"),
        ("ldaps://[2001:db8::1]", "2001:db8::1", 636, "ldaps://address.invalid:636"),
    ] {
        let server = Server::of(uri).unwrap();
        assert_eq!((server.host.as_str(), server.port, server.url.as_str()), (host, port, url));
    }
}

/// Simulates a domain whose other controllers are behind firewalls.
#[tokio::test]
#[ignore = "servers: needs slapd"]
async fn each_address_of_a_name_gets_its_chance() {
    let slapd = Slapd::start(0, 1, false);
    let good = local(slapd.port);
    let ten = join_all((0..10).map(|_| dead())).await;
    let many = [&*ten, &[good]].concat();
    let (dead, silent, refused) = (ten[0], silent().await, local(reserved_port()));
    let clock = Clock::stop();
    for (addresses, time) in [
        (&*many, TIME),
        // One of two servers.
        (&many, TIME / 2),
        (&[dead, good], TIME),
        (&[silent, good], TIME),
        (&[refused, good], TIME),
        (&[dead, silent, refused, good], TIME),
    ] {
        let connector = connector(&[]);
        let place = bind_in_time(&clock, &slapd, &connector, addresses, time).await.unwrap();
        assert_eq!(place.address, good.to_string(), "{addresses:?}");
        // The working address is now tried first.
        let named = addresses.iter().map(|address| (address.to_string(), *address)).collect();
        let order = connector.silence.in_order(named, Instant::now());
        assert_eq!((order[0].1, order.len()), (good, addresses.len()));
    }
}

/// The same goes for a second address that is equally slow.
#[tokio::test]
#[ignore = "servers: needs slapd"]
async fn an_address_that_refuses_takes_no_time_from_a_slow_one() {
    let clock = Clock::stop();
    let slapd = Slapd::start(0, 1, false);
    let answers = Answers { delay: Duration::from_millis(1500), ..ALL };
    let gateway = Gateway::with(slapd.port, answers).await;
    let slow = gateway.address;
    let as_slow = Gateway::with(slapd.port, answers).await.address;
    for addresses in [[local(reserved_port()), slow], [slow, as_slow]] {
        let bound = clock.skip_while(|| gateway.is_delaying(), bind(&connector(&[]), &addresses, TIME)).await;
        assert_eq!(bound.unwrap().address, slow.to_string());
    }
}

#[tokio::test]
#[ignore = "servers: needs slapd"]
async fn of_several_problems_the_one_that_tells_most_is_shown() {
    let slapd = Slapd::start(0, 1, true);
    let connector = || connector(&[("EnforceTLS", "True"), ("CACERTIFICATE", &slapd.certificate)]);
    // The certificate is for another name.
    let (wrong, refused, dead) = (local(slapd.port), local(reserved_port()), dead().await);
    let clock = Clock::stop();
    for (addresses, expected) in [
        (&[refused, wrong][..], "certificate is not accepted"),
        (&[wrong, refused], "certificate is not accepted"),
        (&[wrong, dead], "certificate is not accepted"),
        (&[refused, dead], "refused"),
        (&[dead], "late"),
    ] {
        let problem = bind_in_time(&clock, &slapd, &connector(), addresses, TIME / 4).await.unwrap_err();
        assert!(problem.contains(expected), "{problem} should contain {expected}");
    }
}

/// The first address still accepts binds, but the next connection must use another one.
#[tokio::test]
#[ignore = "servers: needs slapd"]
async fn an_address_that_was_late_with_a_search_is_asked_last() {
    let _clock = Clock::stop();
    let slapd = Slapd::start(0, 1, false);
    let addresses = [Gateway::with(slapd.port, Answers { count: 1, ..ALL }).await.address, local(slapd.port)];
    let (connector, uri) = (connector(&[]), "ldap://corp.example");
    for (address, has_others) in [(addresses[0], true), (addresses[1], false)] {
        let place = bind(&connector, &addresses, TIME).await.unwrap();
        assert_eq!(place.address, address.to_string());
        assert_eq!(connector.was_late(uri, &place, Instant::now()), has_others);
    }
}
