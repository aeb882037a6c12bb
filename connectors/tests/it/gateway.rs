//! A TCP proxy that delays or drops traffic between a node and a server.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio::net::{TcpListener, TcpStream};

/// Simulates a firewall that silently drops idle connections, or a virtual IP that moves to another server.
pub(crate) struct FaultyProxy {
    pub(crate) address: SocketAddr,
    counts: Arc<Counts>,
}

#[derive(Default)]
struct Counts {
    /// How many times the proxy has dropped its connections.
    generation: AtomicUsize,
    /// The 1-based sequence number of the newest connection.
    newest_connection: AtomicUsize,
    /// The sequence number of the newest connection on which a packet was dropped.
    last_stalled_connection: AtomicUsize,
    /// Number of packets currently being delayed.
    delayed: AtomicUsize,
}

/// Faults applied to the server's responses.
#[derive(Clone, Copy)]
pub(crate) struct ResponseFaults {
    pub(crate) delay: Duration,
    /// Number of responses to forward on each connection.
    pub(crate) count: usize,
}

pub(crate) const NO_FAULTS: ResponseFaults = ResponseFaults { delay: Duration::ZERO, count: usize::MAX };

impl FaultyProxy {
    /// Starts a proxy in front of a local server.
    pub(crate) async fn start(server: u16) -> Self {
        Self::with_faults(server, NO_FAULTS).await
    }

    pub(crate) async fn with_faults(server: u16, faults: ResponseFaults) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let counts = Arc::new(Counts::default());
        let shared = Arc::clone(&counts);
        tokio::spawn(async move {
            while let Ok((client, _)) = listener.accept().await {
                let number = shared.newest_connection.fetch_add(1, Ordering::Relaxed) + 1;
                let (from_client, to_client) = client.into_split();
                let server = TcpStream::connect(("127.0.0.1", server)).await.unwrap();
                let (from_server, to_server) = server.into_split();
                tokio::spawn(forward(from_client, to_server, NO_FAULTS, number, Arc::clone(&shared)));
                tokio::spawn(forward(from_server, to_client, faults, number, Arc::clone(&shared)));
            }
        });
        Self { address, counts }
    }

    pub(crate) fn port(&self) -> u16 {
        self.address.port()
    }

    /// Returns the number of connections accepted so far.
    #[allow(dead_code, reason = "the unit tests, which share this file, do not count connections")]
    pub(crate) fn connections(&self) -> usize {
        self.counts.newest_connection.load(Ordering::Relaxed)
    }

    pub(crate) fn drop_connections(&self) {
        self.counts.generation.fetch_add(1, Ordering::Relaxed);
    }

    /// Whether a response has arrived from the server and is being delayed.
    #[allow(dead_code, reason = "only the unit tests, which share this file, delay answers")]
    pub(crate) fn is_delaying(&self) -> bool {
        self.counts.delayed.load(Ordering::Relaxed) > 0
    }

    /// Returns true if the newest connection has lost a packet, so its client will never get a response.
    pub(crate) fn is_stalled(&self) -> bool {
        let stalled = self.counts.last_stalled_connection.load(Ordering::Relaxed);
        stalled > 0 && stalled == self.counts.newest_connection.load(Ordering::Relaxed)
    }
}

async fn forward(
    mut from: OwnedReadHalf,
    mut to: OwnedWriteHalf,
    answers: ResponseFaults,
    number: usize,
    counts: Arc<Counts>,
) {
    let Counts { generation: current_generation, last_stalled_connection: stalled, delayed, .. } = &*counts;
    let initial_generation = current_generation.load(Ordering::Relaxed);
    let (mut packet, mut passed) = ([0; 4096], 0);
    while let Ok(length @ 1..) = from.read(&mut packet).await {
        let data = packet.get(..length).unwrap();
        // With the clock paused, even a zero-length sleep may never complete.
        if !answers.delay.is_zero() {
            delayed.fetch_add(1, Ordering::Relaxed);
            tokio::time::sleep(answers.delay).await;
            delayed.fetch_sub(1, Ordering::Relaxed);
        }
        let passes =
            current_generation.load(Ordering::Relaxed) == initial_generation && passed < answers.count;
        if !passes {
            stalled.fetch_max(number, Ordering::Relaxed);
        } else if to.write_all(data).await.is_err() {
            return;
        }
        passed += 1;
    }
    if current_generation.load(Ordering::Relaxed) != initial_generation {
        // Stay open, so that the peer does not see the connection close.
        std::future::pending::<()>().await;
    }
}
