//! Starts only a few TLS handshakes in each round of the scheduler, taking client addresses in turn.
//!
//! A handshake costs more than a login, and comes before the node's gate for requests.

use std::net::IpAddr;
use std::time::Duration;

use tessera_node::admission::{Gate, Sender, Ticket, TurnedAway};
use tokio::net::TcpStream;
use tokio::task::yield_now;
use tokio::time::Instant;

use crate::accept_queues::STARTS_PER_ROUND;

/// The PAM module waits three seconds for a handshake, and must learn by then that the node is busy.
const WAIT_MAX: Duration = Duration::from_secs(2);
/// A record with the fatal alert `user_canceled` (RFC 8446, section 6).
const BUSY_ALERT: [u8; 7] = [21, 3, 3, 0, 2, 2, 90];

pub(crate) struct HandshakeGate(Gate);

impl HandshakeGate {
    pub(crate) fn new() -> Self {
        Self(Gate::new(STARTS_PER_ROUND..=STARTS_PER_ROUND))
    }

    pub(crate) async fn pass(&self, peer: IpAddr) -> Result<(), TurnedAway> {
        let _permit = self.0.enter(&Ticket::new(Sender::client(peer), Instant::now() + WAIT_MAX)).await?;
        // Holding the permit any longer would let silent clients block the gate.
        yield_now().await;
        Ok(())
    }
}

/// Tells a client that the node is busy and not dead, without the cost of a handshake.
pub(crate) fn decline(stream: &TcpStream) {
    // Closing a socket with unread data resets it, which can destroy the alert. If either call fails, the client has gone.
    let _ = stream.try_read(&mut [0; 4096]);
    let _ = socket2::SockRef::from(stream).send(&BUSY_ALERT);
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::sync::atomic::{AtomicUsize, Ordering};

    use rustls::{AlertDescription, ClientConfig, RootCertStore};
    use tokio::net::TcpListener;
    use tokio_rustls::TlsConnector;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn another_address_overtakes_a_flood() {
        let (gate, started) = (HandshakeGate::new(), AtomicUsize::new(0));
        let connect = async |host: u8| {
            gate.pass([192, 0, 2, host].into()).await.unwrap();
            started.fetch_add(1, Ordering::Relaxed)
        };
        let positions = futures::future::join_all([1; 2000].into_iter().chain([2]).map(connect)).await;
        assert!(positions[2000] < 4 * STARTS_PER_ROUND, "{}", positions[2000]);
    }

    #[tokio::test]
    async fn a_declined_client_reads_the_alert() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let stream = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
        let config = ClientConfig::builder_with_provider(tessera_node::crypto_provider())
            .with_safe_default_protocol_versions()
            .unwrap()
            .with_root_certificates(RootCertStore::empty())
            .with_no_client_auth();
        let client = TlsConnector::from(Arc::new(config)).connect("localhost".try_into().unwrap(), stream);
        let server = async {
            let (stream, _) = listener.accept().await.unwrap();
            stream.readable().await.unwrap();
            decline(&stream);
        };
        let error = tokio::join!(client, server).0.unwrap_err().downcast::<rustls::Error>().unwrap();
        assert_eq!(error, rustls::Error::AlertReceived(AlertDescription::UserCanceled));
    }
}
