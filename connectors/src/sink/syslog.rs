//! Syslog over TCP or TLS.
//!
//! Syslog has no acknowledgements, and a successful write only means that the local kernel has the data. Delivery is
//! therefore confirmed in two steps:
//!
//! 1. We close our half of the connection and wait for the server to close its half. It does so after reading
//!    everything. If it dies with unread data, its kernel resets the connection instead.
//! 2. We reconnect at once, and the new connection must stay open for [`SETTLE_TIME`]. This shows that the server did
//!    not close the old one by dying, and gives it time to store what it has read.
//!
//! A load balancer without a server also reads everything, and closes the connection when it gives up. That must not
//! pass for step 1, so the close counts only if it follows ours at once. If it is late, the events are sent again on a
//! connection that must stay open for twice as long. A slow server passes that test, and the load balancer does not.
//!
//! A server that limits the age of its connections fails it too, and nothing tells the two apart. So this strict check
//! is an option. Neither check is proof, so operators see every syslog sink as unconfirmed.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt as _;
use rustls::ClientConfig;
use rustls::pki_types::ServerName;
use tessera_core::audit::event::Event;
use tessera_core::audit::event::destination::Destination;
use tessera_core::audit::event::syslog::frames;
use tessera_core::record::{SinkFormat, SinkFraming, SinkV1};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio::task::coop::unconstrained;
use tokio::time::{Instant, timeout};
use tokio_rustls::TlsConnector;

use super::{CONNECT_TIMEOUT, SinkError};
use crate::tls::Stream;

const SETTLE_TIME: Duration = Duration::from_secs(1);
/// How long one connection carries events. Longer means fewer handshakes, but more repeats after a failure.
const CONNECTION_LIFETIME: Duration = Duration::from_secs(2);
/// Exceeds the three seconds for which `HAProxy` retries by default. Load balancers give up after whole seconds, so
/// none falls within the [`CLOSE_DELAY_MAX`] that follows.
const STRICT_LIFETIME: Duration = Duration::from_millis(4200);
const CLOSE_DELAY_MAX: Duration = Duration::from_millis(500);
/// Long enough for a slow server to empty the socket buffers, which can hold thousands of events.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(60);

pub(super) struct Syslog {
    destination: Destination,
    tls: TlsConnector,
    format: SinkFormat,
    framing: SinkFraming,
    is_strict: bool,
    /// Replaces [`STRICT_LIFETIME`] for as long as the server closes late.
    extended_lifetime: Option<Duration>,
    /// Open only while events are unconfirmed, so that no firewall drops it for being idle.
    connection: Option<Connection>,
}

struct Connection {
    stream: Box<dyn Stream>,
    opened_at: Instant,
    /// The last event written to this connection.
    written: Option<u64>,
    /// The last event of the previous connection, until it is confirmed.
    settling: Option<u64>,
}

impl Syslog {
    pub(super) fn new(sink: &SinkV1, destination: Destination, mut tls: ClientConfig) -> Self {
        // OpenSSL servers that verify client certificates abort a resumed handshake unless they are set up for it.
        tls.resumption = rustls::client::Resumption::disabled();
        Self {
            destination,
            tls: Arc::new(tls).into(),
            format: sink.format,
            framing: sink.syslog.framing,
            is_strict: sink.syslog.is_strict,
            extended_lifetime: None,
            connection: None,
        }
    }

    pub(super) const fn outlast(&mut self, connection_age: Duration) {
        self.extended_lifetime = Some(connection_age.saturating_mul(2));
    }

    pub(super) const fn is_idle(&self) -> bool {
        self.connection.is_none()
    }

