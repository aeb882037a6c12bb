//! Sends requests to the cluster: node selection, failover and session cookies.
//!
//! [`Transport::send`] implements the retry rules described in the crate documentation.

use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use reqwest::header::{CONTENT_TYPE, COOKIE, HeaderMap, HeaderValue};
use reqwest::{Method, Response};
use tessera_proto::RequestClass;

use crate::error::ClientError;
use crate::reply::{RawReply, Reporting, check_status};
use crate::session::Session;

/// Maximum size of a reply body.
pub(crate) const REPLY_BYTES_MAX: usize = 256 * 1024 * 1024;
/// How long an unreachable node stays at the end of the failover order.
const UNREACHABLE_BACKOFF: Duration = Duration::from_secs(3);
/// A node that has not responded after this long may be frozen, so a retryable request is also sent to the
/// next node.
const HEDGE_DELAY: Duration = Duration::from_secs(2);
/// How much longer than the server the client waits, so that it gets the reply that says what happened.
const REPLY_MARGIN: Duration = Duration::from_secs(5);
/// Pause between rounds of connection attempts.
const CONNECT_RETRY_DELAY: Duration = Duration::from_millis(500);
/// Overall timeout for a streamed reply.
const STREAM_TIMEOUT: Duration = Duration::from_secs(24 * 3600);
/// Timeout for the response headers, and for each chunk, of a streamed reply.
const CHUNK_TIMEOUT: Duration = Duration::from_secs(60);
const FORM_CONTENT_TYPE: &str = "application/x-www-form-urlencoded";

/// How the client chooses a base URL for each request.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum UrlChoice {
    /// Each request goes to the next base URL.
    #[default]
    RoundRobin,
    /// Requests stay with one base URL until it becomes unreachable. Use this for servers that do not share
    /// sessions, such as several LinOTP servers.
    Pinned,
}

/// Request parameters as name-value pairs.
pub(crate) type Parameters<'a> = [(&'a str, &'a str)];

/// Leaves out the parameters that have no value.
pub(crate) fn present<'a>(all: &[(&'a str, Option<&'a str>)]) -> Vec<(&'a str, &'a str)> {
    all.iter().filter_map(|&(name, value)| Some((name, value?))).collect()
}

/// Whether a request may be retried when it might already have been processed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Retry {
    /// The request is safe to retry, because it is read-only or carries an idempotency key.
    Safe,
    /// The request changes state, so it is retried only if it was never sent.
    OnlyIfUnsent,
}

/// Whether a request carries the session.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Access {
    /// Cookies are neither sent nor stored.
    Public,
    /// The session is sent if there is one, and renewed cookies are stored.
    Session,
}

/// The data that a request carries.
pub(crate) enum Payload<'a> {
    /// Sent in the query string for GET requests, and as a form body otherwise.
    Parameters(&'a Parameters<'a>),
    /// A pre-encoded body.
    Body { content_type: &'a str, bytes: &'a [u8] },
}

/// A request that can be sent to any node.
pub(crate) struct Request<'a> {
    pub(crate) method: Method,
    pub(crate) path: &'a str,
    pub(crate) payload: Payload<'a>,
    pub(crate) access: Access,
    pub(crate) retry: Retry,
    pub(crate) idempotency_key: Option<&'a str>,
    /// A class with a timeout of its own overrides the client's.
    pub(crate) class: RequestClass,
}

impl<'a> Request<'a> {
    /// Builds an authenticated read-only request.
    pub(crate) fn get(path: &'a str, parameters: &'a Parameters<'a>) -> Self {
        Self { method: Method::GET, retry: Retry::Safe, ..Self::post(path, Payload::Parameters(parameters)) }
    }

    /// Builds an authenticated request that changes state.
    pub(crate) fn post(path: &'a str, payload: Payload<'a>) -> Self {
        let (access, retry) = (Access::Session, Retry::OnlyIfUnsent);
        Self {
            method: Method::POST,
            path,
            payload,
            access,
            retry,
            idempotency_key: None,
            class: RequestClass::Form,
        }
    }
}

struct Node {
    url: String,
    /// Until this time (milliseconds since `Transport::started`), the node is last in the failover order.
    backoff_until: AtomicU64,
}

/// The connections to all nodes, and the session they share.
pub(crate) struct Transport {
    http: reqwest::Client,
    nodes: Vec<Node>,
    choice: UrlChoice,
    connect_retry: Duration,
    next: AtomicUsize,
    started: Instant,
    session: Mutex<Option<Session>>,
    pub(crate) reporting: Reporting,
}

