//! A scriptable web API on the test's runtime.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use reqwest::Url;
use serde_json::Value;
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::{Instant, sleep};

#[derive(Clone, Debug)]
pub(crate) struct Request {
    pub(crate) url: Url,
    pub(crate) authorization: String,
    pub(crate) body: String,
}

impl Request {
    /// Returns `None` if the client hangs up.
    async fn read(stream: &mut BufReader<TcpStream>, origin: &str) -> Option<Self> {
        let mut head = String::new();
        while stream.read_line(&mut head).await.ok()? > 2 {}
        let header = |name: &str| head.lines().find_map(|line| line.strip_prefix(name));
        let mut body = vec![0; header("content-length: ").map_or(0, |length| length.parse().unwrap())];
        stream.read_exact(&mut body).await.ok()?;
        Some(Self {
            url: format!("{origin}{}", head.split(' ').nth(1)?).parse().unwrap(),
            authorization: header("authorization: ").unwrap_or_default().to_owned(),
            body: String::from_utf8(body).unwrap(),
        })
    }

    /// Returns a parameter of the form or the query, or an empty string.
    pub(crate) fn param(&self, name: &str) -> String {
        let mut url = self.url.clone();
        if !self.body.is_empty() {
            url.set_query(Some(&self.body));
        }
        url.query_pairs()
            .find(|(key, _)| key == name)
            .map(|(_, value)| value.into_owned())
            .unwrap_or_default()
    }
}

/// The status, optionally followed by header lines, and the body.
pub(crate) type Response = (&'static str, Value);
pub(crate) const OK: &str = "200 OK";

pub(crate) struct JsonServer {
    pub(crate) url: String,
    requests: Arc<Mutex<Vec<Request>>>,
}

impl JsonServer {
    pub(crate) async fn start(respond: impl FnMut(&Request) -> Response + Send + 'static) -> Self {
        Self::with_latency(Duration::ZERO, respond).await
    }

    pub(crate) async fn with_latency(
        latency: Duration,
        respond: impl FnMut(&Request) -> Response + Send + 'static,
    ) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let server =
            Self { url: format!("http://{}", listener.local_addr().unwrap()), requests: Arc::default() };
        let (origin, requests) = (server.url.clone(), Arc::clone(&server.requests));
        let respond = Arc::new(Mutex::new(respond));
        tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                let (origin, requests, respond) =
                    (origin.clone(), Arc::clone(&requests), Arc::clone(&respond));
                tokio::spawn(async move {
                    let mut stream = BufReader::new(stream);
                    let Some(request) = Request::read(&mut stream, &origin).await else { return };
                    let (status, body) = (*respond.lock().unwrap())(&request);
                    requests.lock().unwrap().push(request);
                    delay(latency).await;
                    // A string is sent as it is. The client may hang up on an oversized one.
                    let body = body.as_str().map_or_else(|| body.to_string(), str::to_owned);
                    let head =
                        format!("HTTP/1.1 {status}\r\ncontent-length: {}\r\nconnection: close", body.len());
                    let _ = stream.write_all(format!("{head}\r\n\r\n{body}").as_bytes()).await;
                });
            }
        });
        server
    }

    /// Returns the requests whose path ends with `suffix`.
    pub(crate) fn requests(&self, suffix: &str) -> Vec<Request> {
        self.requests
            .lock()
            .unwrap()
            .iter()
            .filter(|request| request.url.path().ends_with(suffix))
            .cloned()
            .collect()
    }
}

/// Delays a reply. On a stopped clock, even a sleep of zero may never end.
pub(crate) async fn delay(latency: Duration) {
    if !latency.is_zero() {
        sleep(latency).await;
    }
}

/// A token bucket, which starts full.
pub(crate) struct Quota {
    units: u32,
    period: Duration,
    full_at: Instant,
}

impl Quota {
    pub(crate) fn new(units: u32, period: Duration) -> Self {
        Self { units, period, full_at: Instant::now() }
    }

    /// For tests that send more requests than a real quota admits while the clock stands still.
    pub(crate) fn unlimited() -> Self {
        Self::new(1, Duration::ZERO)
    }

    pub(crate) fn admits(&mut self, cost: u32) -> bool {
        let now = Instant::now();
        let full_at = self.full_at.max(now) + self.period * cost / self.units;
        let is_admitted = full_at <= now + self.period;
        if is_admitted {
            self.full_at = full_at;
        }
        is_admitted
    }
}
