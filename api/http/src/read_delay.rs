//! Measures how long a request has waited in the kernel, so that its deadline counts from its arrival.
//!
//! A node that is short of CPU time accepts and reads connections late. It would otherwise take such a request for a
//! fresh one, and consume the OTP of a client that has given up. Only Linux reports arrival times for TCP.

use std::io::{self, ErrorKind, IoSlice, IoSliceMut};
use std::os::fd::AsRawFd as _;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::{Duration, Instant, UNIX_EPOCH};

use http::request::Parts;
use nix::sys::socket::{ControlMessageOwned, MsgFlags, recv, recvmsg, setsockopt, sockopt};
use nix::sys::time::{TimeVal, TimeValLike as _};
use parking_lot::Mutex;
use tokio::io::{AsyncRead, AsyncWrite, Interest, ReadBuf};
use tokio::net::{TcpListener, TcpStream};

/// When a client hangs up, the kernel gives its unread data that time, so the request's age is unknown. Some clients
/// close their half right after sending, so the request counts as abandoned only if the node is this far behind.
const HANG_UP_AGE: Duration = Duration::from_millis(250);
/// Exceeds every timeout.
const ABANDONED: Duration = Duration::from_secs(60);
/// Bounds how much of a large buffer is zeroed for one read.
const READ_BYTES_MAX: usize = 16 * 1024;

/// How long a request, and the handshake before it, waited for the node. The client's own pauses do not count.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct ReadDelay(pub(crate) Duration);

impl ReadDelay {
    pub(crate) fn of(request: &Parts) -> Self {
        request.extensions.get().copied().unwrap_or_default()
    }

    /// Returns when the request would have arrived if its upload had taken no time.
    pub(crate) fn arrival(self) -> Option<tokio::time::Instant> {
        tokio::time::Instant::now().checked_sub(self.0)
    }
}

/// Makes the kernel record arrival times on the listener's connections.
pub(crate) fn enable(listener: &TcpListener) -> nix::Result<()> {
    setsockopt(listener, sockopt::ReceiveTimestamp, &true)
}

/// Returns the age of a timestamp from the kernel.
pub fn time_since(at: TimeVal) -> Duration {
    let at = Duration::from_micros(u64::try_from(at.num_microseconds()).unwrap_or(u64::MAX));
    UNIX_EPOCH.elapsed().unwrap_or_default().saturating_sub(at)
}

/// Adds up the delays of a connection's current request.
#[derive(Default)]
pub(crate) struct DelayMeter(Mutex<Reading>);

#[derive(Default)]
struct Reading {
    total: Duration,
    /// Earlier time is already counted, or belongs to the previous request.
    counted_until: Option<Instant>,
}

impl DelayMeter {
    pub(crate) fn get(&self) -> ReadDelay {
        ReadDelay(self.0.lock().total)
    }

    pub(crate) fn reset(&self) {
        *self.0.lock() = Reading { total: Duration::ZERO, counted_until: Some(Instant::now()) };
    }

    fn add(&self, age: Duration, has_hung_up: impl FnOnce() -> bool) {
        let (now, mut reading) = (Instant::now(), self.0.lock());
        let age = reading.counted_until.replace(now).map_or(age, |until| age.min(now - until));
        let delay = if age > HANG_UP_AGE && has_hung_up() { ABANDONED } else { age };
        reading.total = reading.total.saturating_add(delay).min(ABANDONED);
    }
}

pub(crate) struct MeteredStream<'a> {
    pub(crate) stream: TcpStream,
    pub(crate) meter: &'a DelayMeter,
}

impl MeteredStream<'_> {
    fn receive(&self, buffer: &mut [u8]) -> io::Result<usize> {
        #[repr(align(8))]
        struct Control([u8; 64]);

        let (socket, mut parts, mut control) =
            (self.stream.as_raw_fd(), [IoSliceMut::new(buffer)], Control([0; 64]));
        let received = recvmsg::<()>(socket, &mut parts, Some(&mut control.0), MsgFlags::empty())?;
        if let Some(ControlMessageOwned::ScmTimestamp(at)) = received.cmsgs()?.next() {
            self.meter.add(time_since(at), || recv(socket, &mut [0], MsgFlags::MSG_PEEK) == Ok(0));
        }
        Ok(received.bytes)
    }
}

impl AsyncRead for MeteredStream<'_> {
    fn poll_read(self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        loop {
            ready!(self.stream.poll_read_ready(cx))?;
            let (space, mut length) = (buf.initialize_unfilled_to(buf.remaining().min(READ_BYTES_MAX)), 0);
            let result = self.stream.try_io(Interest::READABLE, || {
                length = self.receive(space)?;
                // A short read has drained the socket. Saying so saves a system call, as in Tokio's own reads.
                if (1..space.len()).contains(&length) { Err(ErrorKind::WouldBlock.into()) } else { Ok(()) }
            });
            buf.advance(length);
            match result {
                _ if length > 0 => return Poll::Ready(Ok(())),
                Err(error) if error.kind() == ErrorKind::WouldBlock => {}
                result => return Poll::Ready(result),
            }
        }
    }
}

impl AsyncWrite for MeteredStream<'_> {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &[u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(cx, buf)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bufs: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write_vectored(cx, bufs)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}

#[cfg(test)]
#[cfg(target_os = "linux")]
mod tests {
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
    use tokio::time::sleep;

    use super::*;

    /// The kernel's clock cannot be paused. A slow machine only lengthens this.
    const PAUSE: Duration = HANG_UP_AGE.saturating_mul(2);

    #[tokio::test]
    async fn only_the_time_that_a_request_lies_unread_counts() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        enable(&listener).unwrap();
        let mut client = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
        sleep(PAUSE).await;
        let sent_at = Instant::now();
        client.write_all(b"ab").await.unwrap();
        sleep(PAUSE).await;
        let meter = &DelayMeter::default();
        let mut server = MeteredStream { stream: listener.accept().await.unwrap().0, meter };
        assert_eq!([server.read_u8().await.unwrap(), server.read_u8().await.unwrap()], *b"ab");
        assert!((PAUSE / 2..sent_at.elapsed() + PAUSE / 2).contains(&meter.get().0), "{:?}", meter.get());

        meter.reset();
        assert_eq!(meter.get().0, Duration::ZERO);
        client.write_all(b"c").await.unwrap();
        drop(client);
        sleep(PAUSE).await;
        assert_eq!(server.read_to_end(&mut Vec::new()).await.unwrap(), 1);
        assert_eq!(meter.get().0, ABANDONED);
    }
}
