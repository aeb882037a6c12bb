//! Replies that are generated while they are sent: chunks from a blocking writer, the batches that feed such a writer,
//! and progress as newline-delimited JSON.

use std::io::{self, BufWriter};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use axum::body::Body;
use bytes::Bytes;
use futures::stream::{StreamExt as _, poll_fn};
use serde::Serialize;
use tessera_node::telemetry::request_span;
use tokio::sync::mpsc::{Receiver, Sender, UnboundedSender, channel, unbounded_channel};
use tokio::task::spawn_blocking;
use tokio::time::{Instant, timeout};
use tracing::Instrument as _;

use super::json;

const QUEUED_CHUNKS_MAX: usize = 2;
/// The reply is aborted if the client reads nothing for this long.
const SEND_TIMEOUT: Duration = Duration::from_secs(60);
/// The time limit for sending a whole reply. A slow reply holds a permit that other list requests are waiting for.
const REPLY_TIMEOUT: Duration = Duration::from_secs(3600);
const CHUNK_BYTES: usize = 64 * 1024;

#[derive(Debug)]
pub struct ChunkSender {
    chunks: Sender<Bytes>,
    is_complete: Arc<AtomicBool>,
}

/// The body holds the chunks that arrive, until an error or until their sender is dropped.
pub(super) fn body_from_receiver(mut chunks: Receiver<io::Result<Vec<u8>>>) -> Body {
    Body::from_stream(poll_fn(move |cx| chunks.poll_recv(cx)))
}

/// The body ends with an error unless the sender calls `finish`, so a truncated reply never looks complete.
pub(super) fn body_channel() -> (ChunkSender, Body) {
    let (chunks, mut receiver) = channel(QUEUED_CHUNKS_MAX);
    let is_complete = Arc::new(AtomicBool::new(false));
    let sender = ChunkSender { chunks, is_complete: Arc::clone(&is_complete) };
    let stream = poll_fn(move |cx| {
        receiver.poll_recv(cx).map(|chunk| match chunk {
            None if is_complete.load(Ordering::Acquire) => None,
            chunk => Some(chunk.ok_or_else(|| io::Error::from(io::ErrorKind::Interrupted))),
        })
    });
    (sender, Body::from_stream(stream))
}

/// Runs `write` on a blocking thread, with backpressure. Writes fail once the client disconnects.
pub(super) fn body_from_writer<W>(write: W) -> Body
where
    W: FnOnce(&mut dyn io::Write) -> io::Result<()> + Send + 'static,
{
    let (sender, body) = body_channel();
    // The writer thread blocks only on this channel, so it exits as soon as the receiving task ends.
    let (chunk_sender, mut chunk_rx) = channel::<Bytes>(1);
    let writer_task = spawn_blocking(move || {
        let mut writer = BufWriter::with_capacity(CHUNK_BYTES, ChunkWriter(chunk_sender));
        write(&mut writer)?;
        io::Write::flush(&mut writer)
    });
    let forward = async move {
        let deadline = Instant::now() + REPLY_TIMEOUT;
        while let Some(chunk) = chunk_rx.recv().await {
            if Instant::now() > deadline || !sender.send(chunk).await {
                return;
            }
        }
        match writer_task.await {
            Ok(Ok(())) => sender.finish(),
            Ok(Err(error)) => tracing::warn!(%error, "failed to write a list; the reply is truncated"),
            Err(error) => tracing::error!(%error, "list writer task failed; the reply is truncated"),
        }
    };
    tokio::spawn(forward.instrument(request_span()));
    body
}

impl ChunkSender {
    /// Sends a chunk, waiting for queue space. Returns false if the client has disconnected or timed out.
    pub async fn send(&self, data: impl Into<Bytes> + Send) -> bool {
        matches!(timeout(SEND_TIMEOUT, self.chunks.send(data.into())).await, Ok(Ok(())))
    }

    /// Marks the reply as complete.
    pub fn finish(self) {
        self.is_complete.store(true, Ordering::Release);
    }
}