impl Transport {
    pub(crate) fn new(
        http: reqwest::Client,
        urls: Vec<String>,
        choice: UrlChoice,
        connect_retry: Duration,
        session: Option<Session>,
        reporting: Reporting,
    ) -> Self {
        let pinned_index =
            session.as_ref().and_then(|session| urls.iter().position(|url| *url == session.url));
        Self {
            http,
            nodes: urls.into_iter().map(|url| Node { url, backoff_until: AtomicU64::new(0) }).collect(),
            choice,
            connect_retry,
            next: AtomicUsize::new(pinned_index.unwrap_or(0)),
            started: Instant::now(),
            session: Mutex::new(session),
            reporting,
        }
    }

    pub(crate) fn urls(&self) -> impl Iterator<Item = &str> {
        self.nodes.iter().map(|node| node.url.as_str())
    }

    /// Locks the session. Never hold the guard across an await.
    pub(crate) fn session(&self) -> MutexGuard<'_, Option<Session>> {
        self.session.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Sends a request, failing over to other nodes as far as the retry rules allow.
    ///
    /// # Errors
    /// Returns the last node's error, except that a connect error never hides an earlier error that left the request's
    /// outcome unknown.
    pub(crate) async fn send(&self, request: &Request<'_>) -> Result<RawReply, ClientError> {
        self.retry_connecting(|| self.send_with_failover(request)).await
    }

    /// Repeats `send` while it fails to connect, until the retry period is over.
    async fn retry_connecting<T, F>(&self, send: impl Fn() -> F) -> Result<T, ClientError>
    where
        F: Future<Output = Result<T, ClientError>>,
    {
        let started = Instant::now();
        loop {
            match send().await {
                Err(ClientError::Connect { .. }) if started.elapsed() < self.connect_retry => {}
                result => return result,
            }
            tokio::time::sleep(CONNECT_RETRY_DELAY).await;
        }
    }

    async fn send_with_failover(&self, request: &Request<'_>) -> Result<RawReply, ClientError> {
        let retryable = request.retry == Retry::Safe || request.idempotency_key.is_some();
        // A listing is slow on every node.
        let hedge_delay =
            if retryable && request.class == RequestClass::Form { HEDGE_DELAY } else { STREAM_TIMEOUT };
        // Set once a reply starts to arrive, so that a long reply does not trigger a hedged request.
        let reply_started = AtomicBool::new(false);
        let (mut order, mut in_flight) = (self.failover_order().into_iter(), FuturesUnordered::new());
        let mut failure = ClientError::NoUrls;
        let mut try_next = true;
        loop {
            if try_next && let Some((index, node)) = order.next() {
                let attempt = self.attempt_with_progress(&node.url, request, &reply_started);
                in_flight.push(async move { (index, node, attempt.await) });
            }
            try_next = true;
            // The node may be frozen, so also try the next one. Keep the first request open in case it completes.
            let completed = match order.len() {
                0 => in_flight.next().await,
                _ if reply_started.load(Ordering::Relaxed) => in_flight.next().await,
                _ => match tokio::time::timeout(hedge_delay, in_flight.next()).await {
                    Ok(completed) => completed,
                    Err(_) => {
                        try_next = !reply_started.load(Ordering::Relaxed);
                        continue;
                    }
                },
            };
            let Some((index, node, result)) = completed else { return Err(failure) };
            // The reply has finished or failed.
            reply_started.store(false, Ordering::Relaxed);
            match result {
                Ok(reply) if reply.status == 503 && retryable => {
                    // Only a read reports the node's cause. The caller of a change must learn that its outcome is unknown.
                    let cause = check_status(&reply).err().filter(|_| request.idempotency_key.is_none());
                    failure = cause.unwrap_or(ClientError::Status { code: 503 });
                }
                Ok(reply) => {
                    self.pin_to(index);
                    return Ok(reply);
                }
                Err(error @ ClientError::Connect { .. }) => {
                    self.mark_unreachable(node);
                    if !failure.outcome_is_unknown() && !matches!(failure, ClientError::Api { .. }) {
                        failure = error;
                    }
                }
                Err(error @ ClientError::Broken { .. }) if retryable => failure = error,
                Err(error) if in_flight.is_empty() => return Err(error),
                Err(error) => failure = error,
            }
        }
    }

    /// Sends a request to one node, without failover.
    pub(crate) async fn send_to(&self, url: &str, request: &Request<'_>) -> Result<RawReply, ClientError> {
        self.retry_connecting(|| self.attempt(url, request)).await
    }

