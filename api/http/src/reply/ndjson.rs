//! Streams progress as newline-delimited JSON.

use std::io;

use axum::body::Body;
use bytes::Bytes;
use futures::stream::{StreamExt as _, poll_fn};
use http::HeaderValue;
use serde::Serialize;
use tokio::sync::mpsc::{UnboundedSender, unbounded_channel};

use super::{Reply, json};

/// The sending half of the line queue. The queue is unbounded, but it never holds more data than the sender already has
/// in memory.
#[derive(Debug)]
pub struct LineSender(UnboundedSender<Bytes>);

impl Reply {
    /// Creates a reply that ends when its sender is dropped.
    pub fn lines() -> (LineSender, Self) {
        let (sender, mut lines) = unbounded_channel();
        let body = Body::from_stream(poll_fn(move |cx| lines.poll_recv(cx)).map(io::Result::Ok));
        (LineSender(sender), Self::streamed(HeaderValue::from_static("application/x-ndjson"), body))
    }
}

impl LineSender {
    /// Sends a line. Ignores a disconnected client so that the work continues.
    pub fn send<T: Serialize>(&self, value: &T) {
        let mut line = json::to_single_line_json(value);
        line.push(b'\n');
        let _ = self.0.send(line.into());
    }
}
