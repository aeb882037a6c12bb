//! Runs one future, with timers and TCP sockets, and leaves nothing behind in the process.
//!
//! Tokio's runtime cannot guarantee that. With the `signal` feature, which any crate in the build can enable, it keeps
//! a process-wide socket pair and continues to use those descriptor numbers after the host has closed or reused them.

use std::cell::Cell;
use std::future::poll_fn;
use std::io::{self, ErrorKind, Read, Write};
use std::net::{Shutdown, SocketAddr};
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::{Context, Poll, Wake, Waker};
use std::time::{Duration, Instant};

use futures::FutureExt;
use futures::future::{Either, select, select_all};
use mio::net::TcpStream;
use mio::{Events, Interest, Registry, Token};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

const TOKEN: Token = Token(0);
const EVENTS_MAX: usize = 16;

/// An event loop that polls the top-level future after every event, so its sockets and timers do not store wakers. Do
/// not use these sockets and timers inside a combinator that polls only woken futures, such as `FuturesUnordered`.
pub(crate) struct EventLoop {
    registry: Registry,
    next_deadline: Cell<Option<Instant>>,
}

impl EventLoop {
    pub(crate) fn run<T>(work: impl AsyncFnOnce(&Self) -> T) -> io::Result<T> {
        let mut poller = mio::Poll::new()?;
        let waker = Waker::from(Arc::new(PollerWaker(mio::Waker::new(poller.registry(), TOKEN)?)));
        let event_loop = Self { registry: poller.registry().try_clone()?, next_deadline: Cell::default() };
        let mut events = Events::with_capacity(EVENTS_MAX);
        let mut work = pin!(work(&event_loop));
        loop {
            if let Poll::Ready(result) = work.as_mut().poll(&mut Context::from_waker(&waker)) {
                return Ok(result);
            }
            let timeout =
                event_loop.next_deadline.take().map(|at| at.saturating_duration_since(Instant::now()));
            if let Err(error) = poller.poll(&mut events, timeout)
                && error.kind() != ErrorKind::Interrupted
            {
                return Err(error);
            }
        }
    }

    pub(crate) async fn sleep(&self, duration: Duration) {
        let deadline = Instant::now() + duration;
        poll_fn(|_| {
            if Instant::now() >= deadline {
                return Poll::Ready(());
            }
            self.next_deadline
                .set(Some(self.next_deadline.get().map_or(deadline, |next| next.min(deadline))));
            Poll::Pending
        })
        .await;
    }

    /// Returns `None` if `work` takes longer than `limit`.
    pub(crate) async fn timeout<T>(&self, limit: Duration, work: impl Future<Output = T>) -> Option<T> {
        match select(Box::pin(work), pin!(self.sleep(limit))).await {
            Either::Left((result, _)) => Some(result),
            Either::Right(_) => None,
        }
    }

    /// Returns the first success, or all errors. The next attempt starts when one fails or after `delay`, while
    /// the earlier ones keep running.
    pub(crate) async fn first_success<T, E>(
        &self,
        delay: Duration,
        attempts: impl Iterator<Item = impl Future<Output = Result<T, E>>>,
    ) -> Result<T, Vec<E>> {
        let mut attempts = attempts.map(Box::pin).peekable();
        let (mut running, mut errors) = (Vec::new(), Vec::new());
        loop {
            running.extend(attempts.next());
            if running.is_empty() {
                return Err(errors);
            }
            let next = select_all(running.iter_mut()).map(|(result, index, _)| (result, index));
            let finished = match attempts.peek() {
                Some(_) => self.timeout(delay, next).await,
                None => Some(next.await),
            };
            match finished {
                Some((Ok(value), _)) => return Ok(value),
                Some((Err(error), index)) => {
                    drop(running.remove(index));
                    errors.push(error);
                }
                None => {}
            }
        }
    }

    pub(crate) async fn connect(&self, address: SocketAddr) -> io::Result<Socket> {
        let mut stream = TcpStream::connect(address)?;
        self.registry.register(&mut stream, TOKEN, Interest::READABLE | Interest::WRITABLE)?;
        poll_fn(|_| match stream.take_error()? {
            Some(error) => Poll::Ready(Err(error)),
            None => pending_if_error(ErrorKind::NotConnected, stream.peer_addr()),
        })
        .await?;
        stream.set_nodelay(true)?;
        Ok(Socket(stream))
    }
}

struct PollerWaker(mio::Waker);

impl Wake for PollerWaker {
    fn wake(self: Arc<Self>) {
        // If this fails, the loop still wakes at its next deadline.
        let _ = self.0.wake();
    }
}

pub(crate) struct Socket(TcpStream);

impl AsyncRead for Socket {
    fn poll_read(
        mut self: Pin<&mut Self>,
        _: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let result = self.0.read(buffer.initialize_unfilled());
        pending_if_error(ErrorKind::WouldBlock, result.map(|count| buffer.advance(count)))
    }
}

impl AsyncWrite for Socket {
    fn poll_write(mut self: Pin<&mut Self>, _: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        pending_if_error(ErrorKind::WouldBlock, self.0.write(bytes))
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(self.0.shutdown(Shutdown::Write))
    }
}

fn pending_if_error<T>(kind: ErrorKind, result: io::Result<T>) -> Poll<io::Result<T>> {
    match result {
        Err(error) if error.kind() == kind => Poll::Pending,
        result => Poll::Ready(result),
    }
}

#[cfg(test)]
mod tests {
    use std::future::pending;

    use super::*;

    /// A `None` entry in `attempts` simulates an attempt that never finishes.
    fn first_success(delay: Duration, attempts: &[Option<Result<u8, u8>>]) -> Result<u8, Vec<u8>> {
        let attempts = attempts.iter().map(|&attempt| async move {
            match attempt {
                Some(result) => result,
                None => pending().await,
            }
        });
        EventLoop::run(async |events| events.first_success(delay, attempts).await).unwrap()
    }

    #[test]
    fn a_failure_starts_the_next_attempt_without_delay() {
        let hour = Duration::from_secs(3600);
        assert_eq!(first_success(hour, &[Some(Err(1)), Some(Ok(2)), Some(Ok(3))]), Ok(2));
        assert_eq!(first_success(hour, &[Some(Err(1)), Some(Err(2))]), Err(vec![1, 2]));
        assert_eq!(first_success(hour, &[]), Err(vec![]));
    }

    #[test]
    fn a_hanging_attempt_does_not_block_the_next() {
        assert_eq!(first_success(Duration::from_millis(1), &[None, Some(Err(1)), None, Some(Ok(2))]), Ok(2));
    }
}
