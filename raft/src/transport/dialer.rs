//! Opens connections to peers, and finds a peer that is no longer at its stored address.
//!
//! The stored addresses can only change with a quorum, so nodes that have all moved must find each other without them.
//! Trying any known address is safe, because the TLS handshake proves the node ID.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::{Duration, Instant};

use arc_swap::ArcSwap;
use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use hyper_util::client::legacy::connect::HttpConnector;
use parking_lot::Mutex;
use tokio::net::TcpStream;
use tokio::time::{sleep, timeout};
use tokio_rustls::client::TlsStream;
use tonic::transport::Uri;
use tower::{BoxError, ServiceExt as _};

use super::tls::PeerTls;
use super::{CONNECT_TIMEOUT, member_name, node_name};
use crate::config::StoreConfig;
use crate::format::type_config::NodeId;
use crate::replica::readiness::Health;

const PROBE_TIMEOUT: Duration = Duration::from_secs(3);
/// Minimum time between searches for one peer, so that a dead peer costs the others few handshakes.
const SEARCH_INTERVAL: Duration = Duration::from_secs(1);

/// How long the fallback stays off after two machines were seen with one ID. It outlasts a restart of the original.
const CLONE_MEMORY: Duration = Duration::from_secs(600);

pub(crate) struct Dialer {
    cluster: String,
    pub(super) own_address: String,
    seeds: BTreeSet<String>,
    health: Arc<Health>,
    pub(crate) tls: ArcSwap<PeerTls>,
    /// The IP address that each peer last connected from.
    pub(crate) last_ips: Mutex<BTreeMap<NodeId, IpAddr>>,
    /// The IP address before the last, and when the peer last went back to such an address.
    earlier_ips: Mutex<BTreeMap<NodeId, (IpAddr, Option<Instant>)>>,
    /// The address that each peer last advertised to this node.
    advertised: Mutex<BTreeMap<NodeId, String>>,
}

impl Dialer {
    pub(super) fn new(config: &StoreConfig, health: Arc<Health>) -> Result<Self, BoxError> {
        Ok(Self {
            cluster: config.cluster_id.clone(),
            own_address: config.advertise.clone(),
            seeds: config.seeds.clone(),
            health,
            tls: ArcSwap::from_pointee(PeerTls::new(&config.tls)?),
            last_ips: Mutex::default(),
            earlier_ips: Mutex::default(),
            advertised: Mutex::default(),
        })
    }

    pub(crate) fn record_advertised(&self, node: NodeId, address: String) {
        self.advertised.lock().insert(node, address);
    }

    /// A peer that has moved does not call from its old address again, but a clone and its original take turns.
    pub(crate) fn record_caller(&self, node: NodeId, ip: IpAddr) {
        let last = self.last_ips.lock().insert(node, ip);
        let Some(last) = last.filter(|last| *last != ip && last.is_ipv4() == ip.is_ipv4()) else { return };
        let mut all = self.earlier_ips.lock();
        let (earlier, returned_at) = all.entry(node).or_insert((last, None));
        if std::mem::replace(earlier, last) == ip
            && returned_at.replace(Instant::now()).is_none_or(|at| at.elapsed() > CLONE_MEMORY)
        {
            tracing::warn!(node, first = %ip, second = %last, "a peer calls from two addresses; if one is a clone, turn it off");
        }
    }

    fn fallback_ip(&self, node: NodeId) -> Option<IpAddr> {
        let returned_at = self.earlier_ips.lock().get(&node).and_then(|(_, at)| *at);
        self.last_ips
            .lock()
            .get(&node)
            .copied()
            .filter(|_| returned_at.is_none_or(|at| at.elapsed() > CLONE_MEMORY))
    }

    /// Checks that `node` answers at exactly this address.
    pub(crate) async fn probe(&self, node: NodeId, address: &str) -> Result<(), BoxError> {
        timeout(PROBE_TIMEOUT, self.connect(Some(node), address, None)).await?.map(drop)
    }

    /// Falls back to `last_ip` if connecting by host name fails, because DNS may be stale.
    async fn connect(
        &self,
        target: Option<NodeId>,
        address: &str,
        last_ip: Option<IpAddr>,
    ) -> Result<TlsStream<TcpStream>, BoxError> {
        let mut tcp = HttpConnector::new();
        tcp.set_nodelay(true);
        tcp.set_connect_timeout(Some(CONNECT_TIMEOUT));
        let uri: Uri = format!("http://{address}").parse()?;
        let is_name = address.parse::<SocketAddr>().is_err();
        let fallback = last_ip.filter(|_| is_name).zip(uri.port_u16()).map(SocketAddr::from);
        let stream = match (tcp.clone().oneshot(uri).await, fallback) {
            (Err(error), Some(last)) => {
                tcp.oneshot(format!("http://{last}").parse()?).await.or(Err(error))?
            }
            (result, _) => result?,
        };
        let name = target.map_or_else(|| member_name(&self.cluster), |id| node_name(&self.cluster, id));
        Ok(self.tls.load_full().connect(name, stream.into_inner()).await?)
    }

    /// Returns an address other than `stored` at which `node` answers.
    async fn search(&self, node: NodeId, stored: &str) -> Option<String> {
        let mut candidates = self.seeds.clone();
        candidates.extend(self.advertised.lock().get(&node).cloned());
        // Members may have swapped their addresses.
        candidates.extend(self.health.member_addresses());
        candidates.retain(|address| address != stored && *address != self.own_address);
        let probe =
            |address: String| async move { self.probe(node, &address).await.is_ok().then_some(address) };
        let mut probes: FuturesUnordered<_> = candidates.into_iter().map(probe).collect();
        loop {
            if let Some(address) = probes.next().await? {
                return Some(address);
            }
        }
    }
}

/// Connects to one peer, at its stored address or where it was last found.
pub(super) struct Route {
    dialer: Arc<Dialer>,
    /// `None` accepts any member, and never searches.
    target: Option<NodeId>,
    pub(super) stored: String,
    found: Mutex<Option<String>>,
    search_lock: tokio::sync::Mutex<()>,
}

impl Route {
    pub(super) fn new(dialer: Arc<Dialer>, target: Option<NodeId>, stored: &str) -> Arc<Self> {
        let (found, search_lock) = Default::default();
        Arc::new(Self { dialer, target, stored: stored.to_owned(), found, search_lock })
    }

    /// A failure starts a search for the next attempt. It runs in the background, so a dead peer still fails quickly.
    pub(super) async fn connect(self: Arc<Self>) -> Result<TlsStream<TcpStream>, BoxError> {
        let address = self.found.lock().clone().unwrap_or_else(|| self.stored.clone());
        let last_ip = self.target.and_then(|node| self.dialer.fallback_ip(node));
        let result = self.dialer.connect(self.target, &address, last_ip).await;
        if let (Err(_), Some(node)) = (&result, self.target) {
            self.found.lock().take_if(|found| *found == address);
            tokio::spawn(self.search(node));
        }
        result
    }

    async fn search(self: Arc<Self>, node: NodeId) {
        let Ok(_guard) = self.search_lock.try_lock() else { return };
        if let Some(address) = self.dialer.search(node, &self.stored).await {
            tracing::info!(node, address, stored = self.stored, "found a peer at another address");
            *self.found.lock() = Some(address);
        }
        sleep(SEARCH_INTERVAL).await;
    }
}
