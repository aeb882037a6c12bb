//! In-process multi-node clusters that use real TLS over loopback.

use std::{
    collections::BTreeMap,
    net::SocketAddr,
    path::PathBuf,
    sync::{Arc, Condvar, Mutex},
    time::Duration,
};

use rcgen::{BasicConstraints, CertificateParams, IsCa, Issuer, KeyPair};
use tempfile::TempDir;
use tessera_core::audit::{AuditLogRow, AuditRowV1};
use tessera_core::record::{Key, Record, UsageV1};
use tessera_core::state::StateRead;
use tessera_core::state::txn::{Dependency, Expectation, Outcome, Revision, Txn};
use tessera_raft::cluster::{CommitError, Member, NodeStatus, OpenError, Role, State, Store};
use tessera_raft::config::{NodeTls, SnapshotPolicy, StoreConfig, Timing};
use tessera_raft::format::format_level::{FIRST_LEVEL, FORMAT_LEVEL};
use tessera_raft::recovery::restore::RestoreTarget;
use tessera_raft::storage::log_store::LogOpenError;
use tessera_raft::storage::wal;
use tessera_test_ports::free_ports;
use tokio::time::Instant;

pub(crate) const CLUSTER: &str = "0f8fad5b-d9cb-469f-a165-70867728950e";
/// The genesis ID with which all test nodes are admitted.
const GENESIS: [u8; 16] = [7; 16];
/// Timeout for every wait and commit. It only guards against hangs.
pub(crate) const TEST_TIMEOUT: Duration = Duration::from_secs(60);

/// Default timing. The long election timeout avoids spurious elections on a busy machine, while still allowing a retry
/// within [`TEST_TIMEOUT`].
const STABLE_TIMING: Timing = Timing { heartbeat_ms: 500, election_min_ms: 2000, election_max_ms: 20_000 };
/// Timing for tests that wait for an election timeout. See [`use_quick_elections`].
const QUICK_TIMING: Timing = Timing { election_max_ms: 3000, ..STABLE_TIMING };
/// Long enough for the election timeout to expire with [`use_quick_elections`].
pub(crate) const LONGER_THAN_ELECTION_TIMEOUT: Duration =
    Duration::from_millis(QUICK_TIMING.election_max_ms + 500);

/// Shortens the election timeout, so that a failed leader is replaced within seconds.
pub(crate) fn use_quick_elections(config: &mut StoreConfig) {
    config.timing = QUICK_TIMING;
}

/// Opens a store, waiting until the previous instance has released the address and the log.
pub(crate) async fn open(config: StoreConfig) -> Result<Store, OpenError> {
    let deadline = Instant::now() + TEST_TIMEOUT;
    loop {
        match Store::open(config.clone()).await {
            Err(
                OpenError::Listen { .. }
                | OpenError::Log(LogOpenError::Wal(wal::OpenError::InUse { .. }))
                | OpenError::AuditLog(_),
            ) if Instant::now() < deadline => {
                tokio::time::sleep(Duration::from_millis(20)).await;
            }
            opened => return opened,
        }
    }
}

/// A test CA that issues node certificates.
pub(crate) struct Pki {
    issuer: Issuer<'static, KeyPair>,
    ca_pem: String,
}

impl Pki {
    pub(crate) fn new() -> Self {
        let mut params = CertificateParams::new(Vec::<String>::new()).unwrap();
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        let key = KeyPair::generate().unwrap();
        let ca_pem = params.self_signed(&key).unwrap().pem();
        Self { issuer: Issuer::new(params, key), ca_pem }
    }

    pub(crate) fn node(&self, node: u64, cluster: &str) -> NodeTls {
        let name = format!("node-{node}.{cluster}.tessera");
        let key = KeyPair::generate().unwrap();
        let names = vec![name, format!("member.{cluster}.tessera")];
        let cert = CertificateParams::new(names).unwrap().signed_by(&key, &self.issuer).unwrap();
        NodeTls {
            ca_pem: self.ca_pem.clone().into_bytes(),
            cert_pem: cert.pem().into_bytes(),
            key_pem: key.serialize_pem().into_bytes(),
        }
    }
}

