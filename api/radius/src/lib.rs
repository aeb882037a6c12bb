//! The RADIUS server: [`udp`] and [`tls`] carry packets, [`admission`] authenticates them, [`exchange`] answers them.
//!
//! The server replies only to registered clients, and only once the result is committed. If the commit fails, it drops
//! the packet so that the client fails over to another node.

mod accounting;
mod accounting_limits;
mod admission;
mod exchange;
mod tls;
mod udp;

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use rustls::RootCertStore;
use tessera_api_http::server::{ServerState, Tls, TlsError};
use tessera_api_http::state::SharedState;
use tokio::net::TcpListener;
use tokio::sync::watch;
use tokio::time::{sleep, timeout};
use tokio_rustls::TlsAcceptor;

use self::admission::{Port, Server};
use self::udp::Socket;

/// How often to poll for in-flight requests during shutdown.
const DRAIN_POLL: Duration = Duration::from_millis(20);

/// The RADIUS server of a node. It shares limits and metrics with the web API.
pub struct Radius {
    server: Arc<Server>,
    udp: Option<Socket>,
    accounting: Option<Socket>,
    tls: Option<(TcpListener, TlsAcceptor)>,
}

impl std::fmt::Debug for Radius {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Radius")
    }
}

impl Radius {
    pub fn new(shared: Arc<SharedState>) -> Self {
        Self { server: Arc::new(Server::new(shared)), udp: None, accounting: None, tls: None }
    }

    /// Listens on a UDP socket and returns its address.
    pub fn listen(&mut self, socket: std::net::UdpSocket) -> io::Result<SocketAddr> {
        let address = socket.local_addr()?;
        self.udp = Some(Socket::new(socket)?);
        Ok(address)
    }

    /// Listens on a UDP socket for accounting only, and returns its address.
    pub fn listen_accounting(&mut self, socket: std::net::UdpSocket) -> io::Result<SocketAddr> {
        let address = socket.local_addr()?;
        self.accounting = Some(Socket::new(socket)?);
        Ok(address)
    }

    /// Listens for TLS connections from clients with a certificate issued by one of these CAs.
    pub fn listen_tls(
        &mut self,
        listener: TcpListener,
        server_tls: &Tls,
        client_cas: RootCertStore,
    ) -> Result<(), TlsError> {
        self.tls = Some((listener, server_tls.with_client_auth(client_cas)?));
        Ok(())
    }

    /// Serves until stopped, then waits up to `drain_timeout` for in-flight requests.
    pub fn serve(
        self,
        drain_timeout: Duration,
        serving: watch::Receiver<ServerState>,
    ) -> BoxFuture<'static, ()> {
        // Boxed so that the server is compiled in this crate rather than in the caller's less optimised one.
        Box::pin(self.run(drain_timeout, serving))
    }

    async fn run(self, drain_timeout: Duration, mut serving: watch::Receiver<ServerState>) {
        let Self { server, udp, accounting, tls } = self;
        tokio::select! {
            Some(()) = async { udp::serve(&server, Arc::new(udp?), Port::Udp).await; Some(()) } => {}
            Some(()) = async { udp::serve(&server, Arc::new(accounting?), Port::Accounting).await; Some(()) } => {}
            Some(()) = async { tls::serve(&server, tls?).await; Some(()) } => {}
            () = async { drop(serving.wait_for(|now| *now == ServerState::Stopped).await) } => {}
        }
        server.stop();
        let drained = async {
            while server.has_pending_requests() {
                sleep(DRAIN_POLL).await;
            }
        };
        if timeout(drain_timeout, drained).await.is_err() {
            tracing::warn!("drain timeout: RADIUS server stopped with requests in flight");
        }
    }
}
