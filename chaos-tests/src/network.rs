//! A simulated network: all traffic between nodes passes through proxies in the harness.
//!
//! Each node listens on its own address (127.0.0.N) and advertises its proxy's address. This lets the harness delay,
//! throttle or cut a link (in one or both directions) and simulate packet loss, all without privileges. Like a network
//! that drops packets, a cut link returns no errors: it just holds back data and connection shutdowns.
//!
//! The source node of a connection is found by looking up the process that owns the peer socket.
//!
//! Clients connect to the nodes directly, so any failure they see is caused by a node.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::future::Future;
use std::net::{IpAddr, SocketAddr};
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use anyhow::{Context as _, Result};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{mpsc, watch};
use tokio::task::{JoinSet, spawn_blocking};
use tokio::time::{Instant, sleep_until};

use crate::environment::SeededRng;
use crate::wait;

/// Read buffer size in bytes.
const CHUNK_BYTES: usize = 64 * 1024;

/// Maximum number of chunks in transit. Beyond this the sender blocks, as on a real link.
const IN_FLIGHT_MAX: usize = 64;

/// Delay before retrying a failed `accept`.
const ACCEPT_RETRY_DELAY: Duration = Duration::from_millis(50);

/// TCP's minimum retransmission timeout (`TCP_RTO_MIN` on Linux).
const RETRANSMIT_DELAY: Duration = Duration::from_millis(200);

/// The current state of a link, in one direction.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Link {
    /// Whether all traffic is blocked.
    pub is_cut: bool,
    /// Added latency.
    pub delay: Duration,
    /// How many out of every 1,000 chunks are lost and retransmitted.
    pub loss_per_mille: u64,
    /// The bandwidth of each connection; `None` for no limit.
    pub bytes_per_second: Option<u32>,
}

/// Source and destination node IDs.
type Direction = (u64, u64);

#[derive(Debug, Clone, Default)]
struct State {
    links: BTreeMap<Direction, Link>,
    /// Incrementing a counter resets the connections in that direction.
    resets: BTreeMap<Direction, u64>,
    /// One-way latency of healthy links.
    base_delay: Duration,
}

impl State {
    fn link(&self, direction: Direction) -> Link {
        let link = self.links.get(&direction).copied().unwrap_or_default();
        Link { delay: link.delay.saturating_add(self.base_delay), ..link }
    }

    fn reset_count(&self, direction: Direction) -> u64 {
        self.resets.get(&direction).copied().unwrap_or_default()
    }
}

/// The proxies between the nodes. They stop when this is dropped.
#[derive(Debug)]
pub struct Network {
    nodes: BTreeSet<u64>,
    state: Arc<watch::Sender<State>>,
    pids: Arc<Mutex<BTreeMap<u64, u32>>>,
    proxies: JoinSet<()>,
    seed: u64,
}

impl Network {
    pub fn new(rng: &mut SeededRng) -> Self {
        Self {
            nodes: BTreeSet::new(),
            state: Arc::new(watch::Sender::new(State::default())),
            pids: Arc::default(),
            proxies: JoinSet::new(),
            seed: rng.next_u64(),
        }
    }

    /// Starts a proxy on a node's advertised address and returns the bound address.
    pub async fn add(
        &mut self,
        node: u64,
        advertised: SocketAddr,
        listening: SocketAddr,
    ) -> Result<SocketAddr> {
        let listener = TcpListener::bind(advertised)
            .await
            .with_context(|| format!("failed to bind the proxy for node {node} to {advertised}"))?;
        let address = listener.local_addr()?;
        let proxy = Proxy {
            target: node,
            listen_address: listening,
            state: self.state.clone(),
            pids: self.pids.clone(),
            seed: self.seed ^ node,
        };
        self.nodes.insert(node);
        self.proxies.spawn(proxy.run(listener));
        Ok(address)
    }

    pub fn set_pid(&self, node: u64, pid: u32) {
        lock_ignoring_poison(&self.pids).insert(node, pid);
    }

