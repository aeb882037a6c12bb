//! Connections to event sinks.

#[cfg(any(test, feature = "fuzzing"))]
pub(crate) mod fuzz;
mod syslog;
mod webhook;

use std::io;
use std::time::Duration;

use tessera_core::audit::event::Event;
use tessera_core::audit::event::destination::Destination;
use tessera_core::audit::event::webhook::signing_key;
use tessera_core::record::{SinkSecret, SinkV1};
use tessera_core::secret::{Keyring, Purpose, SecretText};
use tessera_core::time::UnixMillis;
use tessera_core::user::SinkName;

use self::syslog::Syslog;
use self::webhook::Webhook;
use crate::error::error_chain;
use crate::http::{Route, client_builder};
use crate::tls::{Trust, client_config_with_identity, describe_tls_error};

const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);

#[derive(Debug, thiserror::Error)]
pub enum SinkError {
    #[error("invalid settings: {0}")]
    Settings(String),
    #[error("failed to connect: {}", describe(.0))]
    Connect(io::Error),
    #[error("the connection failed: {}", describe(.0))]
    Connection(io::Error),
    #[error(
        "the server closed the connection; check whether it is down behind a load balancer, has a short timeout, or expects TLS, a client certificate or another framing"
    )]
    Closed,
    #[error(
        "the server was slow to close the connection, so delivery is uncertain; unless it is down behind a load balancer, turn off strict confirmation"
    )]
    ClosedLate { connection_age: Duration },
    #[error("timeout while {0}")]
    Timeout(&'static str),
    #[error("{0}")]
    Request(String),
    #[error("the server returned status {0}; redirects are not followed, so update the URL")]
    Redirect(u16),
    #[error("the server returned status {status}{}", .advice.map(|text| format!("; {text}")).unwrap_or_default())]
    Status { status: u16, retry_after: Option<Duration>, advice: Option<&'static str> },
    #[error(
        "the server returned status 413 even for the shortest form of event {0}; raise its size limit to 8 KiB or more"
    )]
    TooLarge(u64),
    #[error("the reply is not from a Splunk HTTP Event Collector; check the URL's port and path")]
    NotSplunk,
}

impl SinkError {
    fn settings(error: &(dyn std::error::Error + 'static)) -> Self {
        Self::Settings(error_chain(error))
    }
}

fn describe(error: &io::Error) -> String {
    describe_tls_error(error).unwrap_or_else(|| error.to_string())
}

enum Transport {
    Syslog(Syslog),
    Webhook(Webhook),
}

/// Sends events to one sink and tracks which of them have arrived.
///
/// After an error, drop the client and continue from [`Self::confirmed`] with a new one.
#[derive(derive_more::Debug)]
#[debug("SinkClient(confirmed up to {confirmed})")]
pub struct SinkClient {
    batch_size: usize,
    transport: Transport,
    confirmed: u64,
}

impl SinkClient {
    /// Prepares a client without connecting. It may read the system's trust store, so call it on a blocking thread.
    pub fn new(name: &SinkName, sink: &SinkV1, keyring: &Keyring) -> Result<Self, SinkError> {
        let open = |kind: SinkSecret| {
            let Some(sealed) = sink.secrets.get(&kind) else { return Ok(None) };
            match keyring.open(Purpose::Sink, &kind.encryption_context(name), sealed) {
                Ok(bytes) => Ok(Some(SecretText::from(&*String::from_utf8_lossy(&bytes)))),
                Err(error) => Err(SinkError::settings(&error)),
            }
        };
        let destination = Destination::parse(&sink.url).map_err(|error| SinkError::settings(&error))?;
        let trust =
            sink.ca_certificate.as_deref().map_or(Trust::System, |pem| Trust::CustomCaOnly(pem.to_owned()));
        let identity = open(SinkSecret::ClientCertificate)?;
        let tls = client_config_with_identity(&trust, identity.as_ref().map(SecretText::expose))
            .map_err(|error| SinkError::settings(&error))?;
        let is_batched = destination.is_webhook && sink.batch_size > 0;
        let batch_size = if is_batched { sink.batch_size as usize } else { 250 };
        let transport = if destination.is_webhook {
            let key = open(SinkSecret::Signing)?.and_then(|secret| signing_key(secret.expose()));
            let route =
                open(SinkSecret::Proxy)?.map_or(Ok(Route::Direct), |url| Route::through(url.expose()));
            let builder = client_builder(tls, route.map_err(|error| SinkError::settings(&error))?);
            Transport::Webhook(Webhook::new(sink, builder, key, open(SinkSecret::Authorization)?.as_ref())?)
        } else {
            Transport::Syslog(Syslog::new(sink, destination, tls))
        };
        Ok(Self { batch_size, transport, confirmed: 0 })
    }

    /// Adapts to the error that ended the previous client.
    pub const fn resume_after(&mut self, error: &SinkError) {
        if let (Transport::Syslog(syslog), SinkError::ClosedLate { connection_age }) =
            (&mut self.transport, error)
        {
            syslog.outlast(*connection_age);
        }
    }

    /// Returns the most events that one call to [`Self::send`] should get.
    #[must_use]
    pub const fn batch_size(&self) -> usize {
        self.batch_size
    }

    pub async fn send(&mut self, events: &[Event<'_>], now: UnixMillis) -> Result<(), SinkError> {
        match &mut self.transport {
            Transport::Syslog(syslog) => syslog.send(events).await,
            Transport::Webhook(webhook) => webhook.send(events, now, &mut self.confirmed).await,
        }
    }

    /// Takes the next step towards confirming what was sent, if one is due. Call it several times per second.
    pub async fn poll(&mut self) -> Result<(), SinkError> {
        if let Transport::Syslog(syslog) = &mut self.transport
            && let Some(sequence) = syslog.poll().await?
        {
            self.confirmed = sequence;
        }
        Ok(())
    }

    /// Returns the sequence number of the last event that is known to have arrived, or 0.
    #[must_use]
    pub const fn confirmed(&self) -> u64 {
        self.confirmed
    }

    /// Returns true if everything that was sent is confirmed.
    #[must_use]
    pub const fn is_idle(&self) -> bool {
        match &self.transport {
            Transport::Syslog(syslog) => syslog.is_idle(),
            Transport::Webhook(_) => true,
        }
    }

    /// Waits until the server has read everything.
    pub async fn close(self) -> Result<(), SinkError> {
        match self.transport {
            Transport::Syslog(syslog) => syslog.close().await,
            Transport::Webhook(_) => Ok(()),
        }
    }
}