    /// Sends a request to one node, once.
    pub(crate) async fn attempt(&self, url: &str, request: &Request<'_>) -> Result<RawReply, ClientError> {
        self.attempt_with_progress(url, request, &AtomicBool::new(false)).await
    }

    async fn attempt_with_progress(
        &self,
        url: &str,
        request: &Request<'_>,
        reply_started: &AtomicBool,
    ) -> Result<RawReply, ClientError> {
        let session = match request.access {
            Access::Session => self.session().clone(),
            Access::Public => None,
        };
        let response = self
            .prepare(url, request, session.as_ref())
            .send()
            .await
            .map_err(|error| transport_error(url, error))?;
        reply_started.store(true, Ordering::Relaxed);
        let (status, headers) = (response.status().as_u16(), response.headers().clone());
        if let Some(sent) = session {
            self.store_cookies(&sent, &headers);
        }
        let body = read_body(url, request.path, response).await?;
        Ok(RawReply { url: url.to_owned(), status, headers, body, reporting: self.reporting })
    }

    /// Starts a request with a streamed reply. The timeout applies to the headers and to each chunk, not to
    /// the whole reply. Fails over only if the connection cannot be established.
    ///
    /// A reply with another status or content type is short, and is returned whole as the inner error.
    pub(crate) async fn start_stream(
        &self,
        request: &Request<'_>,
        content_type: &str,
    ) -> Result<Result<Download, RawReply>, ClientError> {
        let Download { url, response } = self.retry_connecting(|| self.stream_with_failover(request)).await?;
        let (status, headers) = (response.status().as_u16(), response.headers().clone());
        let actual_type = headers.get(CONTENT_TYPE).and_then(|value| value.to_str().ok());
        if status == 200 && actual_type.is_some_and(|actual| actual.starts_with(content_type)) {
            return Ok(Ok(Download { url, response }));
        }
        let body = read_body(&url, request.path, response).await?;
        Ok(Err(RawReply { url, status, headers, body, reporting: self.reporting }))
    }

    /// Returns a streamed reply as an ordinary one, with the part of its body that the caller has kept.
    pub(crate) fn finish_stream(&self, Download { url, response }: Download, body: Vec<u8>) -> RawReply {
        let (status, headers) = (response.status().as_u16(), response.headers().clone());
        RawReply { url, status, headers, body, reporting: self.reporting }
    }

    async fn stream_with_failover(&self, request: &Request<'_>) -> Result<Download, ClientError> {
        let mut failure = ClientError::NoUrls;
        for (_, node) in self.failover_order() {
            let (url, session) = (node.url.clone(), self.session().clone());
            // Override the client's request timeout; the effective limit is the per-chunk timeout.
            let prepared = self.prepare(&url, request, session.as_ref()).timeout(STREAM_TIMEOUT);
            match tokio::time::timeout(CHUNK_TIMEOUT, prepared.send()).await {
                Ok(Ok(response)) => return Ok(Download { url, response }),
                Ok(Err(error)) if error.is_connect() => {
                    self.mark_unreachable(node);
                    failure = transport_error(&url, error);
                }
                Ok(Err(error)) => return Err(transport_error(&url, error)),
                Err(_) => return Err(ClientError::Timeout { url }),
            }
        }
        Err(failure)
    }

    fn prepare(
        &self,
        url: &str,
        request: &Request<'_>,
        session: Option<&Session>,
    ) -> reqwest::RequestBuilder {
        let mut target = format!("{url}{}", request.path);
        let mut body = None;
        match request.payload {
            Payload::Parameters(parameters) => {
                let encoded =
                    form_urlencoded::Serializer::new(String::new()).extend_pairs(parameters).finish();
                if request.method != Method::GET {
                    body = Some((FORM_CONTENT_TYPE, encoded.into_bytes()));
                } else if !encoded.is_empty() {
                    target.push('?');
                    target.push_str(&encoded);
                }
            }
            Payload::Body { content_type, bytes } => body = Some((content_type, bytes.to_vec())),
        }
        let mut builder = self.http.request(request.method.clone(), target);
        if let Some((content_type, bytes)) = body {
            builder = builder.header(CONTENT_TYPE, content_type).body(bytes);
        }
        if let Some(limit) = request.class.timeout() {
            builder = builder.timeout(limit + REPLY_MARGIN);
        }
        if let Some(key) = request.idempotency_key {
            builder = builder.header("Idempotency-Key", key);
        }
        if let Some(session) = session {
            builder = builder.header(COOKIE, sensitive_header(session.cookie_header().expose()));
            if request.method != Method::GET {
                builder = builder.header("X-CSRF-TOKEN", sensitive_header(session.csrf_header()));
            }
        }
        builder
    }