    /// Cuts a link in one direction.
    pub fn cut(&self, from: u64, to: u64) {
        self.update_link(from, to, |link| link.is_cut = true);
    }

    /// Cuts all links between two groups of nodes.
    pub fn partition(&self, some: &[u64], others: &[u64]) {
        for (one, other) in some.iter().flat_map(|one| others.iter().map(move |other| (*one, *other))) {
            self.cut(one, other);
            self.cut(other, one);
        }
    }

    pub fn update_link(&self, from: u64, to: u64, change: impl FnOnce(&mut Link)) {
        self.state.send_modify(|state| change(state.links.entry((from, to)).or_default()));
    }

    pub fn update_all_links(&self, change: impl Fn(&mut Link)) {
        for (from, to) in self.directions() {
            self.update_link(from, to, &change);
        }
    }

    /// Resets all connections between two nodes, whichever of them has opened them.
    pub fn reset(&self, one: u64, other: u64) {
        self.state.send_modify(|state| {
            for direction in [(one, other), (other, one)] {
                let number = state.resets.entry(direction).or_default();
                *number = number.wrapping_add(1);
            }
        });
    }

    /// Sets the round-trip time of all present and future links. Faults add to it, and `heal` keeps it.
    pub fn set_round_trip(&self, time: Duration) {
        self.state.send_modify(|state| state.base_delay = time / 2);
    }

    /// Restores all links.
    pub fn heal(&self) {
        self.state.send_modify(|state| state.links.clear());
    }

    /// Returns true if two nodes can talk to each other.
    pub fn is_connected(&self, one: u64, other: u64) -> bool {
        let state = self.state.borrow();
        !state.link((one, other)).is_cut && !state.link((other, one)).is_cut
    }

    fn directions(&self) -> Vec<Direction> {
        let nodes = &self.nodes;
        nodes
            .iter()
            .flat_map(|from| nodes.iter().map(move |to| (*from, *to)))
            .filter(|(from, to)| from != to)
            .collect()
    }
}

fn lock_ignoring_poison<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// The proxy in front of one node.
#[derive(Debug)]
struct Proxy {
    target: u64,
    listen_address: SocketAddr,
    state: Arc<watch::Sender<State>>,
    pids: Arc<Mutex<BTreeMap<u64, u32>>>,
    seed: u64,
}

impl Proxy {
    async fn run(self, listener: TcpListener) {
        let mut connections = JoinSet::new();
        let mut rng = SeededRng::new(self.seed);
        loop {
            tokio::select! {
                Ok((stream, peer)) = listener.accept() => {
                    let pids = lock_ignoring_poison(&self.pids).clone();
                    let local = stream.local_addr().ok();
                    // Reading /proc is slow. If it stalled the other links, their nodes would reconnect too.
                    let owner = spawn_blocking(move || node_owning_connection(peer, local?, &pids)).await;
                    // The connection is not from a node, or the node has just died.
                    let Ok(Some(from)) = owner else { continue };
                    connections.spawn(self.connect(from, stream, &mut rng));
                }
                Some(_) = connections.join_next() => {}
                // `accept` failed, possibly because file descriptors ran out.
                else => wait::pause(ACCEPT_RETRY_DELAY).await,
            }
        }
    }

    fn connect(
        &self,
        from: u64,
        incoming: TcpStream,
        rng: &mut SeededRng,
    ) -> impl Future<Output = ()> + use<> {
        let (outbound, inbound) = ((from, self.target), (self.target, from));
        let listening = self.listen_address;
        let mut state = self.state.subscribe();
        let reset = state.borrow_and_update().reset_count(outbound);
        let (outbound_state, inbound_state) = (self.state.subscribe(), self.state.subscribe());
        let (mut one, mut other) = (SeededRng::new(rng.next_u64()), SeededRng::new(rng.next_u64()));
        async move {
            let Ok(outgoing) = TcpStream::connect(listening).await else { return };
            let _ = (incoming.set_nodelay(true), outgoing.set_nodelay(true));
            let (from_source, to_source) = incoming.into_split();
            let (from_target, to_target) = outgoing.into_split();
            let both = futures::future::join(
                relay(from_source, to_target, outbound, outbound_state, &mut one),
                relay(from_target, to_source, inbound, inbound_state, &mut other),
            );
            tokio::select! {
                _ = both => {}
                // Dropping both halves closes the connections.
                _ = state.wait_for(|state| state.reset_count(outbound) != reset) => {}
            }
        }
    }
}

