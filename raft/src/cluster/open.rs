//! Store startup.

use std::io;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;

use arc_swap::ArcSwap;
use openraft::storage::RaftLogStorage;
use parking_lot::Mutex;
use thiserror::Error;
use tokio::net::TcpListener;
use tokio::task::spawn_blocking;

use super::{RaftRuntime, Store, background_tasks};
use crate::audit_log::{AuditLog, AuditLogError};
use crate::config::{InvalidConfig, StoreConfig};
use crate::consensus::client_sessions::Sessions;
use crate::consensus::context::{CommitCounters, NodeContext};
use crate::consensus::divergence_check::DivergenceChecker;
use crate::consensus::election::{self, ElectionDriver, ElectionTimers};
use crate::consensus::membership::MembershipManager;
use crate::consensus::proposer::Proposer;
use crate::consensus::read_index::ReadIndexBatcher;
use crate::format::type_config::{ClusterId, Member};
use crate::integrity::quarantine;
use crate::replica::batcher::Batcher;
use crate::replica::cluster_time::Clock;
use crate::replica::raft_handle::Raft;
use crate::replica::readiness::Health;
use crate::replica::state_machine::{RowSink, StateMachine};
use crate::replica::supervisor::spawn_critical;
use crate::server;
use crate::snapshot::{SnapshotDir, SnapshotError};
use crate::storage::disk::{DiskSpace, MIN_FREE_BYTES};
use crate::storage::identity_file::{IdentityError, NodeIdentity};
use crate::storage::log_store::{LogOpenError, LogStore};
use crate::storage::wal::WalConfig;
use crate::transport::Network;
use crate::transport::client::Peers;
use crate::transport::forward_client::Forwarder;
use crate::transport::join_queue::JoinQueue;

