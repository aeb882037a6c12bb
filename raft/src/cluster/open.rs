//! Store startup.

use std::collections::BTreeMap;
use std::io;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::{Arc, Mutex};

use arc_swap::ArcSwap;
use openraft::error::Fatal;
use openraft::storage::RaftLogStorage;
use openraft::{Config, Raft, SnapshotPolicy};
use thiserror::Error;
use tokio::net::TcpListener;

use super::{CommitCounters, Inner, RaftRuntime, Store, maintenance};
use crate::batcher::Batcher;
use crate::checkpoint::DivergenceChecker;
use crate::clock::Clock;
use crate::config::{InvalidConfig, StoreConfig};
use crate::disk::{DiskSpace, MIN_FREE_BYTES};
use crate::election::{self, ElectionDriver, ElectionTimers};
use crate::health::Health;
use crate::history::{History, HistoryError};
use crate::history_repair::HistoryRepair;
use crate::identity::{IdentityError, NodeIdentity};
use crate::job::supervise;
use crate::level::FormatLevels;
use crate::log_store::{LogOpenError, LogReader, LogStore};
use crate::membership::MembershipManager;
use crate::proposer::Proposer;
use crate::read_index::ReadIndexBatcher;
use crate::sessions::Sessions;
use crate::snapshot::{SnapshotDir, SnapshotError};
use crate::state_machine::{HistorySink, PublishedState, StateMachine};
use crate::status::Member;
use crate::transport::client::Peers;
use crate::transport::forward_client::Forwarder;
use crate::transport::join::JoinQueue;
use crate::transport::server::{self, Service};
use crate::transport::{APPEND_TIMEOUT, Network};
use crate::type_config::{ClusterId, NodeId, TypeConfig};
use crate::wal::{WalConfig, WalMetrics};
use crate::{critical_task, fault};