/// A set of in-process nodes. A stopped node keeps its directory and address.
pub(crate) struct TestCluster {
    pub(crate) pki: Pki,
    dir: TempDir,
    addresses: BTreeMap<u64, SocketAddr>,
    ports: Mutex<BTreeMap<u64, u16>>,
    running: BTreeMap<u64, Store>,
    configure: Arc<dyn Fn(&mut StoreConfig) + Send + Sync>,
}

impl TestCluster {
    pub(crate) fn new(change: impl Fn(&mut StoreConfig) + Send + Sync + 'static) -> Self {
        Self {
            pki: Pki::new(),
            dir: TempDir::new().unwrap(),
            addresses: BTreeMap::new(),
            ports: Mutex::default(),
            running: BTreeMap::new(),
            configure: Arc::new(change),
        }
    }

    pub(crate) fn config(&self, node: u64) -> StoreConfig {
        let port = *self.ports.lock().unwrap().entry(node).or_insert_with(|| free_ports(1));
        let listen = SocketAddr::from(([127, 0, 0, 1], port));
        let tls = self.pki.node(node, CLUSTER);
        let mut config = StoreConfig::new(self.data_dir(node), CLUSTER.into(), node, listen, tls);
        config.commit_timeout = TEST_TIMEOUT;
        config.timing = STABLE_TIMING;
        (self.configure)(&mut config);
        config
    }

    pub(crate) fn data_dir(&self, node: u64) -> PathBuf {
        self.dir.path().join(node.to_string())
    }

    /// Starts a node and admits it.
    pub(crate) async fn start(&mut self, node: u64) -> Store {
        self.start_with(node, self.config(node)).await
    }

    pub(crate) async fn start_with(&mut self, node: u64, config: StoreConfig) -> Store {
        let store =
            open(config).await.unwrap_or_else(|error| panic!("failed to start node {node}: {error:?}"));
        store.admit(GENESIS).await.unwrap();
        self.addresses.insert(node, store.listen_addr());
        self.running.insert(node, store.clone());
        store
    }

    /// Stops a node without transferring leadership.
    pub(crate) async fn kill(&mut self, node: u64) {
        let store = self.running.remove(&node).unwrap();
        store.kill().await;
    }

    pub(crate) async fn kill_follower(&mut self) -> u64 {
        let follower = self.any_follower().await;
        self.kill(follower).await;
        follower
    }

    /// Kills every node except `survivor` and returns their IDs.
    pub(crate) async fn kill_all_but(&mut self, survivor: u64) -> Vec<u64> {
        let others: Vec<u64> = self.running.keys().copied().filter(|id| *id != survivor).collect();
        for id in &others {
            self.kill(*id).await;
        }
        others
    }

    pub(crate) fn get(&self, node: u64) -> Store {
        self.running[&node].clone()
    }

    pub(crate) fn all(&self) -> Vec<Store> {
        self.running.values().cloned().collect()
    }

    pub(crate) fn members(&self) -> BTreeMap<u64, Member> {
        let member = |address: &SocketAddr| Member { raft_addr: address.to_string(), api_url: String::new() };
        self.addresses.iter().map(|(id, address)| (*id, member(address))).collect()
    }

    /// Returns a restore target for node 1, with an empty data directory.
    pub(crate) async fn restore_target(&mut self) -> RestoreTarget {
        // Start the node once, because its address is known only after it has started listening.
        self.start(1).await;
        self.kill(1).await;
        std::fs::remove_dir_all(self.data_dir(1)).unwrap();
        RestoreTarget {
            data_dir: self.data_dir(1),
            cluster_id: CLUSTER.to_owned(),
            node_id: 1,
            advertised_member: self.member(1),
        }
    }

    pub(crate) fn member(&self, node: u64) -> Member {
        self.members()[&node].clone()
    }

    /// Starts a cluster at the current format level, whose transport differs from that of earlier levels.
    pub(crate) async fn bootstrap(
        count: u64,
        change: impl Fn(&mut StoreConfig) + Send + Sync + 'static,
    ) -> Self {
        Self::bootstrap_at_level(count, FORMAT_LEVEL, change).await
    }

