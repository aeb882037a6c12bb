//! Port reservation for the tests and benchmarks of all crates.

use std::net::{Ipv4Addr, TcpListener, UdpSocket};

/// Ports are chosen below the ephemeral range, so that an outgoing connection cannot take a stopped server's port.
const FIRST_PORT: u16 = 10_000;
const PORT_COUNT: u16 = 4000;

/// Reserves `count` consecutive TCP and UDP ports on all local addresses until the process exits. Returns the first
/// port.
///
/// Tests lock a port by binding a UDP socket at a fixed offset from it, which leaves the port itself free.
#[expect(clippy::panic, reason = "only tests and benchmarks call this")]
pub fn free_ports(count: u16) -> u16 {
    let reserve = |port| {
        let reservation = UdpSocket::bind((Ipv4Addr::LOCALHOST, port + PORT_COUNT)).ok()?;
        UdpSocket::bind((Ipv4Addr::UNSPECIFIED, port)).ok()?;
        TcpListener::bind((Ipv4Addr::UNSPECIFIED, port)).ok().map(|_| reservation)
    };
    // Start the search at a different port in each process, because nodes from a finished test may still be contacting
    // their peers' ports.
    let end = PORT_COUNT - count;
    let start = u16::try_from(std::process::id().wrapping_mul(97) % u32::from(end)).unwrap_or_default();
    for first in (start..end).chain(0..start).map(|offset| FIRST_PORT + offset) {
        if let Some(reservations) = (first..first + count).map(reserve).collect::<Option<Vec<_>>>() {
            reservations.leak();
            return first;
        }
    }
    panic!("failed to find {count} consecutive free ports");
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reserved_ports_can_be_bound_but_are_not_handed_out_twice() {
        let first = free_ports(3);
        assert!(!(first..first + 3).contains(&free_ports(1)));
        TcpListener::bind((Ipv4Addr::LOCALHOST, first + 2)).unwrap();
        UdpSocket::bind((Ipv4Addr::LOCALHOST, first + 2)).unwrap();
    }
}
