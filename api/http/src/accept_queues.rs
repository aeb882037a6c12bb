//! Spreads client addresses over several accept queues, which the server takes in turn.
//!
//! Even turning a connection away costs a quarter of a login, so a node can fall behind with accepting. In a single
//! queue, every client and health check would then wait behind the flood. Here only the flood's queue fills up, and the
//! kernel makes its further connections retry at no cost to the node. This is stochastic fair queueing, as in RFC 8290.
//!
//! Each queue is a listening socket on the same port. Other systems than Linux have only one.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;

use futures::stream::{self, Stream, select_all};
use socket2::SockRef;
use tokio::net::{TcpListener, TcpStream};

use crate::accept_pace::Pace;

/// How many connections start in one round of the scheduler. Rounds are long only if the node is short of CPU time, which
/// is then better spent on the requests that it already has.
pub(crate) const STARTS_PER_ROUND: usize = 4;
/// The length of each queue. A longer one would only hold more connections whose clients have given up.
const BACKLOG: i32 = 1024;
const PACED_BACKLOG: i32 = 16;

pub(crate) struct AcceptQueues(Vec<TcpListener>);

impl AcceptQueues {
    pub(crate) fn new(listener: TcpListener) -> Self {
        let more = platform::add_queues(&listener).unwrap_or_else(|error| {
            tracing::warn!(%error, "failed to add accept queues; a flood of connections can delay all clients");
            Vec::new()
        });
        let listeners: Vec<_> = [listener].into_iter().chain(more).collect();
        if let Err(error) = listeners.iter().try_for_each(crate::read_delay::enable) {
            tracing::warn!(%error, "failed to enable arrival times; deadlines count from when a request is read");
        }
        Self(listeners)
    }

    /// Yields each connection with the pace of its queue, to which it reports its replies.
    pub(crate) fn incoming(
        &self,
    ) -> impl Stream<Item = io::Result<(TcpStream, SocketAddr, Arc<Pace>)>> + Unpin {
        let mut queues = Vec::new();
        for listener in &self.0 {
            let next = move |(pace, was_paced): (Arc<Pace>, bool)| async move {
                let is_paced = pace.turn().await;
                let backlog = if is_paced { PACED_BACKLOG } else { BACKLOG };
                if is_paced != was_paced
                    && let Err(error) = SockRef::from(listener).listen(backlog)
                {
                    tracing::warn!(%error, "failed to change the length of an accept queue");
                }
                let accepted = listener.accept().await.map(|(stream, peer)| (stream, peer, pace.clone()));
                Some((accepted, (pace, is_paced)))
            };
            queues.push(Box::pin(stream::unfold((Arc::default(), false), next)));
        }
        select_all(queues)
    }

    /// Stops listening and returns the connections that are still queued. Their clients have completed the handshake, so
    /// they must be served rather than dropped.
    pub(crate) fn close(self) -> Vec<(TcpStream, SocketAddr)> {
        if let Err(error) = self.0.iter().try_for_each(platform::refuse_handshakes) {
            tracing::debug!(%error, "failed to block new handshakes before closing the listener");
        }
        let listeners = self.0.into_iter().rev().filter_map(|listener| listener.into_std().ok());
        // The sockets are non-blocking, so an error means that a queue is empty.
        listeners
            .flat_map(|listener| std::iter::from_fn(move || listener.accept().ok()))
            .filter_map(|(stream, peer)| {
                stream.set_nonblocking(true).ok()?;
                Some((TcpStream::from_std(stream).ok()?, peer))
            })
            .collect()
    }
}

#[cfg(target_os = "linux")]
mod platform {
    use std::hash::{BuildHasher as _, RandomState};
    use std::io;

    use nix::libc::{SKF_NET_OFF, sock_filter, sock_fprog};
    use nix::sys::socket::{setsockopt, sockopt};
    use socket2::{Domain, SockFilter, SockRef, Socket, Type};
    use tokio::net::TcpListener;

    /// There are 32 queues, so one address in 32 shares a flood's queue. Each node hashes differently.
    const QUEUE_BITS: u32 = 5;

    // Instructions of classic BPF, from `linux/bpf_common.h`.
    const LOAD_BYTE: u16 = 0x30;
    const LOAD_WORD: u16 = 0x20;
    const SKIP: u16 = 0x05;
    const SKIP_IF_AT_LEAST: u16 = 0x35;
    const COPY_TO_X: u16 = 0x07;
    const ADD_X: u16 = 0x0c;
    const MULTIPLY: u16 = 0x24;
    const SHIFT_RIGHT: u16 = 0x74;
    const RETURN_CONSTANT: u16 = 0x06;
    const RETURN_RESULT: u16 = 0x16;

