//! Posts events to a webhook, in requests of a size that it accepts.

use std::time::{Duration, Instant};

use reqwest::header::{AUTHORIZATION, CONTENT_TYPE, HeaderMap, HeaderValue};
use reqwest::{Client, ClientBuilder, Response, Url};
use serde_json::Value;
use tessera_core::audit::event::Event;
use tessera_core::audit::event::webhook::Payload;
use tessera_core::record::{SinkFormat, SinkV1};
use tessera_core::secret::SecretText;
use tessera_core::time::UnixMillis;
use zeroize::Zeroizing;

use super::{CONNECT_TIMEOUT, SinkError};
use crate::http::{describe_error, read_body, retry_after};

/// Standard Webhooks recommends 15 to 30 seconds.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(15);
const REPLY_BYTES_MAX: usize = 64 * 1024;
const CONTENT_TOO_LARGE: u16 = 413;
/// A reduced batch size doubles after this many full requests, so that a few large events do not slow a sink for good.
const REQUESTS_BEFORE_GROWTH: u32 = 20;

pub(super) struct Webhook {
    client: Client,
    url: Url,
    key: Option<Zeroizing<Vec<u8>>>,
    is_splunk: bool,
    /// The payload's shape follows the configured batch size, not the reduced one.
    is_batched: bool,
    /// The most events per request, as learned from status 413.
    events_max: usize,
    full_requests: u32,
}

impl Webhook {
    pub(super) fn new(
        sink: &SinkV1,
        builder: ClientBuilder,
        key: Option<Zeroizing<Vec<u8>>>,
        authorization: Option<&SecretText>,
    ) -> Result<Self, SinkError> {
        let is_splunk = sink.format == SinkFormat::Splunk;
        if key.is_none() && !is_splunk {
            return Err(SinkError::Settings("the signing secret is missing".to_owned()));
        }
        let mut headers = HeaderMap::new();
        headers.insert(CONTENT_TYPE, HeaderValue::from_static("application/json"));
        if let Some(text) = authorization {
            let mut value =
                HeaderValue::from_str(text.expose()).map_err(|error| SinkError::settings(&error))?;
            value.set_sensitive(true);
            headers.insert(AUTHORIZATION, value);
        }
        let client = builder
            .connect_timeout(CONNECT_TIMEOUT)
            .timeout(REQUEST_TIMEOUT)
            .default_headers(headers)
            .build()
            .map_err(|error| SinkError::settings(&error))?;
        let url = Url::parse(&sink.url).map_err(|error| SinkError::settings(&error))?;
        Ok(Self {
            client,
            url,
            key,
            is_splunk,
            is_batched: sink.batch_size != 1,
            events_max: usize::MAX,
            full_requests: 0,
        })
    }

    /// Moves `confirmed` over the events that the server accepts, even if a later request fails.
    pub(super) async fn send(
        &mut self,
        mut events: &[Event<'_>],
        now: UnixMillis,
        confirmed: &mut u64,
    ) -> Result<(), SinkError> {
        let started = Instant::now();
        loop {
            let (batch, rest) = events.split_at(self.events_max.min(events.len()));
            let Some(last) = batch.last() else { return Ok(()) };
            // Receivers reject old signatures, and many small requests can take minutes.
            let timestamp = now.seconds() + started.elapsed().as_secs();
            match self.post(batch, timestamp).await {
                Err(SinkError::Status { status: CONTENT_TOO_LARGE, .. }) if batch.len() > 1 => {
                    (self.events_max, self.full_requests) = (batch.len() / 2, 0);
                    continue;
                }
                Err(SinkError::Status { status: CONTENT_TOO_LARGE, .. }) => {
                    self.post_shortened(last, timestamp).await?;
                }
                result => result?,
            }
            (*confirmed, events) = (last.sequence, rest);
            self.full_requests += u32::from(batch.len() == self.events_max);
            if self.full_requests == REQUESTS_BEFORE_GROWTH {
                (self.events_max, self.full_requests) = (self.events_max.saturating_mul(2), 0);
            }
        }
    }

    /// Anyone can cause a large event by typing a long user name, which must neither hide it nor block the sink.
    async fn post_shortened(&self, event: &Event<'_>, timestamp: u64) -> Result<(), SinkError> {
        for shorter in event.shorter_versions() {
            match self.post(&[shorter], timestamp).await {
                Err(SinkError::Status { status: CONTENT_TOO_LARGE, .. }) => {}
                result => return result,
            }
        }
        Err(SinkError::TooLarge(event.sequence))
    }

    async fn post(&self, events: &[Event<'_>], timestamp: u64) -> Result<(), SinkError> {
        let payload = match events {
            _ if self.is_splunk => Payload::splunk(events),
            [event] if !self.is_batched => Some(Payload::single(event)),
            _ => Payload::batch(events),
        };
        let Some(payload) = payload else { return Ok(()) };
        let mut request = self.client.post(self.url.clone());
        if let Some(key) = &self.key {
            request = request
                .header("webhook-timestamp", timestamp)
                .header("webhook-signature", payload.signature(key, timestamp))
                .header("webhook-id", payload.id);
        }
        let response = request.body(payload.body).send().await;
        self.check(response.map_err(|error| SinkError::Request(describe_error(error)))?).await
    }

    /// The body is never reported, so that a sink cannot be used to read from internal servers.
    async fn check(&self, response: Response) -> Result<(), SinkError> {
        let (status, retry_after) = (response.status().as_u16(), retry_after(response.headers()));
        // The connection can be reused only after the body has been read.
        let mut body = Vec::new();
        let _ = read_body(response, &mut body, REPLY_BYTES_MAX).await;
        let code = if self.is_splunk { splunk_code(&body) } else { None };
        match status {
            200..300 if self.is_splunk && code.is_none() => Err(SinkError::NotSplunk),
            200..300 => Ok(()),
            300..400 => Err(SinkError::Redirect(status)),
            _ => Err(SinkError::Status { status, retry_after, advice: code.and_then(splunk_advice) }),
        }
    }
}

/// Returns the Splunk collector's own status code, or `None` if the reply is from something else.
pub(super) fn splunk_code(body: &[u8]) -> Option<u64> {
    serde_json::from_slice::<Value>(body).ok()?.get("code")?.as_u64()
}

/// Explains the codes that an operator can act on.
const fn splunk_advice(code: u64) -> Option<&'static str> {
    Some(match code {
        1 => "the Splunk token is disabled",
        2 | 3 => "set the Authorization header to 'Splunk', a space and the token",
        4 => "Splunk does not know the token",
        7 => "check the default index of the Splunk token",
        9 => "Splunk is busy",
        10 | 11 => "turn off indexer acknowledgment for the Splunk token",
        404 => "use the path /services/collector/event",
        _ => return None,
    })
}