/// Sends each write as a chunk.
struct ChunkWriter(Sender<Bytes>);

impl io::Write for ChunkWriter {
    fn write(&mut self, text: &[u8]) -> io::Result<usize> {
        self.0.blocking_send(Bytes::copy_from_slice(text)).map_err(|_| io::ErrorKind::BrokenPipe)?;
        Ok(text.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// The sending half. Waits until the writer has taken the previous batch.
pub struct BatchSender<T>(Sender<Option<Vec<T>>>);

/// Returns a sender and a blocking iterator over its items, which ends with an error unless the sender calls `finish`.
pub fn batches<T>() -> (BatchSender<T>, impl Iterator<Item = io::Result<T>>) {
    let (sender, receiver) = channel::<Option<Vec<T>>>(1);
    let mut receiver = Some(receiver);
    let batches = std::iter::from_fn(move || -> Option<Vec<io::Result<T>>> {
        let Some(batch) = receiver.as_mut()?.blocking_recv() else {
            receiver = None;
            return Some(vec![Err(io::Error::other("failed to produce the remaining items"))]);
        };
        Some(batch?.into_iter().map(Ok).collect())
    });
    (BatchSender(sender), batches.fuse().flatten())
}

impl<T: Send> BatchSender<T> {
    /// Returns false if the receiver was dropped.
    pub async fn send(&self, items: Vec<T>) -> bool {
        self.0.send(Some(items)).await.is_ok()
    }

    /// Signals the end of the items.
    pub async fn finish(self) {
        let _ = self.0.send(None).await;
    }
}

/// The sending half of the line queue. The queue is unbounded, but it never holds more data than the sender already has
/// in memory.
#[derive(Debug)]
pub struct LineSender(UnboundedSender<Bytes>);

/// The body ends when its sender is dropped.
pub(super) fn line_channel() -> (LineSender, Body) {
    let (sender, mut lines) = unbounded_channel();
    (LineSender(sender), Body::from_stream(poll_fn(move |cx| lines.poll_recv(cx)).map(io::Result::Ok)))
}

impl LineSender {
    /// Sends a line. Ignores a disconnected client so that the work continues.
    pub fn send<T: Serialize>(&self, value: &T) {
        let mut line = json::to_single_line_json(value);
        line.push(b'\n');
        let _ = self.0.send(line.into());
    }
}

#[cfg(test)]
mod tests {
    use http_body_util::BodyExt as _;

    use super::*;

    #[tokio::test]
    async fn output_is_split_into_chunks() {
        let text: Vec<u8> = (0..=250).cycle().take(3 * CHUNK_BYTES + 7).collect();
        let written = text.clone();
        let mut body =
            body_from_writer(move |out| written.chunks(1000).try_for_each(|part| out.write_all(part)));
        let (mut received, mut pieces) = (Vec::new(), 0);
        while let Some(frame) = body.frame().await {
            let chunk = frame.unwrap().into_data().unwrap();
            assert!(chunk.len() <= CHUNK_BYTES);
            received.extend(chunk);
            pieces += 1;
        }
        assert!(pieces >= 4 && received == text);
    }

    #[tokio::test]
    async fn truncated_body_ends_with_an_error() {
        let failed = body_from_writer(|out| {
            out.write_all(b"a part")?;
            Err(io::ErrorKind::NotFound.into())
        });
        assert!(failed.collect().await.is_err());
        let (sender, body) = body_channel();
        assert!(sender.send("a part").await);
        drop(sender);
        assert!(body.collect().await.is_err());
    }

    #[tokio::test]
    async fn writing_stops_when_the_client_disconnects() {
        let (stopped, stop) = tokio::sync::oneshot::channel();
        let body = body_from_writer(move |out| {
            let written = std::iter::repeat_n([7; 1000], 1_000_000).try_for_each(|part| out.write_all(&part));
            let _ = stopped.send(written.is_err());
            written
        });
        drop(body);
        assert!(stop.await.unwrap());
    }
}