    /// Starts nodes 1 to `count`, bootstraps them from node 1 and waits until all are at `level` and have a leader.
    pub(crate) async fn bootstrap_at_level(
        count: u64,
        level: u32,
        change: impl Fn(&mut StoreConfig) + Send + Sync + 'static,
    ) -> Self {
        let mut nodes = Self::new(change);
        for node in 1..=count {
            nodes.start(node).await;
        }
        nodes.get(1).bootstrap(nodes.members()).await.unwrap();
        let leader = nodes.get(nodes.leader().await);
        if level > FIRST_LEVEL {
            let writes = vec![(Key::FormatLevel, Some(Record::FormatLevel(level)))];
            commit_with_retry(&leader, &Txn { writes, ..Txn::default() }).await;
            let has_risen = || nodes.all().iter().all(|store| store.status().format_level == level);
            wait_until("all nodes are at the level", has_risen).await;
        }
        nodes
    }

    /// Waits until all running nodes agree on a leader, and returns it.
    pub(crate) async fn leader(&self) -> u64 {
        let mut leader = 0;
        wait_until("the nodes agree on a leader", || {
            let statuses: Vec<_> = self.all().iter().map(|store| store.status()).collect();
            let Some(first) = statuses[0].leader.filter(|id| self.running.contains_key(id)) else {
                return false;
            };
            leader = first;
            statuses.iter().all(|status| status.leader == Some(first))
                && statuses.iter().any(|status| status.node_id == first && status.role == Role::Leader)
        })
        .await;
        leader
    }

    /// Retries the leadership transfer until `target` is the leader. An attempt can fail because of new log entries or,
    /// with five voters, an unexpired leader lease.
    pub(crate) async fn transfer_leadership(&self, target: u64) {
        let deadline = Instant::now() + TEST_TIMEOUT;
        loop {
            let leader = self.leader().await;
            if leader == target {
                return;
            }
            let result = self.get(leader).transfer_leadership(target).await;
            assert!(Instant::now() < deadline, "leadership transfer failed: {result:?}");
        }
    }

    pub(crate) async fn any_follower(&self) -> u64 {
        let leader = self.leader().await;
        *self.running.keys().find(|id| **id != leader).unwrap()
    }

    /// Waits until all running nodes have the same state, and returns it.
    pub(crate) async fn converged_state(&self) -> Arc<State> {
        let newest = self.get(*self.running.keys().next().unwrap()).barrier().await.unwrap();
        for store in self.all() {
            store.wait_applied(newest.revision(), Instant::now() + TEST_TIMEOUT).await.unwrap();
        }
        wait_until("all nodes have the same state", || {
            let digests: Vec<_> = self.all().iter().map(|store| store.view().digest()).collect();
            digests.windows(2).all(|pair| pair[0] == pair[1])
        })
        .await;
        self.all()[0].view()
    }
}

/// Returns a snapshot policy that retains almost no log entries.
pub(crate) fn short_log_policy() -> SnapshotPolicy {
    SnapshotPolicy { keep_entries: 2, min_interval: Duration::ZERO, ..SnapshotPolicy::default() }
}

