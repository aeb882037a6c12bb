//! A RADIUS client for password authentication (RFC 2865, RFC 3579 section 3.2 for Message-Authenticator).
//!
//! An attacker who can modify packets can turn an Access-Reject without a Message-Authenticator into an Access-Accept
//! (CVE-2024-3596). So such replies are ignored, unless the definition of the server allows them.

#[cfg(any(test, feature = "fuzzing"))]
pub(crate) mod fuzz;
mod packet;

use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use tessera_core::algo::radius::PACKET_MAX;
use tessera_core::decision::facts::RemoteReply;
use tessera_core::secret::SecretText;
use tokio::net::{UdpSocket, lookup_host};
use tokio::time::{Instant, sleep_until, timeout_at};
use zeroize::Zeroizing;

use self::packet::{PendingRequest, decode, encode};
pub(super) use self::packet::{RadiusError, Request};
use crate::upstream_health::{ServerHealth, ServerReply, UNRESPONSIVE_AFTER};

/// Delay before the request is retransmitted and the host's next address is also tried.
const RETRY_INTERVAL: Duration = UNRESPONSIVE_AFTER;
/// Limit on the addresses tried per host name.
const ADDRESSES_MAX: usize = 8;

#[derive(Clone, Copy, Debug)]
pub(crate) struct Server<'a> {
    pub(crate) host: &'a str,
    pub(crate) port: u16,
    pub(crate) secret: &'a SecretText,
    /// Whether the server's replies must have a Message-Authenticator.
    pub(crate) must_sign: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Outcome {
    Reply(RemoteReply),
    /// The server is unreachable or timed out.
    NoResponse,
    /// The server's reply was ignored because it had no Message-Authenticator.
    Unsigned,
}

/// Sends an Access-Request to each of the server's addresses until one replies or the deadline passes. `health` is
/// tracked per address, because some addresses of a host may be unreachable.
pub(super) async fn authenticate(
    server: &Server<'_>,
    health: &ServerHealth,
    request: &Request<'_>,
    deadline: Instant,
) -> Result<Outcome, RadiusError> {
    let lookup = lookup_host((server.host, server.port));
    let Ok(Ok(found)) = timeout_at(deadline, lookup).await else { return Ok(Outcome::NoResponse) };
    authenticate_at(found.take(ADDRESSES_MAX).collect(), server, health, request, deadline).await
}

async fn authenticate_at(
    addresses: Vec<SocketAddr>,
    server: &Server<'_>,
    health: &ServerHealth,
    request: &Request<'_>,
    deadline: Instant,
) -> Result<Outcome, RadiusError> {
    let mut random = [0_u8; 17];
    getrandom::fill(&mut random).map_err(|_| RadiusError::Entropy)?;
    let [identifier, authenticator @ ..] = random;
    let secret = server.secret.expose().as_bytes();
    let pending = PendingRequest { identifier, authenticator: &authenticator, secret };
    let exchange = Exchange {
        server,
        packet: Zeroizing::new(encode(&pending, request)?),
        pending,
        deadline,
        has_one_address: addresses.len() == 1,
        saw_unsigned: AtomicBool::new(false),
    };
    let named = addresses.into_iter().map(|to| (health.key(to.to_string(), Some(server.secret)), to));
    let addresses = health.sort_by_health(named.collect());
    let attempts = addresses.iter().map(|(name, address)| (name, RETRY_INTERVAL, exchange.send_to(*address)));
    let reply = health.query(attempts.collect(), request.state.is_some(), Option::is_some).await;
    Ok(match reply.flatten() {
        Some(reply) => Outcome::Reply(reply),
        None if exchange.saw_unsigned.load(Ordering::Relaxed) => Outcome::Unsigned,
        None => Outcome::NoResponse,
    })
}

/// One request to the addresses of a server.
struct Exchange<'a> {
    server: &'a Server<'a>,
    packet: Zeroizing<Vec<u8>>,
    pending: PendingRequest<'a>,
    deadline: Instant,
    has_one_address: bool,
    saw_unsigned: AtomicBool,
}