    pub(super) async fn send(&mut self, events: &[Event<'_>]) -> Result<(), SinkError> {
        let Some(last) = events.last() else { return Ok(()) };
        let mut connection = match self.connection.take() {
            Some(connection) => connection,
            None => self.connect().await?,
        };
        connection.write(&frames(events, self.format, self.framing)).await?;
        self.connection = Some(Connection { written: Some(last.sequence), ..connection });
        Ok(())
    }

    /// Returns the sequence number up to which delivery has just been confirmed.
    pub(super) async fn poll(&mut self) -> Result<Option<u64>, SinkError> {
        let Some(mut connection) = self.connection.take() else { return Ok(None) };
        connection.check_open()?;
        let age = connection.opened_at.elapsed();
        let confirmed = connection.settling.take_if(|_| age >= SETTLE_TIME);
        let lifetime = if self.is_strict {
            self.extended_lifetime.unwrap_or(STRICT_LIFETIME)
        } else {
            CONNECTION_LIFETIME
        };
        match (confirmed.or(connection.settling), connection.written) {
            (None, None) => connection.close().await?,
            (None, settling @ Some(_)) if age >= lifetime => {
                let started = Instant::now();
                connection.close().await?;
                let delay = started.elapsed();
                if delay <= CLOSE_DELAY_MAX {
                    self.extended_lifetime = None;
                } else if self.is_strict && self.extended_lifetime.is_none() {
                    return Err(SinkError::ClosedLate { connection_age: age + delay });
                }
                self.connection = Some(Connection { settling, ..self.connect().await? });
            }
            _ => self.connection = Some(connection),
        }
        Ok(confirmed)
    }

    pub(super) async fn close(self) -> Result<(), SinkError> {
        let Some(mut connection) = self.connection else { return Ok(()) };
        // A server that rejects us just closes the connection, which must not pass for the answer to our close.
        let age_min = if self.is_strict { STRICT_LIFETIME } else { SETTLE_TIME };
        connection.expect_to_stay_open(age_min.saturating_sub(connection.opened_at.elapsed())).await?;
        connection.close().await
    }

    async fn connect(&self) -> Result<Connection, SinkError> {
        let stream = timeout(CONNECT_TIMEOUT, self.open_stream()).await;
        let stream = stream.map_err(|_| SinkError::Timeout("connecting"))?.map_err(SinkError::Connect)?;
        Ok(Connection { stream, opened_at: Instant::now(), written: None, settling: None })
    }

    async fn open_stream(&self) -> io::Result<Box<dyn Stream>> {
        let Destination { host, port, uses_tls, .. } = &self.destination;
        let stream = TcpStream::connect((host.as_str(), *port)).await?;
        if !uses_tls {
            return Ok(Box::new(stream));
        }
        let name = ServerName::try_from(host.clone()).map_err(io::Error::other)?;
        Ok(Box::new(self.tls.connect(name, stream).await?))
    }
}

impl Connection {
    async fn write(&mut self, frames: &[u8]) -> Result<(), SinkError> {
        let write = async {
            self.stream.write_all(frames).await?;
            self.stream.flush().await
        };
        timeout(DRAIN_TIMEOUT, write)
            .await
            .map_err(|_| SinkError::Timeout("sending"))?
            .map_err(SinkError::Connection)
    }

    async fn expect_to_stay_open(&mut self, time: Duration) -> Result<(), SinkError> {
        timeout(time, self.wait_for_end()).await.map_or(Ok(()), |end| end.and(Err(SinkError::Closed)))
    }

    fn check_open(&mut self) -> Result<(), SinkError> {
        // Without `unconstrained`, a busy task would be told to yield, which looks like an open connection.
        match unconstrained(self.wait_for_end()).now_or_never() {
            None => Ok(()),
            Some(result) => result.and(Err(SinkError::Closed)),
        }
    }

    async fn close(mut self) -> Result<(), SinkError> {
        let close = async {
            self.stream.shutdown().await.map_err(SinkError::Connection)?;
            self.wait_for_end().await
        };
        timeout(DRAIN_TIMEOUT, close)
            .await
            .map_err(|_| SinkError::Timeout("waiting for the server to read the events"))?
    }

    async fn wait_for_end(&mut self) -> Result<(), SinkError> {
        match self.stream.read(&mut [0]).await {
            Ok(0) => Ok(()),
            Ok(_) => Err(SinkError::Connection(io::Error::other(
                "the server sent data, so it expects another protocol",
            ))),
            // Many servers close without a TLS `close_notify`.
            Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => Ok(()),
            Err(error) => Err(SinkError::Connection(error)),
        }
    }
}