#[derive(Debug, Error)]
pub enum OpenError {
    #[error(transparent)]
    Config(#[from] InvalidConfig),
    #[error("failed to load the cluster TLS certificates")]
    Certificates(#[source] Box<dyn std::error::Error + Send + Sync>),
    #[error("failed to start the Raft runtime")]
    Runtime(#[source] io::Error),
    #[error("failed to listen for peers on {address}")]
    Listen { address: SocketAddr, source: io::Error },
    /// The disk is too full to start: the node would stop at its first write.
    #[error(
        "the disk holding {} is full ({free_bytes} bytes free); no data was lost; free up space and \
         restart the node", path.display()
    )]
    DiskFull { path: PathBuf, free_bytes: u64 },
    #[error(transparent)]
    Log(#[from] LogOpenError),
    /// The data directory is incomplete or belongs to another node.
    #[error(transparent)]
    Identity(#[from] IdentityError),
    #[error(transparent)]
    Snapshot(#[from] SnapshotError),
    #[error(transparent)]
    AuditLog(#[from] AuditLogError),
    /// Entries between the newest readable snapshot and the log are missing.
    #[error(
        "the log begins after entry {purged_index}, but the newest readable snapshot ends at entry {snapshot}: entries are \
         missing; wipe the data directory and join again under a new node id"
    )]
    Gap {
        /// Last log index in the snapshot, or 0 if there is no snapshot.
        snapshot: u64,
        purged_index: u64,
    },
    #[error("failed to start Raft: {0}")]
    Raft(String),
}

fn raft_error(error: impl std::error::Error) -> OpenError {
    OpenError::Raft(error.to_string())
}

/// The components loaded from the data directory.
struct Storage {
    identity: Arc<NodeIdentity>,
    log: LogStore,
    snapshots: SnapshotDir,
    state: StateMachine,
    audit_log: Arc<AuditLog>,
}

fn open_storage(config: &StoreConfig, cluster: ClusterId) -> Result<Storage, OpenError> {
    if let Some(space) =
        DiskSpace::for_path(&config.data_dir).ok().filter(|space| space.free_bytes < MIN_FREE_BYTES)
    {
        return Err(OpenError::DiskFull { path: config.data_dir.clone(), free_bytes: space.free_bytes });
    }
    let identity = NodeIdentity::open(&config.data_dir, cluster, config.node_id)?;
    let log = LogStore::open(WalConfig::new(&config.data_dir, cluster, config.node_id))?;
    let snapshots = SnapshotDir::open(&config.data_dir.join("snapshots"), cluster)?;
    let audit_log = Arc::new(AuditLog::open(&config.data_dir.join("history"))?);
    let snapshots = snapshots.waiting_for(&audit_log);
    let state = StateMachine::open(snapshots.clone(), row_sink(audit_log.clone()), config.format_level)?;
    audit_log.set_gaps(state.published_state().state().audit_gaps());
    Ok(Storage { identity, log, snapshots, state, audit_log })
}

/// Checks that there is no gap between the latest snapshot and the log, and removes entries that contradict it.
async fn ensure_continuity(storage: &mut Storage) -> Result<(), OpenError> {
    let log = storage.log.get_log_state().await.map_err(raft_error)?;
    match (log.last_purged_log_id, storage.state.last_applied()) {
        (Some(purged), snapshot) if snapshot.is_none_or(|snapshot| snapshot.index < purged.index) => {
            Err(OpenError::Gap { snapshot: snapshot.map_or(0, |id| id.index), purged_index: purged.index })
        }
        (_, Some(snapshot)) => storage.log.discard_conflict_with(snapshot).await.map_err(raft_error),
        (_, None) => Ok(()),
    }
}

fn row_sink(audit_log: Arc<AuditLog>) -> RowSink {
    Box::new(move |rows| {
        // This fails only if the writer has given up. Then no snapshot can be stored, so the log keeps the rows, and
        // the node is about to stop.
        let _ = audit_log.append_applied(rows);
    })
}

pub(super) async fn open(config: StoreConfig) -> Result<Store, OpenError> {
    let cluster = config.validate()?;
    // Keep the existing provider if one is already installed.
    #[expect(
        deprecated,
        reason = "rustls prefers a provider with post-quantum algorithms, which needs a second C library"
    )]
    let _ = rustls::crypto::ring::default_provider().install_default();
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(config.threads)
        .thread_name("raft")
        .enable_all()
        .build()
        .map_err(OpenError::Runtime)?;
    let runtime = RaftRuntime::new(runtime);
    let handle = runtime.handle.clone();
    let startup =
        async move { Ok(Store { inner: start(config, cluster).await?, runtime: Arc::new(runtime) }) };
    handle.spawn(startup).await.map_err(raft_error)?
}

/// Opens the storage, wires up the components and starts their tasks. Must run on the Raft runtime.
async fn start(config: StoreConfig, cluster: ClusterId) -> Result<Arc<NodeContext>, OpenError> {
    let copy = config.clone();
    let mut disk = spawn_blocking(move || open_storage(&copy, cluster)).await.map_err(raft_error)??;
    ensure_continuity(&mut disk).await?;
    let (node, address) = (config.node_id, config.listen);
    let bound = TcpListener::bind(address).await.and_then(|listener| Ok((listener.local_addr()?, listener)));
    let (listen_addr, listener) = bound.map_err(|source| OpenError::Listen { address, source })?;

    let (log, wal, published) = (disk.log.reader(), disk.log.metrics(), disk.state.published_state());
    let clock = Arc::new(Clock::new(node));
    let health = Arc::new(Health::new(&config, wal.clone(), published.clone()));
    if quarantine::is_quarantined(&config.data_dir) {
        health.quarantine();
    }
    let peers = Peers::new(&config, disk.identity.clone(), clock.clone(), health.clone());
    let peers = Arc::new(peers.map_err(OpenError::Certificates)?);
    let network = Network { peers: peers.clone(), log: log.clone() };
    let raft_config = Arc::new(config.raft_config().map_err(raft_error)?);
    let raft = openraft::Raft::new(node, raft_config, network, disk.log, disk.state).await;
    let raft = Raft::new(raft.map_err(raft_error)?);
    health.watch_metrics(raft.watch_server());

    let batcher = Batcher::start(&raft, clock.clone(), health.clone());
    peers.set_backlog(batcher.backlog());
    let forwarder = Arc::new(Forwarder::new(peers.clone(), tokio::runtime::Handle::current()));
    let local_read_indexes = ReadIndexBatcher::local(&raft);
    let proposer = Proposer { raft: raft.clone(), batcher: batcher.clone(), forwarder: forwarder.clone() };
    let membership = MembershipManager {
        node,
        timing: config.timing,
        raft: raft.clone(),
        batcher: batcher.clone(),
        log: log.clone(),
        peers: peers.clone(),
        change_lock: tokio::sync::Mutex::default(),
    };
    let (join_queue, join_requests) = JoinQueue::new();
    let context = Arc::new(NodeContext {
        advertised_member: Member { raft_addr: config.advertise.clone(), api_url: config.api_url.clone() },
        read_indexes: ReadIndexBatcher::via_leader(&raft, local_read_indexes.clone(), forwarder.clone()),
        sessions: Sessions::new(node, proposer.clone()),
        membership: Arc::new(membership),
        divergence: DivergenceChecker::new(node, raft.clone(), peers.clone(), proposer.clone()),
        timers: Arc::new(ElectionTimers::new()),
        join_requests: Mutex::new(Some(join_requests)),
        counters: CommitCounters::default(),
        old_calls: AtomicU64::default(),
        announcement: ArcSwap::default(),
        identity: disk.identity,
        audit_log: disk.audit_log,
        snapshots: disk.snapshots,
        node,
        cluster,
        config,
        listen_addr,
        join_queue,
        raft,
        peers,
        published_state: published,
        log,
        wal_metrics: wal,
        health,
        clock,
        batcher,
        proposer,
        local_read_indexes,
        forwarder,
    });
    start_tasks(&context);
    spawn_critical(&context.raft, server::serve(context.clone(), listener));
    Ok(context)
}

/// Starts the election, audit log repair and maintenance tasks.
fn start_tasks(context: &Arc<NodeContext>) {
    let NodeContext { raft, peers, health, config, .. } = &**context;
    peers.set_local_node(Arc::<NodeContext>::downgrade(context));
    let driver = Arc::new(ElectionDriver {
        raft: raft.clone(),
        peers: peers.clone(),
        timers: context.timers.clone(),
        clock: context.clock.clone(),
        published_state: context.published_state.clone(),
        health: health.clone(),
        timing: config.timing,
        node: context.node,
        jitter: Box::new(election::jitter),
    });
    spawn_critical(raft, driver.clone().run());
    spawn_critical(raft, driver.pause_unfit_leader());
    background_tasks::start(context);
}
