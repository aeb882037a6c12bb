//! Something between a node and a server that does not always let everything through.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio::net::{TcpListener, TcpStream};

/// A firewall that silently drops the packets of idle connections. A virtual address that moves to another server looks the
/// same.
pub(crate) struct Gateway {
    pub(crate) address: SocketAddr,
    counts: Arc<Counts>,
}

#[derive(Default)]
struct Counts {
    /// How often the gateway has forgotten its connections.
    forgotten: AtomicUsize,
    /// The number of the newest connection, from 1.
    newest: AtomicUsize,
    /// The highest number of a connection that has lost a packet.
    lossy: AtomicUsize,
    /// Packets that are being delayed.
    delayed: AtomicUsize,
}

/// What happens to the answers of the server.
#[derive(Clone, Copy)]
pub(crate) struct Answers {
    /// How late they are.
    pub(crate) delay: Duration,
    /// How many of them pass on each connection.
    pub(crate) count: usize,
}

/// All pass at once.
pub(crate) const ALL: Answers = Answers { delay: Duration::ZERO, count: usize::MAX };

impl Gateway {
    /// One in front of a server on this machine.
    pub(crate) async fn start(server: u16) -> Self {
        Self::with(server, ALL).await
    }

    /// One that treats the server's answers like this.
    pub(crate) async fn with(server: u16, answers: Answers) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let counts = Arc::new(Counts::default());
        let shared = Arc::clone(&counts);
        tokio::spawn(async move {
            while let Ok((client, _)) = listener.accept().await {
                let number = shared.newest.fetch_add(1, Ordering::Relaxed) + 1;
                let (from_client, to_client) = client.into_split();
                let server = TcpStream::connect(("127.0.0.1", server)).await.unwrap();
                let (from_server, to_server) = server.into_split();
                tokio::spawn(forward(from_client, to_server, ALL, number, Arc::clone(&shared)));
                tokio::spawn(forward(from_server, to_client, answers, number, Arc::clone(&shared)));
            }
        });
        Self { address, counts }
    }

    pub(crate) fn port(&self) -> u16 {
        self.address.port()
    }

    pub(crate) fn forget(&self) {
        self.counts.forgotten.fetch_add(1, Ordering::Relaxed);
    }

    /// Whether an answer has arrived from the server and is being delayed.
    #[allow(dead_code, reason = "only the unit tests, which share this file, delay answers")]
    pub(crate) fn is_delaying(&self) -> bool {
        self.counts.delayed.load(Ordering::Relaxed) > 0
    }

    /// Whether the newest connection has lost a packet, so that its client waits in vain.
    pub(crate) fn is_stalled(&self) -> bool {
        let lossy = self.counts.lossy.load(Ordering::Relaxed);
        lossy > 0 && lossy == self.counts.newest.load(Ordering::Relaxed)
    }
}

async fn forward(
    mut from: OwnedReadHalf,
    mut to: OwnedWriteHalf,
    answers: Answers,
    number: usize,
    counts: Arc<Counts>,
) {
    let Counts { forgotten, lossy, delayed, .. } = &*counts;
    let born = forgotten.load(Ordering::Relaxed);
    let (mut packet, mut passed) = ([0; 4096], 0);
    while let Ok(length @ 1..) = from.read(&mut packet).await {
        let data = packet.get(..length).unwrap();
        // On a stopped clock even a sleep of zero may never end.
        if !answers.delay.is_zero() {
            delayed.fetch_add(1, Ordering::Relaxed);
            tokio::time::sleep(answers.delay).await;
            delayed.fetch_sub(1, Ordering::Relaxed);
        }
        let passes = forgotten.load(Ordering::Relaxed) == born && passed < answers.count;
        if !passes {
            lossy.fetch_max(number, Ordering::Relaxed);
        } else if to.write_all(data).await.is_err() {
            return;
        }
        passed += 1;
    }
    if forgotten.load(Ordering::Relaxed) != born {
        // Not even the end of the connection gets through.
        std::future::pending::<()>().await;
    }
}
