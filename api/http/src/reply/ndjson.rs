//! Streams progress as newline-delimited JSON.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll};

use axum::body::HttpBody;
use bytes::Bytes;
use hyper::body::Frame;
use serde::Serialize;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};

use super::json;

#[derive(Debug)]
pub struct Lines(UnboundedReceiver<Bytes>);

/// The sending half of the line queue. The queue is unbounded, but it never holds more data than the sender already has
/// in memory.
#[derive(Debug)]
pub struct LineSender(UnboundedSender<Bytes>);

impl Lines {
    pub fn channel() -> (LineSender, Self) {
        let (sender, receiver) = unbounded_channel();
        (LineSender(sender), Self(receiver))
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

impl HttpBody for Lines {
    type Data = Bytes;
    type Error = io::Error;

    fn poll_frame(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<io::Result<Frame<Bytes>>>> {
        self.0.poll_recv(cx).map(|line| line.map(|line| Ok(Frame::data(line))))
    }
}
