//! A scripted HTTP/1.1 server on a free port: one handler function, every request recorded.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use tessera_client::{Client, ClientBuilder};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::{TcpListener, TcpSocket};
use tokio::task::JoinHandle;

/// After this time a test that still waits counts as hanging.
pub(crate) const HANG_GUARD: Duration = Duration::from_secs(120);

/// A builder with timeouts that a slow machine does not reach.
pub(crate) fn builder() -> ClientBuilder {
    Client::builder().connect_timeout(HANG_GUARD).timeout(HANG_GUARD)
}

/// A request as received.
#[derive(Debug, Clone, Default)]
pub(crate) struct Received {
    pub(crate) method: String,
    /// Path with query string.
    pub(crate) target: String,
    pub(crate) headers: Vec<(String, String)>,
    pub(crate) body: String,
}

impl Received {
    /// The value of a header, names in lower case.
    pub(crate) fn header(&self, name: &str) -> Option<&str> {
        self.headers.iter().find(|(header, _)| header == name).map(|(_, value)| value.as_str())
    }

    pub(crate) fn path(&self) -> &str {
        self.target.split('?').next().unwrap()
    }
}

/// What the server does with a request.
#[derive(Debug, Clone)]
pub(crate) enum Answer {
    Reply {
        status: u16,
        headers: Vec<(&'static str, String)>,
        body: String,
    },
    /// Close the connection without a reply.
    HangUp,
    /// Never reply.
    Silence,
}

/// A reply with status 200.
pub(crate) fn ok(body: &str) -> Answer {
    status(200, body)
}

pub(crate) fn status(status: u16, body: &str) -> Answer {
    Answer::Reply { status, headers: Vec::new(), body: body.to_owned() }
}

/// A success envelope around a value.
pub(crate) fn value(value: &str) -> Answer {
    ok(&format!(
        r#"{{"jsonrpc": "2.0802", "result": {{"status": true, "value": {value}}}, "version": "LinOTP 4.0.0.dev0", "versionNumber": "4.0.0.dev0", "id": 1}}"#
    ))
}

/// An error envelope.
pub(crate) fn error(code: i64, message: &str) -> String {
    format!(
        r#"{{"jsonrpc": "2.0802", "result": {{"status": false, "error": {{"code": {code}, "message": "{message}"}}}}, "version": "LinOTP 4.0.0.dev0", "versionNumber": "4.0.0.dev0", "id": 1}}"#
    )
}

pub(crate) struct Server {
    pub(crate) url: String,
    received: Arc<Mutex<Vec<Received>>>,
    task: JoinHandle<()>,
}

impl Drop for Server {
    fn drop(&mut self) {
        self.task.abort();
    }
}

impl Server {
    pub(crate) async fn start(handler: impl Fn(&Received) -> Answer + Send + Sync + 'static) -> Self {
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

    pub(crate) fn received(&self) -> Vec<Received> {
        self.received.lock().unwrap().clone()
    }

    /// A URL where nobody listens. Its port stays bound as long as the process runs, so that no other test gets it.
    pub(crate) fn refused_url() -> String {
        let socket = TcpSocket::new_v4().unwrap();
        socket.bind(([127, 0, 0, 1], 0).into()).unwrap();
        let url = format!("http://{}", socket.local_addr().unwrap());
        std::mem::forget(socket);
        url
    }
}

/// Serves one connection until the peer closes it.
pub(crate) async fn serve<S, H>(mut stream: S, handler: Arc<H>, log: Arc<Mutex<Vec<Received>>>)
where
    S: AsyncRead + AsyncWrite + Unpin,
    H: Fn(&Received) -> Answer,
{
    while let Some(request) = read_request(&mut stream).await {
        log.lock().unwrap().push(request.clone());
        match handler(&request) {
            Answer::Reply { status, headers, body } => {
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
            Answer::HangUp => return,
            Answer::Silence => std::future::pending().await,
        }
    }
}

async fn read_request(stream: &mut (impl AsyncRead + Unpin)) -> Option<Received> {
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
    Some(Received { method, target, headers, body: String::from_utf8_lossy(&body).into_owned() })
}