    /// The first socket was bound without `SO_REUSEPORT`, so a second node on this port still fails to start.
    pub(super) fn add_queues(first: &TcpListener) -> io::Result<Vec<TcpListener>> {
        let address = first.local_addr()?;
        SockRef::from(first).set_reuse_port(true)?;
        let listen = |_| {
            let socket = Socket::new(Domain::for_address(address), Type::STREAM.nonblocking(), None)?;
            socket.set_reuse_address(true)?;
            socket.set_reuse_port(true)?;
            socket.bind(&address.into())?;
            socket.listen(super::BACKLOG)?;
            TcpListener::from_std(socket.into())
        };
        let more = (1..1 << QUEUE_BITS).map(listen).collect::<io::Result<_>>()?;
        let [a, b, c, d, ..] = RandomState::new().hash_one(address).to_le_bytes();
        select_by_address(first, u32::from_le_bytes([a, b, c, d]))?;
        Ok(more)
    }

    /// Makes the kernel choose the queue by a multiplicative hash of the IPv4 address or the IPv6 /64.
    pub(super) fn select_by_address(listener: &TcpListener, key: u32) -> io::Result<()> {
        let (op, ip_header) = (|code, k| sock_filter { code, jt: 0, jf: 0, k }, SKF_NET_OFF.cast_unsigned());
        let mut program = [
            op(LOAD_BYTE, ip_header),
            sock_filter { jt: 2, ..op(SKIP_IF_AT_LEAST, 6 << 4) },
            // IPv4
            op(LOAD_WORD, ip_header + 12),
            op(SKIP, 4),
            // IPv6
            op(LOAD_WORD, ip_header + 8),
            op(COPY_TO_X, 0),
            op(LOAD_WORD, ip_header + 12),
            op(ADD_X, 0),
            // Both
            op(MULTIPLY, key | 1),
            op(SHIFT_RIGHT, u32::BITS - QUEUE_BITS),
            op(RETURN_RESULT, 0),
        ];
        let len = program.len().try_into().map_err(io::Error::other)?;
        Ok(setsockopt(
            listener,
            sockopt::AttachReusePortCbpf,
            &sock_fprog { len, filter: program.as_mut_ptr() },
        )?)
    }

    /// Drops all packets to a listening socket, so that no handshake completes after its queue is drained. Affected
    /// clients retransmit and then get "connection refused".
    pub(super) fn refuse_handshakes(listener: &TcpListener) -> io::Result<()> {
        SockRef::from(listener).attach_filter(&[SockFilter::new(RETURN_CONSTANT, 0, 0, 0)])
    }
}

#[cfg(not(target_os = "linux"))]
mod platform {
    use std::io;

    use tokio::net::TcpListener;

    pub(super) fn add_queues(_: &TcpListener) -> io::Result<Vec<TcpListener>> {
        Ok(Vec::new())
    }

    pub(super) fn refuse_handshakes(_: &TcpListener) -> io::Result<()> {
        Ok(())
    }
}

#[cfg(test)]
#[cfg(target_os = "linux")]
mod tests {
    use std::net::Ipv4Addr;

    use futures::StreamExt as _;
    use tokio::net::TcpSocket;

    use super::*;

    #[tokio::test]
    async fn another_address_overtakes_a_flood_and_closing_loses_no_connection() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let queues = AcceptQueues::new(listener);
        // The golden ratio keeps neighbouring addresses apart.
        platform::select_by_address(&queues.0[0], 0x9e37_79b9).unwrap();
        assert_eq!(TcpListener::bind(address).await.unwrap_err().kind(), io::ErrorKind::AddrInUse);
        let (other, mut clients) = (Ipv4Addr::new(127, 0, 0, 2), Vec::new());
        for source in [Ipv4Addr::LOCALHOST; 100].into_iter().chain([other]) {
            let socket = TcpSocket::new_v4().unwrap();
            socket.bind((source, 0).into()).unwrap();
            clients.push(socket.connect(address).await.unwrap());
        }
        let first: Vec<_> =
            queues.incoming().take(2).map(|accepted| accepted.unwrap().1.ip()).collect().await;
        assert!(first.contains(&other.into()), "{first:?}");
        assert_eq!(queues.close().len(), 99);
    }
}