#[derive(Debug, Error)]
pub enum OpenError {
    #[error(transparent)]
    Config(#[from] InvalidConfig),
    #[error("failed to load the cluster TLS certificates")]
    Certificates(#[source] Box<dyn std::error::Error + Send + Sync>),
    #[error("failed to start the Raft runtime")]
    Runtime(#[source] io::Error),
    #[error("failed to listen for peers on {address}")]
    Listen {
        address: SocketAddr,
        #[source]
        source: io::Error,
    },
    /// The node would stop at its first write.
    #[error(
        "the disk holding {} is full ({free} bytes free); no data was lost, so free up space and \
         restart the node", path.display()
    )]
    DiskFull { path: PathBuf, free: u64 },
    #[error(transparent)]
    Log(#[from] LogOpenError),
    /// The data directory is incomplete or belongs to another node.
    #[error(transparent)]
    Identity(#[from] IdentityError),
    #[error(transparent)]
    Snapshot(#[from] SnapshotError),
    #[error(transparent)]
    History(#[from] HistoryError),
    /// Entries between the newest readable snapshot and the log are missing.
    #[error(
        "the log begins after entry {purged}, but the newest readable snapshot ends at entry {snapshot}: entries are \
         missing; wipe the data directory and join again under a new node id"
    )]
    Gap {
        /// Last log index in the snapshot, or 0 if there is no snapshot.
        snapshot: u64,
        /// Last purged log index.
        purged: u64,
    },
    #[error("failed to start Raft: {0}")]
    Raft(String),
}

/// The components loaded from the data directory.
struct Storage {
    identity: Arc<NodeIdentity>,
    log: LogStore,
    reader: LogReader,
    wal: Arc<WalMetrics>,
    snapshots: SnapshotDir,
    state: StateMachine,
    published: Arc<PublishedState>,
    history: Arc<History>,
}

fn open_storage(config: &StoreConfig, cluster: ClusterId) -> Result<Storage, OpenError> {
    if let Some(space) = DiskSpace::of(&config.data_dir).ok().filter(|space| space.free < MIN_FREE_BYTES) {
        return Err(OpenError::DiskFull { path: config.data_dir.clone(), free: space.free });
    }
    let own = NodeIdentity::open(&config.data_dir, cluster, config.node_id)?;
    let log = LogStore::open(WalConfig::new(&config.data_dir, cluster, config.node_id))?;
    let snapshots = SnapshotDir::open(&config.data_dir.join("snapshots"), cluster)?;
    let history = Arc::new(History::open(&config.data_dir.join("history"))?);
    let state = StateMachine::open(snapshots.clone(), sink(history.clone()), config.format_level)?;
    Ok(Storage {
        identity: own,
        reader: log.reader(),
        wal: log.metrics(),
        published: state.published(),
        log,
        snapshots,
        state,
        history,
    })
}

/// Checks that there is no gap between the latest snapshot and the log.
async fn check_continuity(disk: &mut Storage) -> Result<(), OpenError> {
    let log = disk.log.get_log_state().await.map_err(|error| OpenError::Raft(error.to_string()))?;
    match (log.last_purged_log_id, disk.state.last_applied()) {
        (Some(purged), snapshot) if snapshot.is_none_or(|snapshot| snapshot.index < purged.index) => {
            Err(OpenError::Gap { snapshot: snapshot.map_or(0, |id| id.index), purged: purged.index })
        }
        _ => Ok(()),
    }
}

fn sink(history: Arc<History>) -> HistorySink {
    Box::new(move |rows| {
        // Rows are numbered, so the repair task will detect the gap and fetch them from a peer.
        if let Err(error) = history.append(rows) {
            tracing::error!(error = %error, "failed to write to the audit log");
        }
    })
}

fn raft_config(config: &StoreConfig) -> Result<Arc<Config>, OpenError> {
    let raft = Config {
        cluster_name: config.cluster_id.clone(),
        heartbeat_interval: config.timing.heartbeat_ms,
        election_timeout_min: config.timing.election_min_ms,
        election_timeout_max: config.timing.election_max_ms,
        install_snapshot_timeout: 60_000,
        snapshot_policy: SnapshotPolicy::Never,
        max_in_snapshot_log_to_keep: fault::keep_entries().unwrap_or(config.snapshot.keep_entries),
        replication_lag_threshold: config.snapshot.keep_entries.max(1),
        // `ElectionDriver` starts elections instead, after a pre-vote.
        enable_elect: false,
        enable_heartbeat: false,
        ..Config::default()
    };
    let raft = raft.validate().map_err(|error| OpenError::Raft(error.to_string()))?;
    // openraft also uses the heartbeat interval as the `AppendEntries` timeout, which is too short for slow links.
    // `election::heartbeat_loop` sends the heartbeats instead, so this value acts only as the timeout.
    let heartbeat_interval = u64::try_from(APPEND_TIMEOUT.as_millis()).unwrap_or(u64::MAX);
    Ok(Arc::new(Config { heartbeat_interval, ..raft }))
}

pub(super) async fn open(config: StoreConfig) -> Result<Store, OpenError> {
    let cluster = config.validate()?;
    // Keep the existing provider if one is already installed.
    let _ = rustls::crypto::ring::default_provider().install_default();
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(config.threads)
        .thread_name("raft")
        .enable_all()
        .build()
        .map_err(OpenError::Runtime)?;
    let runtime = RaftRuntime::new(runtime);
    let handle = runtime.handle.clone();
    handle
        .spawn(async move { start(config, cluster, runtime).await })
        .await
        .map_err(|error| OpenError::Raft(error.to_string()))?
}

/// The inputs to `assemble`.
struct Components {
    identity: Arc<NodeIdentity>,
    config: StoreConfig,
    runtime: RaftRuntime,
    listen_addr: SocketAddr,
    raft: Raft<TypeConfig>,
    peers: Arc<Peers>,
    clock: Arc<Clock>,
    health: Arc<Health>,
    snapshots: SnapshotDir,
    published: Arc<PublishedState>,
    history: Arc<History>,
    log: LogReader,
    wal: Arc<WalMetrics>,
}

async fn start(config: StoreConfig, cluster: ClusterId, runtime: RaftRuntime) -> Result<Store, OpenError> {
    let mut disk = {
        let config = config.clone();
        let opened = tokio::task::spawn_blocking(move || open_storage(&config, cluster)).await;
        opened.map_err(|error| OpenError::Raft(error.to_string()))??
    };
    check_continuity(&mut disk).await?;
    let address = config.listen;
    let listen_error = |source| OpenError::Listen { address, source };
    let listener = TcpListener::bind(address).await.map_err(listen_error)?;
    let listen_addr = listener.local_addr().map_err(listen_error)?;
    let server = server::server(&config).map_err(|error| OpenError::Certificates(error.into()))?;
    let levels = FormatLevels::new(config.format_level, disk.published.clone());
    let clock = Arc::new(Clock::new(config.node_id));
    let health = Arc::new(Health::new(&config, disk.wal.clone(), disk.published.clone()));
    let peers =
        Arc::new(Peers::new(&config, cluster, disk.identity.clone(), levels, clock.clone(), health.clone()));
    let sender = peers.clone();
    disk.log.set_send_ahead(Box::new(move |request| sender.send_ahead(request)));
    let network = Network { peers: peers.clone(), log: disk.reader.clone() };
    let raft = Raft::new(config.node_id, raft_config(&config)?, network, disk.log, disk.state)
        .await
        .map_err(|error: Fatal<NodeId>| OpenError::Raft(error.to_string()))?;
    health.watch_metrics(raft.server_metrics());
    let (store, service) = assemble(
        Components {
            identity: disk.identity,
            config,
            runtime,
            listen_addr,
            raft,
            peers,
            clock,
            health,
            snapshots: disk.snapshots,
            published: disk.published,
            history: disk.history,
            log: disk.reader,
            wal: disk.wal,
        },
        cluster,
    );
    critical_task::spawn(&store.inner.raft, async move {
        if let Err(error) = server::serve(server, Arc::new(service), listener).await {
            tracing::error!(error = %error, "the peer listener failed");
        }
    });
    Ok(store)
}

/// Wires up the components and starts their tasks.
fn assemble(base: Components, cluster: ClusterId) -> (Store, Service) {
    let Components {
        identity: own,
        config,
        runtime,
        raft,
        peers,
        clock,
        health,
        published,
        history,
        log,
        ..
    } = base;
    let (node, timing) = (config.node_id, config.timing);
    let (heard, announcement) = (Arc::new(ElectionTimers::new()), Arc::new(ArcSwap::default()));
    let batcher = Batcher::start(node, &raft, clock.clone(), health.clone());
    peers.set_backlog(batcher.backlog());
    let forwarder = Arc::new(Forwarder::new(peers.clone(), runtime.handle.clone()));
    let own_reads = ReadIndexBatcher::local(&raft);
    let read_indexes = ReadIndexBatcher::via_leader(&raft, own_reads.clone(), forwarder.clone());
    let proposer = Proposer { raft: raft.clone(), batcher: batcher.clone(), forwarder: forwarder.clone() };
    let sessions = Arc::new(Sessions::new(node, proposer.clone()));
    let membership = Arc::new(MembershipManager::new(
        node,
        timing,
        raft.clone(),
        batcher.clone(),
        log.clone(),
        peers.clone(),
    ));
    let (joining, join_requests) = JoinQueue::new();
    let comparison = DivergenceChecker::new(node, raft.clone(), peers.clone(), proposer.clone());
    let service = Service {
        raft: raft.clone(),
        cluster,
        cluster_name: config.cluster_id.clone(),
        node,
        timing,
        identity: own.clone(),
        peers: peers.clone(),
        membership: membership.clone(),
        join_queue: joining,
        timers: heard.clone(),
        health: health.clone(),
        clock: clock.clone(),
        batcher: batcher.clone(),
        read_indexes: own_reads,
        snapshots: base.snapshots,
        history: history.reader(),
        checkpoints: comparison.checkpoints.clone(),
        levels: FormatLevels::new(config.format_level, published.clone()),
        last_rejections: Mutex::default(),
        announcement: announcement.clone(),
        zone: config.zone.clone(),
        senders: Mutex::new(BTreeMap::new()),
        snapshot_lock: tokio::sync::Mutex::default(),
    };
    let inner = Inner {
        node,
        identity: own,
        advertised: Member { raft_addr: config.advertise.clone(), api_url: config.api_url.clone() },
        join_requests: Mutex::new(Some(join_requests)),
        timing,
        commit_timeout: config.commit_timeout,
        listen_addr: base.listen_addr,
        data_dir: config.data_dir.clone(),
        format_level: config.format_level,
        raft,
        peers,
        published,
        history,
        log,
        wal: base.wal,
        timers: heard,
        health,
        clock,
        batcher,
        read_indexes,
        sessions,
        membership,
        divergence: comparison,
        forwarder,
        counters: CommitCounters::default(),
        announcement,
        zone: config.zone.clone(),
        runtime,
    };
    start_drivers(&inner, &config, &proposer);
    (Store { inner: Arc::new(inner) }, service)
}

/// Starts the election, heartbeat, history repair and maintenance tasks.
fn start_drivers(inner: &Inner, config: &StoreConfig, proposer: &Proposer) {
    let driver = ElectionDriver {
        raft: inner.raft.clone(),
        peers: inner.peers.clone(),
        timers: inner.timers.clone(),
        clock: inner.clock.clone(),
        published: inner.published.clone(),
        health: inner.health.clone(),
        timing: inner.timing,
        node: inner.node,
        jitter: Box::new(election::jitter),
    };
    critical_task::spawn(&inner.raft, driver.run());
    critical_task::spawn(
        &inner.raft,
        election::heartbeat_loop(inner.raft.clone(), inner.peers.clone(), inner.health.clone(), inner.timing),
    );
    let repair = HistoryRepair {
        node: inner.node,
        raft: inner.raft.clone(),
        peers: inner.peers.clone(),
        published: inner.published.clone(),
        history: inner.history.clone(),
    };
    tokio::spawn(supervise("audit log repair", move || repair.clone().run()));
    maintenance::start(inner, config, &inner.forwarder, proposer);
}