impl Exchange<'_> {
    /// Sends the request to one address, retransmitting until the deadline. If the port is closed, the exchange fails
    /// immediately, unless there is no other address to try. In that case, retransmission continues because the server may
    /// still be starting.
    async fn send_to(&self, address: SocketAddr) -> ServerReply<Option<RemoteReply>> {
        let Ok(socket) = connect(address).await else { return ServerReply::Inconclusive(None) };
        while Instant::now() < self.deadline {
            let until = self.deadline.min(Instant::now() + RETRY_INTERVAL);
            let sent = socket.send(&self.packet).await;
            match timeout_at(until, self.receive(&socket)).await {
                Ok(Some(RemoteReply::Rejected)) => return ServerReply::Reject(Some(RemoteReply::Rejected)),
                Ok(Some(reply)) => return ServerReply::Accept(Some(reply)),
                Ok(None) if self.has_one_address && sent.is_ok() => sleep_until(until).await,
                Ok(None) => break,
                Err(_) => {}
            }
        }
        ServerReply::Inconclusive(None)
    }

    /// Returns the first authentic reply and ignores others (RFC 2865, section 3). Returns `None` on a socket error.
    async fn receive(&self, socket: &UdpSocket) -> Option<RemoteReply> {
        let mut buffer = vec![0_u8; PACKET_MAX];
        loop {
            let length = socket.recv(&mut buffer).await.ok()?;
            let Some((reply, is_signed)) = decode(buffer.get(..length)?, &self.pending) else { continue };
            if is_signed || !self.server.must_sign {
                return Some(reply);
            }
            if !self.saw_unsigned.swap(true, Ordering::Relaxed) {
                let Server { host, port, .. } = *self.server;
                tracing::warn!(
                    server = %format_args!("{host}:{port}"),
                    "ignoring RADIUS reply without Message-Authenticator: it may be forged"
                );
            }
        }
    }
}

async fn connect(address: SocketAddr) -> std::io::Result<UdpSocket> {
    let socket = match address {
        SocketAddr::V4(_) => UdpSocket::bind((Ipv4Addr::UNSPECIFIED, 0)).await?,
        SocketAddr::V6(_) => UdpSocket::bind((Ipv6Addr::UNSPECIFIED, 0)).await?,
    };
    socket.connect(address).await?;
    Ok(socket)
}

#[cfg(test)]
mod tests {
    use md5::{Digest as _, Md5};

    use super::*;
    use crate::test_servers::clock::Clock;

    /// Accepts one request (RFC 2865 sections 3 and 4.2).
    async fn accept(socket: &UdpSocket) {
        let mut request = [0; PACKET_MAX];
        let (_, client) = socket.recv_from(&mut request).await.unwrap();
        let header = [2, request[1], 0, 20];
        let signed = Md5::new().chain_update([&header, &request[4..20], b"geheim"].concat()).finalize();
        socket.send_to(&[&header, &signed[..]].concat(), client).await.unwrap();
    }

    #[tokio::test]
    async fn every_address_is_tried() {
        let clock = Clock::stop();
        let mut sockets = Vec::new();
        for _ in 0..2 {
            sockets.push(UdpSocket::bind("127.0.0.1:0").await.unwrap());
        }
        let [unresponsive, answering] = &sockets[..] else { panic!() };
        let addresses = vec![unresponsive.local_addr().unwrap(), answering.local_addr().unwrap()];
        let (secret, known) = (SecretText::from("geheim"), ServerHealth::default());
        let server = Server { host: "radius.test", port: 1812, secret: &secret, must_sign: false };
        let request =
            Request { user: "eva", password: &secret, state: None, nas_identifier: "otp", client: None };
        let accepted = Ok(Outcome::Reply(RemoteReply::Accepted));
        for _ in 0..2 {
            let deadline = Instant::now() + 10 * RETRY_INTERVAL;
            let query = authenticate_at(addresses.clone(), &server, &known, &request, deadline);
            let (outcome, ()) = clock.run(futures::future::join(query, accept(answering))).await;
            assert_eq!(outcome.map_err(|error| error.to_string()), accepted);
        }
        assert!(unresponsive.try_recv(&mut [0; PACKET_MAX]).is_ok(), "the first address was not tried");
    }
}
