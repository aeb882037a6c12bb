//! A minimal HTTP/1.1 client for checks that the typed client cannot do: reading error bodies and probing liveness.

use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, bail};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;

use crate::wait::TIMEOUT;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Response {
    pub status: u16,
    pub body: Vec<u8>,
    /// Time from the first byte sent to the last one received.
    pub elapsed: Duration,
}

/// Sends a GET, or a POST if `form` is given, and reads the whole response. Times out after [`TIMEOUT`].
pub async fn request(url: &str, path: &str, form: Option<&str>) -> Result<Response> {
    tokio::time::timeout(TIMEOUT, exchange(url, path, form))
        .await
        .with_context(|| format!("no response from {url}{path} within {} ms", TIMEOUT.as_millis()))?
}

async fn exchange(url: &str, path: &str, form: Option<&str>) -> Result<Response> {
    let host = url.strip_prefix("http://").context("only plain HTTP is supported")?;
    let started = Instant::now();
    let mut stream = TcpStream::connect(host).await.with_context(|| format!("cannot connect to {host}"))?;
    let message = match form {
        None => format!("GET {path} HTTP/1.1\r\nHost: {host}\r\nConnection: close\r\n\r\n"),
        Some(form) => format!(
            "POST {path} HTTP/1.1\r\nHost: {host}\r\nConnection: close\r\nContent-Type: \
             application/x-www-form-urlencoded\r\nContent-Length: {}\r\n\r\n{form}",
            form.len()
        ),
    };
    stream.write_all(message.as_bytes()).await.context("failed to send the request")?;
    let mut bytes = Vec::new();
    stream.read_to_end(&mut bytes).await.context("failed to read the response")?;
    let (status, body) = parse_response(&bytes)?;
    Ok(Response { status, body, elapsed: started.elapsed() })
}

/// Splits a response into status and body. Chunked bodies are not decoded, as tests only check whether a body exists.
fn parse_response(bytes: &[u8]) -> Result<(u16, Vec<u8>)> {
    let end = bytes
        .windows(4)
        .position(|four| four == b"\r\n\r\n")
        .context("the response headers are incomplete")?;
    let head = String::from_utf8_lossy(bytes.get(..end).unwrap_or_default());
    let Some(status) = head.split_whitespace().nth(1).and_then(|code| code.parse().ok()) else {
        bail!("invalid HTTP status line");
    };
    Ok((status, bytes.get(end.saturating_add(4)..).unwrap_or_default().to_vec()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn splits_status_and_body() {
        let empty = b"HTTP/1.1 503 Service Unavailable\r\nContent-Length: 0\r\n\r\n";
        assert_eq!(parse_response(empty).unwrap(), (503, Vec::new()));
        assert_eq!(parse_response(b"HTTP/1.1 200 OK\r\n\r\nready\n").unwrap(), (200, b"ready\n".to_vec()));
        assert!(parse_response(b"HTTP/1.1 200 OK\r\n").is_err());
        assert!(parse_response(b"no\r\n\r\n").is_err());
    }
}
