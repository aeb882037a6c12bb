//! Reserves ports for servers that bind them later. Shared with the CLI tests.

use std::net::{TcpListener, UdpSocket};
use std::sync::Mutex;

/// Below the ports that the system assigns, and below those of the chaos tests.
const FIRST: u16 = 10_000;
const COUNT: u16 = 2000;

/// Reserves consecutive TCP ports until this process ends, and returns the first.
///
/// The reservation is a UDP socket with the same number: it blocks other tests but not the server.
pub(crate) fn free_ports(count: u16) -> u16 {
    static RESERVED: Mutex<Vec<UdpSocket>> = Mutex::new(Vec::new());
    let reserve = |port| {
        let reservation = UdpSocket::bind(("127.0.0.1", port)).ok()?;
        TcpListener::bind(("127.0.0.1", port)).ok().map(|_| reservation)
    };
    // The nodes of a test that has just ended may still call their peers, so each process starts at another port.
    let start = u16::try_from(std::process::id().wrapping_mul(97) % u32::from(COUNT)).unwrap();
    for first in (start..COUNT).chain(0..start).map(|offset| FIRST + offset) {
        if let Some(sockets) = (first..first + count).map(reserve).collect::<Option<Vec<_>>>() {
            RESERVED.lock().unwrap().extend(sockets);
            return first;
        }
    }
    panic!("failed to find {count} consecutive free ports");
}
