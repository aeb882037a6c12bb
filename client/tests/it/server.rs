//! A mock HTTP/1.1 server that calls one handler function and records every request.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use tessera_client::{Client, ClientBuilder};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::{TcpListener, TcpSocket};
use tokio::task::JoinHandle;

/// A test that is still waiting after this long is considered hung.
pub(crate) const TEST_TIMEOUT: Duration = Duration::from_secs(120);

/// Returns a builder with timeouts generous enough for a slow machine.
pub(crate) fn builder() -> ClientBuilder {
    Client::builder().connect_timeout(TEST_TIMEOUT).timeout(TEST_TIMEOUT)
}

#[derive(Debug, Clone, Default)]
pub(crate) struct RecordedRequest {
    pub(crate) method: String,
    /// Path with query string.
    pub(crate) target: String,
    pub(crate) headers: Vec<(String, String)>,
    pub(crate) body: String,
}

impl RecordedRequest {
    /// Returns a header's value. `name` must be lower case.
    pub(crate) fn header(&self, name: &str) -> Option<&str> {
        self.headers.iter().find(|(header, _)| header == name).map(|(_, value)| value.as_str())
    }

    pub(crate) fn path(&self) -> &str {
        self.target.split('?').next().unwrap()
    }
}

/// The mock server's response to a request.
#[derive(Debug, Clone)]
pub(crate) enum MockResponse {
    Reply {
        status: u16,
        headers: Vec<(&'static str, String)>,
        body: String,
    },
    /// Close the connection without a reply.
    HangUp,
    NoReply,
}

/// A reply with status 200.
pub(crate) fn ok(body: &str) -> MockResponse {
    status(200, body)
}

pub(crate) fn status(status: u16, body: &str) -> MockResponse {
    MockResponse::Reply { status, headers: Vec::new(), body: body.to_owned() }
}

/// Returns a successful LinOTP reply that contains `value`.
pub(crate) fn value(value: &str) -> MockResponse {
    ok(&format!(
        r#"{{"jsonrpc": "2.0802", "result": {{"status": true, "value": {value}}}, "version": "LinOTP 4.0.0.dev0", "versionNumber": "4.0.0.dev0", "id": 1}}"#
    ))
}

/// Returns the JSON body of a LinOTP error reply.
pub(crate) fn error(code: i64, message: &str) -> String {
    format!(
        r#"{{"jsonrpc": "2.0802", "result": {{"status": false, "error": {{"code": {code}, "message": "{message}"}}}}, "version": "LinOTP 4.0.0.dev0", "versionNumber": "4.0.0.dev0", "id": 1}}"#
    )
}

pub(crate) struct Server {
    pub(crate) url: String,
    received: Arc<Mutex<Vec<RecordedRequest>>>,
    task: JoinHandle<()>,
}

impl Drop for Server {
    fn drop(&mut self) {
        self.task.abort();
    }
}

impl Server {
    pub(crate) async fn start(
        handler: impl Fn(&RecordedRequest) -> MockResponse + Send + Sync + 'static,
    ) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let received = Arc::new(Mutex::new(Vec::new()));
        let log = Arc::clone(&received);
        let handler = Arc::new(handler);
        let task = tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                tokio::spawn(serve(stream, Arc::clone(&handler), Arc::clone(&log)));
            }
        });
        Self { url, received, task }
    }

    pub(crate) fn received(&self) -> Vec<RecordedRequest> {
        self.received.lock().unwrap().clone()
    }

    /// Returns a URL that refuses connections. The port stays bound until the process exits, so no other test
    /// can take it.
    pub(crate) fn closed_port_url() -> String {
        let socket = TcpSocket::new_v4().unwrap();
        socket.bind(([127, 0, 0, 1], 0).into()).unwrap();
        let url = format!("http://{}", socket.local_addr().unwrap());
        std::mem::forget(socket);
        url
    }
}

/// Starts a mock server and returns it along with a client that points to it.
pub(crate) async fn with_client(
    handler: impl Fn(&RecordedRequest) -> MockResponse + Send + Sync + 'static,
) -> (Server, Client) {
    let server = Server::start(handler).await;
    let client = builder().url(&server.url).build().unwrap();
    (server, client)
}

/// Like [`with_client`], with the same response to every request.
pub(crate) async fn mock_server(response: MockResponse) -> (Server, Client) {
    with_client(move |_| response.clone()).await
}

/// Serves one connection until the peer closes it.
pub(crate) async fn serve<S, H>(mut stream: S, handler: Arc<H>, log: Arc<Mutex<Vec<RecordedRequest>>>)
where
    S: AsyncRead + AsyncWrite + Unpin,
    H: Fn(&RecordedRequest) -> MockResponse,
{
    while let Some(request) = read_request(&mut stream).await {
        log.lock().unwrap().push(request.clone());
        match handler(&request) {
            MockResponse::Reply { status, headers, body } => {
                let mut head = format!("HTTP/1.1 {status} X\r\nContent-Length: {}\r\n", body.len());
                for (name, value) in headers {
                    head.push_str(&format!("{name}: {value}\r\n"));
                }
                head.push_str("\r\n");
                head.push_str(&body);
                if stream.write_all(head.as_bytes()).await.is_err() {
                    return;
                }
                stream.flush().await.ok();
            }
            MockResponse::HangUp => return,
            MockResponse::NoReply => std::future::pending().await,
        }
    }
}

async fn read_request(stream: &mut (impl AsyncRead + Unpin)) -> Option<RecordedRequest> {
    let mut bytes = Vec::new();
    let end = loop {
        if let Some(end) = bytes.windows(4).position(|window| window == b"\r\n\r\n") {
            break end + 4;
        }
        bytes.push(stream.read_u8().await.ok()?);
    };
    let head = String::from_utf8(bytes[..end].to_vec()).ok()?;
    let mut lines = head.lines();
    let mut first = lines.next()?.split(' ');
    let (method, target) = (first.next()?.to_owned(), first.next()?.to_owned());
    let headers: Vec<(String, String)> = lines
        .filter_map(|line| line.split_once(':'))
        .map(|(name, value)| (name.to_ascii_lowercase(), value.trim().to_owned()))
        .collect();
    let length =
        headers.iter().find(|(name, _)| name == "content-length").map_or(0, |(_, v)| v.parse().unwrap());
    let mut body = vec![0; length];
    stream.read_exact(&mut body).await.ok()?;
    Some(RecordedRequest { method, target, headers, body: String::from_utf8_lossy(&body).into_owned() })
}