    /// Stores renewed cookies, unless the session was replaced during the request.
    fn store_cookies(&self, sent: &Session, headers: &HeaderMap) {
        let mut session = self.session();
        if let Some(session) = session.as_mut().filter(|session| session.is_same(sent)) {
            session.refresh(headers);
        }
    }

    /// Returns the nodes with their indices, in failover order.
    fn failover_order(&self) -> Vec<(usize, &Node)> {
        let first = match self.choice {
            UrlChoice::RoundRobin => self.next.fetch_add(1, Ordering::Relaxed),
            UrlChoice::Pinned => self.next.load(Ordering::Relaxed),
        };
        let now = self.elapsed_ms();
        let mut order: Vec<_> = self.nodes.iter().enumerate().collect();
        order.rotate_left(first % self.nodes.len().max(1));
        order.sort_by_cached_key(|(_, node)| node.backoff_until.load(Ordering::Relaxed) > now);
        order
    }

    fn pin_to(&self, index: usize) {
        if self.choice == UrlChoice::Pinned {
            self.next.store(index, Ordering::Relaxed);
        }
    }

    fn mark_unreachable(&self, node: &Node) {
        let until =
            self.elapsed_ms().saturating_add(u64::try_from(UNREACHABLE_BACKOFF.as_millis()).unwrap_or(0));
        node.backoff_until.store(until, Ordering::Relaxed);
    }

    fn elapsed_ms(&self) -> u64 {
        u64::try_from(self.started.elapsed().as_millis()).unwrap_or(u64::MAX)
    }
}

/// Builds a header value that `Debug` redacts. Invalid input yields an empty value.
fn sensitive_header(text: &str) -> HeaderValue {
    let mut value = HeaderValue::from_str(text).unwrap_or(HeaderValue::from_static(""));
    value.set_sensitive(true);
    value
}

/// A reply that is read chunk by chunk.
#[derive(Debug)]
pub struct Download {
    url: String,
    response: Response,
}

impl Download {
    /// Returns the base URL of the node serving the download.
    pub fn url(&self) -> &str {
        &self.url
    }

    /// Returns the next chunk, or `None` at the end. The caller must check the content for truncation.
    ///
    /// # Errors
    /// Fails if the connection is lost or no data arrives for a minute.
    pub async fn next(&mut self) -> Result<Option<Vec<u8>>, ClientError> {
        match tokio::time::timeout(CHUNK_TIMEOUT, self.response.chunk()).await {
            Ok(Ok(chunk)) => Ok(chunk.map(|bytes| bytes.to_vec())),
            Ok(Err(error)) => Err(transport_error(&self.url, error)),
            Err(_) => Err(ClientError::Timeout { url: self.url.clone() }),
        }
    }

    /// Calls `callback` for every line as it arrives.
    pub(crate) async fn read_lines(
        mut self,
        path: &str,
        callback: &mut (dyn FnMut(&[u8]) + Send),
    ) -> Result<(), ClientError> {
        let mut buffer: Vec<u8> = Vec::new();
        while let Some(chunk) = self.next().await? {
            buffer.extend_from_slice(&chunk);
            let complete =
                buffer.iter().rposition(|byte| *byte == b'\n').map_or(0, |end| end.saturating_add(1));
            let partial_line = buffer.split_off(complete);
            buffer.split(|byte| *byte == b'\n').filter(|line| !line.is_empty()).for_each(&mut *callback);
            buffer = partial_line;
            if buffer.len() > REPLY_BYTES_MAX {
                return Err(ClientError::bad_reply(path, "exceeds the 256 MiB limit"));
            }
        }
        Ok(())
    }
}

async fn read_body(url: &str, path: &str, mut response: Response) -> Result<Vec<u8>, ClientError> {
    let mut body = Vec::new();
    while let Some(chunk) = response.chunk().await.map_err(|error| transport_error(url, error))? {
        if body.len().saturating_add(chunk.len()) > REPLY_BYTES_MAX {
            return Err(ClientError::bad_reply(path, "exceeds the 256 MiB limit"));
        }
        body.extend_from_slice(&chunk);
    }
    Ok(body)
}

/// Classifies a reqwest error. The order matters: a connect timeout matches both predicates, and must be
/// reported as `Connect` because nothing was sent.
fn transport_error(url: &str, error: reqwest::Error) -> ClientError {
    let url = url.to_owned();
    let source = error.without_url();
    if source.is_connect() {
        ClientError::Connect { url, source }
    } else if source.is_timeout() {
        ClientError::Timeout { url }
    } else {
        ClientError::Broken { url, source }
    }
}
