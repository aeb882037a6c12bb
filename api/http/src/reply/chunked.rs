//! Chunked replies that are generated while they are sent.

use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll};
use std::time::Duration;

use axum::body::HttpBody;
use bytes::Bytes;
use hyper::body::Frame;
use tessera_node::telemetry::request_span;
use tokio::sync::mpsc::{Receiver, Sender, channel};
use tokio::task::spawn_blocking;
use tokio::time::{Instant, timeout};
use tracing::Instrument as _;

const QUEUED_CHUNKS_MAX: usize = 2;
/// The reply is aborted if the client reads nothing for this long.
const SEND_TIMEOUT: Duration = Duration::from_secs(60);
/// The time limit for sending a whole reply. A slow reply holds a permit that other list requests are waiting for.
const REPLY_TIMEOUT: Duration = Duration::from_secs(3600);
const CHUNK_BYTES: usize = 64 * 1024;

/// A chunked body. Ends with an error unless the sender calls `finish`, so a truncated reply never looks complete.
#[derive(Debug)]
pub struct ChunkedBody {
    chunks: Receiver<Bytes>,
    is_complete: Arc<AtomicBool>,
}

#[derive(Debug)]
pub struct ChunkSender {
    chunks: Sender<Bytes>,
    is_complete: Arc<AtomicBool>,
}

impl ChunkedBody {
    pub fn channel() -> (ChunkSender, Self) {
        let (sender, receiver) = channel(QUEUED_CHUNKS_MAX);
        let is_complete = Arc::new(AtomicBool::new(false));
        (
            ChunkSender { chunks: sender, is_complete: Arc::clone(&is_complete) },
            Self { chunks: receiver, is_complete },
        )
    }

    /// Runs `write` on a blocking thread, with backpressure. Writes fail once the client disconnects.
    pub fn from_writer<W>(write: W) -> Self
    where
        W: FnOnce(&mut dyn io::Write) -> io::Result<()> + Send + 'static,
    {
        let (sender, body) = Self::channel();
        // The writer thread blocks only on this channel, so it exits as soon as the receiving task ends.
        let (chunk_sender, mut chunk_rx) = channel::<Bytes>(1);
        let writer_task = spawn_blocking(move || {
            let mut writer = ChunkWriter { chunks: chunk_sender, buffer: Vec::with_capacity(CHUNK_BYTES) };
            write(&mut writer)?;
            writer.send_chunk()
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

/// Splits written data into chunks.
struct ChunkWriter {
    chunks: Sender<Bytes>,
    buffer: Vec<u8>,
}

impl ChunkWriter {
    fn send_chunk(&mut self) -> io::Result<()> {
        let chunk = std::mem::replace(&mut self.buffer, Vec::with_capacity(CHUNK_BYTES));
        self.chunks.blocking_send(chunk.into()).map_err(|_| io::ErrorKind::BrokenPipe.into())
    }
}

impl io::Write for ChunkWriter {
    fn write(&mut self, text: &[u8]) -> io::Result<usize> {
        if self.buffer.len().saturating_add(text.len()) > CHUNK_BYTES {
            self.send_chunk()?;
        }
        self.buffer.extend_from_slice(text);
        Ok(text.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl HttpBody for ChunkedBody {
    type Data = Bytes;
    type Error = io::Error;

    fn poll_frame(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<io::Result<Frame<Bytes>>>> {
        self.chunks.poll_recv(cx).map(|chunk| match chunk {
            Some(chunk) => Some(Ok(Frame::data(chunk))),
            None if self.is_complete.load(Ordering::Acquire) => None,
            None => Some(Err(io::ErrorKind::Interrupted.into())),
        })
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
        let mut body = ChunkedBody::from_writer(move |out| {
            written.chunks(1000).try_for_each(|part| out.write_all(part))
        });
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
        let failed = ChunkedBody::from_writer(|out| {
            out.write_all(b"a part")?;
            Err(io::ErrorKind::NotFound.into())
        });
        assert!(failed.collect().await.is_err());
        let (sender, body) = ChunkedBody::channel();
        assert!(sender.send("a part").await);
        drop(sender);
        assert!(body.collect().await.is_err());
    }

    #[tokio::test]
    async fn writing_stops_when_the_client_disconnects() {
        let (stopped, stop) = tokio::sync::oneshot::channel();
        let body = ChunkedBody::from_writer(move |out| {
            let written = std::iter::repeat_n([7; 1000], 1_000_000).try_for_each(|part| out.write_all(&part));
            let _ = stopped.send(written.is_err());
            written
        });
        drop(body);
        assert!(stop.await.unwrap());
    }
}