/// An item in transit: either a chunk of bytes or a marker for the end of the connection.
type Chunk = (Instant, Option<Vec<u8>>);

async fn relay(
    source: OwnedReadHalf,
    target: OwnedWriteHalf,
    direction: Direction,
    state: watch::Receiver<State>,
    rng: &mut SeededRng,
) {
    let (sender, receiver) = mpsc::channel(IN_FLIGHT_MAX);
    let links = state.clone();
    futures::future::join(
        read(source, direction, links, rng, sender),
        write(receiver, target, direction, state),
    )
    .await;
}

async fn read(
    mut source: OwnedReadHalf,
    direction: Direction,
    state: watch::Receiver<State>,
    rng: &mut SeededRng,
    sender: mpsc::Sender<Chunk>,
) {
    loop {
        let mut bytes = vec![0; CHUNK_BYTES];
        let length = source.read(&mut bytes).await.unwrap_or_default();
        bytes.truncate(length);
        let link = state.borrow().link(direction);
        let lost = link.loss_per_mille > rng.between(0, 999);
        let due = Instant::now() + link.delay + if lost { RETRANSMIT_DELAY } else { Duration::ZERO };
        let chunk = (length > 0).then_some(bytes);
        let ended = chunk.is_none();
        if sender.send((due, chunk)).await.is_err() || ended {
            return;
        }
    }
}

async fn write(
    mut receiver: mpsc::Receiver<Chunk>,
    mut target: OwnedWriteHalf,
    direction: Direction,
    mut state: watch::Receiver<State>,
) {
    while let Some((due, chunk)) = receiver.recv().await {
        let length = u32::try_from(chunk.as_ref().map_or(0, Vec::len)).unwrap_or(u32::MAX);
        let bandwidth = state.borrow().link(direction).bytes_per_second;
        let transmit_time = bandwidth.and_then(|rate| Duration::from_secs(length.into()).checked_div(rate));
        sleep_until(transmit_time.map_or(due, |time| due.max(Instant::now() + time))).await;
        if state.wait_for(|state| !state.link(direction).is_cut).await.is_err() {
            return;
        }
        let written = match chunk {
            Some(bytes) => target.write_all(&bytes).await,
            None => target.shutdown().await,
        };
        if written.is_err() {
            return;
        }
    }
}

/// Returns the node whose process owns the `peer` end of a connection.
fn node_owning_connection(peer: SocketAddr, local: SocketAddr, pids: &BTreeMap<u64, u32>) -> Option<u64> {
    let table = fs::read_to_string("/proc/net/tcp").ok()?;
    let inode = inode_of(&table, peer, local)?;
    let name = format!("socket:[{inode}]");
    pids.iter().find(|(_, pid)| has_open_file(**pid, &name)).map(|(node, _)| *node)
}

/// Returns the socket inode of a connection, given the contents of `/proc/net/tcp`.
fn inode_of(table: &str, local: SocketAddr, remote: SocketAddr) -> Option<u64> {
    let addresses = format!(": {} {} ", hex_address(local)?, hex_address(remote)?);
    let (_, fields) = table.split_once(&addresses)?;
    fields.split_whitespace().nth(6)?.parse().ok()
}

/// Formats an address as in `/proc/net/tcp`: the IP as a native-endian integer, then the port.
fn hex_address(address: SocketAddr) -> Option<String> {
    let IpAddr::V4(ip) = address.ip() else { return None };
    Some(format!("{:08X}:{:04X}", u32::from_ne_bytes(ip.octets()), address.port()))
}