#[track_caller]
pub(crate) fn wait_until(description: &str, mut condition: impl FnMut() -> bool) -> impl Future<Output = ()> {
    let caller = std::panic::Location::caller();
    let description = description.to_owned();
    async move {
        let deadline = Instant::now() + TEST_TIMEOUT;
        while !condition() {
            assert!(
                Instant::now() < deadline,
                "{caller}: timed out after {TEST_TIMEOUT:?} waiting until {description}"
            );
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    }
}

/// Asserts that a condition stays true for the given time.
#[track_caller]
pub(crate) fn assert_stays_true(
    description: &str,
    time: Duration,
    mut condition: impl FnMut() -> bool,
) -> impl Future<Output = ()> {
    let caller = std::panic::Location::caller();
    let description = description.to_owned();
    async move {
        let deadline = Instant::now() + time;
        while Instant::now() < deadline {
            assert!(condition(), "{caller}: condition became false: {description}");
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    }
}

pub(crate) fn usage_key(name: &str) -> Key {
    Key::Usage(name.into())
}

pub(crate) fn counter(state: &dyn StateRead, name: &str) -> u64 {
    match state.record(&usage_key(name)).map(|slot| slot.record) {
        Some(Record::Usage(usage)) => usage.next_counter,
        _ => 0,
    }
}

/// Builds a transaction that sets a counter unconditionally and appends an audit log row.
pub(crate) fn set(name: &str, value: u64) -> Txn {
    let record = Record::Usage(Arc::new(UsageV1 { next_counter: value, ..UsageV1::default() }));
    let row = AuditRowV1 { info: format!("{name}={value}").into(), ..AuditRowV1::default() };
    Txn {
        writes: vec![(usage_key(name), Some(record))],
        audit_rows: vec![AuditLogRow::Audit(row)],
        ..Txn::default()
    }
}

/// Builds a transaction that increments a counter, conditional on its revision in `state`.
pub(crate) fn increment(state: &dyn StateRead, name: &str) -> Txn {
    let key = usage_key(name);
    let revision = state.record(&key).map_or(Revision(0), |slot| slot.revision);
    let expects = vec![Expectation { dependency: Dependency::Record(key), revision }];
    Txn { expects, ..set(name, counter(state, name) + 1) }
}

/// Asserts that a commit succeeded and returns its revision.
#[track_caller]
pub(crate) fn assert_committed(outcome: Result<Outcome, CommitError>) -> Revision {
    match outcome.map(Outcome::unwrap_duplicate) {
        Ok(Outcome::Committed(revision)) => revision,
        other => panic!("not committed: {other:?}"),
    }
}

/// Sets a counter to each value in turn.
pub(crate) async fn commit_each(store: &Store, name: &str, values: impl IntoIterator<Item = u64>) {
    for value in values {
        assert_committed(store.commit(set(name, value)).await);
    }
}

/// Retries a commit until it succeeds, for tests with a short `commit_timeout`. The transaction must be idempotent.
pub(crate) async fn commit_with_retry(store: &Store, txn: &Txn) -> Revision {
    let deadline = Instant::now() + TEST_TIMEOUT;
    loop {
        match store.commit(txn.clone()).await {
            Err(CommitError::Unavailable | CommitError::OutcomeUnknown) if Instant::now() < deadline => {}
            outcome => return assert_committed(outcome),
        }
    }
}

/// Retries a linearizable read until it succeeds.
pub(crate) async fn barrier_with_retry(store: &Store) -> Arc<State> {
    let deadline = Instant::now() + TEST_TIMEOUT;
    loop {
        match store.barrier().await {
            Err(CommitError::Unavailable) if Instant::now() < deadline => {}
            state => return state.unwrap(),
        }
    }
}

/// Polls the cluster status until every member responds within the one-second timeout.
pub(crate) async fn wait_all_reachable(store: &Store) -> Vec<NodeStatus> {
    let deadline = Instant::now() + TEST_TIMEOUT;
    loop {
        let status = store.cluster_status().await;
        if status.iter().all(|node| node.reachable) {
            return status;
        }
        assert!(Instant::now() < deadline, "some members are unreachable: {status:?}");
        tokio::time::sleep(Duration::from_millis(5)).await;
    }
}

/// Blocks all threads of a node's Raft runtime, like a stopped process.
pub(crate) struct FrozenRuntime(Arc<(Mutex<bool>, Condvar)>);

impl FrozenRuntime {
    pub(crate) async fn freeze(store: &Store) -> Self {
        let threads = store.raft_runtime().metrics().num_workers();
        let gate = Arc::new((Mutex::new(false), Condvar::new()));
        let blocked = Arc::new(std::sync::atomic::AtomicUsize::new(0));
        for _ in 0..threads {
            let (gate, blocked) = (gate.clone(), blocked.clone());
            store.raft_runtime().spawn(async move {
                blocked.fetch_add(1, std::sync::atomic::Ordering::SeqCst);
                let (open, opened) = &*gate;
                drop(opened.wait_while(open.lock().unwrap(), |open| !*open).unwrap());
            });
        }
        wait_until("all threads are blocked", || {
            blocked.load(std::sync::atomic::Ordering::SeqCst) == threads
        })
        .await;
        Self(gate)
    }

    pub(crate) fn thaw(self) {
        drop(self);
    }
}

impl Drop for FrozenRuntime {
    fn drop(&mut self) {
        *self.0.0.lock().unwrap() = true;
        self.0.1.notify_all();
    }
}

/// Returns the value of the store's counter or gauge `tessera_raft_{name}`.
pub(crate) fn metric(store: &Store, name: &str) -> u64 {
    let text = prometheus::TextEncoder::new().encode_to_string(&store.metrics()).unwrap();
    let prefix = format!("tessera_raft_{name} ");
    text.lines().find_map(|line| line.strip_prefix(&prefix)).unwrap().parse().unwrap()
}
