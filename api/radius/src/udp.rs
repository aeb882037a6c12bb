//! RADIUS over UDP.
//!
//! A client accepts a reply only from the address that it sent the request to. With multiple or floating addresses the
//! kernel might pick a different source address, so each reply sets it explicitly.

use std::io::{self, IoSlice, IoSliceMut};
use std::net::SocketAddr;
use std::os::fd::AsRawFd as _;
use std::sync::Arc;
use std::time::Duration;

use nix::libc::{in_pktinfo, in6_pktinfo};
use nix::sys::socket::{
    ControlMessage, ControlMessageOwned, MsgFlags, SockaddrStorage, recvmsg, sendmsg, setsockopt, sockopt,
};
use nix::sys::time::TimeVal;
use tessera_api_http::metrics::drop_reason::DropReason;
use tessera_api_http::read_delay::time_since;
use tessera_api_http::server::{ACCEPT_BACKOFF, canonical_address};
use tessera_core::algo::radius::PACKET_MAX;
use tessera_core::configuration::radius_client::RadiusClientEntry;
use tokio::io::Interest;
use tokio::net::UdpSocket;
use tokio::time::Instant;

use crate::admission::{Admission, Port, Server};

/// Receive buffer size for bursts, such as all users reconnecting after a VPN restart. The kernel may grant less.
const RECEIVE_BUFFER_BYTES: usize = 4 * 1024 * 1024;

pub(crate) struct Socket(UdpSocket);

/// Where a packet came from, and which of our addresses it was sent to.
struct Route {
    peer: SocketAddr,
    v4: Option<in_pktinfo>,
    v6: Option<in6_pktinfo>,
    /// How long the packet waited in the kernel's buffer.
    age: Duration,
}

impl Socket {
    pub(crate) fn new(socket: std::net::UdpSocket) -> io::Result<Self> {
        match socket.local_addr()? {
            SocketAddr::V4(_) => setsockopt(&socket, sockopt::Ipv4PacketInfo, &true)?,
            SocketAddr::V6(_) => setsockopt(&socket, sockopt::Ipv6RecvPacketInfo, &true)?,
        }
        setsockopt(&socket, sockopt::RcvBuf, &RECEIVE_BUFFER_BYTES)?;
        setsockopt(&socket, sockopt::ReceiveTimestamp, &true)?;
        socket.set_nonblocking(true)?;
        UdpSocket::from_std(socket).map(Self)
    }

    fn receive(&self, packet: &mut [u8], control: &mut [u8]) -> io::Result<(usize, Route)> {
        let mut parts = [IoSliceMut::new(packet)];
        let received =
            recvmsg::<SockaddrStorage>(self.0.as_raw_fd(), &mut parts, Some(control), MsgFlags::empty())?;
        let peer = received.address.and_then(|address| match address.as_sockaddr_in() {
            Some(v4) => Some(SocketAddr::from(*v4)),
            None => address.as_sockaddr_in6().map(|v6| SocketAddr::from(*v6)),
        });
        let mut route =
            Route { peer: peer.ok_or(io::ErrorKind::InvalidData)?, v4: None, v6: None, age: Duration::ZERO };
        // Clear the interface index, because the reply may be routed through a different interface than the request.
        for message in received.cmsgs()? {
            #[expect(clippy::wildcard_enum_match_arm, reason = "no other messages were requested")]
            match message {
                ControlMessageOwned::Ipv4PacketInfo(to) => {
                    route.v4 = Some(in_pktinfo { ipi_ifindex: 0, ..to });
                }
                ControlMessageOwned::Ipv6PacketInfo(to) => {
                    route.v6 = Some(in6_pktinfo { ipi6_ifindex: 0, ..to });
                }
                ControlMessageOwned::ScmTimestamp(at) => route.age = time_since(at),
                _ => {}
            }
        }
        Ok((received.bytes, route))
    }

    fn send(&self, packet: &[u8], Route { peer, v4, v6, .. }: &Route) -> io::Result<usize> {
        let source = v4
            .as_ref()
            .map(ControlMessage::Ipv4PacketInfo)
            .or(v6.as_ref().map(ControlMessage::Ipv6PacketInfo));
        let to = SockaddrStorage::from(*peer);
        Ok(sendmsg(
            self.0.as_raw_fd(),
            &[IoSlice::new(packet)],
            source.as_slice(),
            MsgFlags::empty(),
            Some(&to),
        )?)
    }
}

/// Receives and answers packets forever.
pub(crate) async fn serve(server: &Arc<Server>, socket: Arc<Socket>, port: Port) {
    let (mut packet, mut control) = (vec![0; PACKET_MAX], nix::cmsg_space!(in6_pktinfo, TimeVal));
    let age_max = server.shared.wait_max();
    loop {
        let received =
            socket.0.async_io(Interest::READABLE, || socket.receive(&mut packet, &mut control)).await;
        let Ok((length, route)) =
            received.inspect_err(|error| tracing::warn!(%error, "failed to receive a RADIUS packet"))
        else {
            tokio::time::sleep(ACCEPT_BACKOFF).await;
            continue;
        };
        // A node that is short of CPU catches up by skipping the packets that would be turned away anyway.
        if route.age > age_max {
            server.record_drop(DropReason::Busy, canonical_address(route.peer));
            continue;
        }
        let arrived = Instant::now().checked_sub(route.age);
        let bytes = packet.get(..length).unwrap_or_default();
        let is_eligible = |client: &RadiusClientEntry| client.certificate().is_none();
        let admission = server.admit(bytes, canonical_address(route.peer), port, is_eligible);
        if matches!(admission, Admission::Dropped(_)) {
            continue;
        }
        let socket = socket.clone();
        tokio::spawn(async move {
            let Ok(mut request) = admission.resolve(is_eligible).await else { return };
            request.arrived = arrived.unwrap_or(request.arrived);
            let Some(reply) = request.reply().await else { return };
            // Stop suppressing retransmissions: from now on, a retransmission means that the reply was lost.
            drop(request);
            if let Err(error) = socket.0.async_io(Interest::WRITABLE, || socket.send(&reply, &route)).await {
                tracing::warn!(%error, to = %route.peer, "failed to send a RADIUS reply");
            }
        });
    }
}