fn has_open_file(pid: u32, name: &str) -> bool {
    let files = fs::read_dir(format!("/proc/{pid}/fd")).into_iter().flatten().flatten();
    files.filter_map(|file| fs::read_link(file.path()).ok()).any(|target| target == Path::new(name))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::scenario::block_on;

    /// Sends `text` and returns true if it is echoed back.
    async fn is_echoed(stream: &mut TcpStream, text: &[u8]) -> bool {
        let mut answer = vec![0; text.len()];
        stream.write_all(text).await.is_ok() && stream.read_exact(&mut answer).await.is_ok() && answer == text
    }

    /// Sets up this process as node 1 and a proxied echo server as node 2.
    async fn proxied_echo_server() -> (Network, SocketAddr) {
        let echo = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let listening = echo.local_addr().unwrap();
        tokio::spawn(async move {
            while let Ok((stream, _)) = echo.accept().await {
                tokio::spawn(async move {
                    let (mut read, mut write) = stream.into_split();
                    let _ = tokio::io::copy(&mut read, &mut write).await;
                });
            }
        });
        let mut network = Network::new(&mut SeededRng::new(3));
        let advertised = network.add(2, "127.0.0.1:0".parse().unwrap(), listening).await.unwrap();
        network.set_pid(1, std::process::id());
        (network, advertised)
    }

    #[test]
    fn partition_delays_bytes_until_it_heals() {
        block_on(async {
            let (network, address) = proxied_echo_server().await;
            let mut stream = TcpStream::connect(address).await?;
            assert!(is_echoed(&mut stream, b"one").await);
            // Cut only the return path, so that the request arrives but the echo does not.
            network.cut(2, 1);
            assert!(!network.is_connected(1, 2));
            stream.write_all(b"two").await?;
            let mut answer = [0; 3];
            let read_result =
                tokio::time::timeout(Duration::from_millis(300), stream.read_exact(&mut answer)).await;
            assert!(read_result.is_err(), "got {answer:?}");
            network.heal();
            tokio::time::timeout(wait::TIMEOUT, stream.read_exact(&mut answer)).await??;
            assert_eq!(&answer, b"two");
            Ok(())
        })
        .unwrap();
    }

    #[test]
    fn a_delay_is_added_in_each_direction() {
        block_on(async {
            let (network, address) = proxied_echo_server().await;
            let delay = Duration::from_millis(60);
            network.update_link(1, 2, |link| link.delay = delay);
            network.update_link(2, 1, |link| link.delay = delay);
            let mut stream = TcpStream::connect(address).await?;
            let started = Instant::now();
            assert!(is_echoed(&mut stream, b"slowly").await);
            assert!(started.elapsed() >= delay * 2, "{:?}", started.elapsed());
            Ok(())
        })
        .unwrap();
    }

    #[test]
    fn a_reset_breaks_connections_but_not_the_link() {
        block_on(async {
            let (network, address) = proxied_echo_server().await;
            let mut stream = TcpStream::connect(address).await?;
            assert!(is_echoed(&mut stream, b"one").await);
            network.reset(1, 2);
            let mut byte = [0; 1];
            let ended = tokio::time::timeout(wait::TIMEOUT, stream.read(&mut byte)).await?;
            assert!(matches!(ended, Ok(0) | Err(_)));
            let mut stream = TcpStream::connect(address).await?;
            assert!(is_echoed(&mut stream, b"again").await);
            Ok(())
        })
        .unwrap();
    }

    /// Uses the `/proc/net/tcp` format from the man page, with little-endian addresses.
    #[test]
    fn finds_connection_in_proc_net_tcp() {
        let table = "  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode\n\
             \x20  0: 0100007F:1F90 00000000:0000 0A 00000000:00000000 00:00000000 00000000     0        0 100 1\n\
             \x20  1: 0100007F:C000 0B00007F:1F90 01 00000000:00000000 00:00000000 00000000     0        0 4711 1\n";
        let (own, other) = ("127.0.0.1:49152".parse().unwrap(), "127.0.0.11:8080".parse().unwrap());
        assert_eq!(inode_of(table, own, other), Some(4711));
        assert_eq!(inode_of(table, other, own), None);
    }
}
