//! RADIUS over TLS (RFC 6614). A client is identified by its address and the name in its certificate.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use rustls::client::verify_server_name;
use rustls::pki_types::{CertificateDer, ServerName};
use rustls::server::ParsedCertificate;
use socket2::{SockRef, TcpKeepalive};
use tessera_api_http::metrics::drop_reason::DropReason;
use tessera_api_http::server::{ACCEPT_BACKOFF, canonical_address};
use tessera_core::algo::radius::{HEADER_LEN, PACKET_MAX};
use tessera_core::configuration::radius_client::{RadiusClientEntry, clients_for_address};
use tessera_node::ConnectionLimit;
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::mpsc;
use tokio::time::{sleep, timeout};
use tokio_rustls::TlsAcceptor;
use tokio_rustls::server::TlsStream;
use zeroize::Zeroizing;

use crate::admission::{Port, Server};

const CONNECTIONS_MAX: usize = 1024;
/// Concurrent requests per connection: one for each RADIUS identifier.
const IN_FLIGHT_MAX: usize = 256;
/// Applies to the handshake, to reading the rest of a packet, and to writing a reply.
const IO_TIMEOUT: Duration = Duration::from_secs(10);
/// Idle time before TCP keepalive probes start. Clients keep connections open indefinitely, so the probes are needed to
/// detect dead connections.
const KEEPALIVE: Duration = Duration::from_secs(60);

/// Accepts and serves TLS connections forever.
pub(crate) async fn serve(server: &Arc<Server>, (listener, acceptor): (TcpListener, TlsAcceptor)) {
    let limit = ConnectionLimit::new("radius", CONNECTIONS_MAX, 8);
    loop {
        let Ok((stream, peer)) = listener.accept().await else {
            sleep(ACCEPT_BACKOFF).await;
            continue;
        };
        let (server, acceptor, peer) = (server.clone(), acceptor.clone(), canonical_address(peer));
        if clients_for_address(&server.shared.node.configuration().radius_clients, peer.ip(), |client| {
            client.certificate().is_some()
        })
        .is_empty()
        {
            server.record_drop(DropReason::UnknownClient, peer);
            continue;
        }
        let mut slot = limit.admit(peer.ip()).await;
        let connection = Box::pin(async move {
            match handshake(&acceptor, stream).await {
                Some((stream, certificate)) => serve_connection(&server, stream, peer, &certificate).await,
                None => server.record_drop(DropReason::Handshake, peer),
            }
        });
        tokio::spawn(async move { slot.hold(connection).await });
    }
}

async fn handshake(
    acceptor: &TlsAcceptor,
    stream: TcpStream,
) -> Option<(TlsStream<TcpStream>, CertificateDer<'static>)> {
    stream.set_nodelay(true).ok()?;
    SockRef::from(&stream).set_tcp_keepalive(&TcpKeepalive::new().with_time(KEEPALIVE)).ok()?;
    let stream = timeout(IO_TIMEOUT, acceptor.accept(stream)).await.ok()?.ok()?;
    let certificate = stream.get_ref().1.peer_certificates()?.first()?.clone().into_owned();
    Some((stream, certificate))
}

async fn serve_connection(
    server: &Arc<Server>,
    stream: TlsStream<TcpStream>,
    peer: SocketAddr,
    certificate: &CertificateDer<'_>,
) {
    let Ok(certificate) = ParsedCertificate::try_from(certificate) else { return };
    // Checked per packet, so that removing a client takes effect immediately.
    let is_eligible = |client: &RadiusClientEntry| {
        let name = client.certificate().and_then(|name| ServerName::try_from(name).ok());
        name.is_some_and(|name| verify_server_name(&certificate, &name).is_ok())
    };
    let (mut incoming, mut outgoing) = tokio::io::split(stream);
    let (replies, mut finished) = mpsc::channel::<Vec<u8>>(IN_FLIGHT_MAX);
    let read_loop = async {
        while let (Ok(permit), Some(packet)) =
            (replies.clone().reserve_owned().await, read_packet(&mut incoming).await)
        {
            match server.admit(&packet, peer, Port::Tls, is_eligible).resolve(is_eligible).await {
                Ok(request) => {
                    tokio::spawn(async move { request.reply().await.map(|reply| permit.send(reply)) });
                }
                Err(DropReason::Duplicate | DropReason::Busy | DropReason::UnsupportedCode) => {}
                // The rest of the stream cannot be trusted after an invalid packet (RFC 6613 section 2.6.4).
                Err(_) => break,
            }
        }
        drop(replies);
        // Wait forever, so that the connection stays open until the write loop has sent the reply to the last in-flight
        // request.
        std::future::pending::<()>().await;
    };
    let write_loop = async {
        while let Some(reply) = finished.recv().await {
            timeout(IO_TIMEOUT, outgoing.write_all(&reply)).await.ok()?.ok()?;
            timeout(IO_TIMEOUT, outgoing.flush()).await.ok()?.ok()?;
        }
        timeout(IO_TIMEOUT, outgoing.shutdown()).await.ok()?.ok()
    };
    tokio::select! {
        () = read_loop => {}
        _ = write_loop => {}
    }
}

/// Reads the next packet. Returns only its first four bytes if the length is invalid.
async fn read_packet(stream: &mut (impl AsyncRead + Unpin)) -> Option<Zeroizing<Vec<u8>>> {
    let head @ [_, _, high, low] = stream.read_u32().await.ok()?.to_be_bytes();
    let length = usize::from(u16::from_be_bytes([high, low]));
    let mut packet = Zeroizing::new(head.to_vec());
    if (HEADER_LEN..=PACKET_MAX).contains(&length) {
        packet.resize(length, 0);
        timeout(IO_TIMEOUT, stream.read_exact(packet.get_mut(head.len()..)?)).await.ok()?.ok()?;
    }
    Some(packet)
}
