//! Background tasks: clock synchronization, snapshots, checkpoints, session expiry, and completion of interrupted
//! membership changes.

use std::sync::Arc;
use std::time::Duration;

use openraft::{Raft, ServerState};
use tessera_core::state::StateRead;
use tessera_core::time::UnixMillis;
use tokio::time::{Instant, MissedTickBehavior, interval, sleep, timeout};

use super::Inner;
use crate::batch::{Command, encode_command};
use crate::checkpoint::{self, DivergenceChecker};
use crate::clock::{Clock, monotonic_ms};
use crate::config::StoreConfig;
use crate::election::{is_running, server_metrics, wait_until};
use crate::job::supervise;
use crate::level::TIME_REWIND_LEVEL;
use crate::log_store::LogReader;
use crate::membership::MembershipManager;
use crate::proposer::{Leader, Proposer, leader_of};
use crate::sessions::Sessions;
use crate::state_machine::PublishedState;
use crate::transport::forward_client::{Forwarder, LeaderResponse};
use crate::type_config::{NodeId, TypeConfig};
use crate::wal::WalMetrics;
use crate::{critical_task, fault};

/// Interval between clock synchronization rounds.
const CLOCK_INTERVAL: Duration = Duration::from_secs(1);
/// Shorter interval used until the cluster time is known, because requests are blocked until then.
const INITIAL_CLOCK_INTERVAL: Duration = Duration::from_millis(20);
/// The state's time may be this far ahead without being rewound, because the cluster time soon catches up.
const MAX_AHEAD_MS: u64 = 2000;
const MEMBERSHIP_RETRY_DELAY: Duration = Duration::from_secs(1);
const SNAPSHOT_CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// Maximum delay, derived from the node ID, that keeps nodes from building snapshots at the same time.
const SNAPSHOT_STAGGER: Duration = Duration::from_secs(20);

/// Spawns the tasks on the current runtime. They must not hold the `Store`, because dropping it is what stops them.
pub(super) fn start(inner: &Inner, config: &StoreConfig, forwarder: &Arc<Forwarder>, proposer: &Proposer) {
    let raft = &inner.raft;
    let timekeeper = Timekeeper {
        raft: raft.clone(),
        clock: inner.clock.clone(),
        forwarder: forwarder.clone(),
        published: inner.published.clone(),
        proposer: proposer.clone(),
        commit_timeout: config.commit_timeout,
        no_rewind_until: Instant::now() + config.clock_grace_period,
    };
    critical_task::spawn(raft, timekeeper.run());
    let parts = Arc::new(JobContext {
        node: inner.node,
        raft: raft.clone(),
        config: config.clone(),
        clock: inner.clock.clone(),
        published: inner.published.clone(),
        wal: inner.wal.clone(),
        log: inner.log.clone(),
        proposer: proposer.clone(),
        sessions: inner.sessions.clone(),
        membership: inner.membership.clone(),
        divergence: inner.divergence.clone(),
    });
    parts.start("snapshots", snapshot_loop);
    parts.start("session expiry", expire_sessions);
    parts.start("initial session", open_session);
    parts.start("membership change", complete_membership_changes);
    parts.start("checkpoints", checkpoint_loop);
    parts.start("digests", |parts| {
        checkpoint::compute(parts.published.clone(), parts.divergence.checkpoints.clone())
    });
    parts.start("digest comparison", |parts| parts.divergence.clone().run());
}

struct JobContext {
    node: NodeId,
    raft: Raft<TypeConfig>,
    config: StoreConfig,
    clock: Arc<Clock>,
    published: Arc<PublishedState>,
    wal: Arc<WalMetrics>,
    log: LogReader,
    proposer: Proposer,
    sessions: Arc<Sessions>,
    membership: Arc<MembershipManager>,
    divergence: DivergenceChecker,
}

impl JobContext {
    fn start<Job>(self: &Arc<Self>, name: &'static str, job: fn(Arc<Self>) -> Job)
    where
        Job: Future<Output = ()> + Send + 'static,
    {
        let parts = self.clone();
        tokio::spawn(supervise(name, move || job(parts.clone())));
    }
}

/// Maintains the cluster time. Followers poll the leader, and the leader tracks the members' wall clocks.
struct Timekeeper {
    raft: Raft<TypeConfig>,
    clock: Arc<Clock>,
    forwarder: Arc<Forwarder>,
    published: Arc<PublishedState>,
    proposer: Proposer,
    commit_timeout: Duration,
    /// Right after boot, all clocks may be wrong until NTP corrects them.
    no_rewind_until: Instant,
}

impl Timekeeper {
    /// Synchronizes every second, and immediately after a leader change.
    async fn run(self) {
        let mut metrics = self.raft.server_metrics();
        loop {
            let current = metrics.borrow_and_update().clone();
            let leader = leader_of(&current);
            match &leader {
                Leader::Local => {
                    self.forwarder.leader_changed(None);
                    let voters = current.membership_config.membership().voter_ids().collect();
                    if self.clock.leader_tick(&voters, self.state_time()) {
                        self.rewind_state_time().await;
                    }
                }
                Leader::Remote(id, info) => {
                    self.forwarder.leader_changed(Some(*id));
                    let sent_at = monotonic_ms();
                    let answer = timeout(CLOCK_INTERVAL, self.forwarder.clock(*id, info)).await;
                    if let Ok(LeaderResponse::Clock(read)) = answer {
                        self.clock.record_leader_time(*id, sent_at, monotonic_ms(), read);
                    }
                }
                Leader::Unknown => self.forwarder.leader_changed(None),
            }
            let interval = if self.clock.is_synced() { CLOCK_INTERVAL } else { INITIAL_CLOCK_INTERVAL };
            let changed = wait_until(&mut metrics, |metrics| leader_of(metrics) != leader);
            if timeout(interval, changed).await == Ok(false) {
                return;
            }
        }
    }

    fn state_time(&self) -> UnixMillis {
        StateRead::time(&*self.published.state())
    }

    /// Rewinds the state's time if it is in the future. This can happen if an older version trusted the leader's clock,
    /// or if a majority of the clocks were wrong.
    async fn rewind_state_time(&self) {
        let (time, ahead) = (self.clock.now(), self.state_time());
        if Instant::now() < self.no_rewind_until
            || ahead.0 <= time.0.saturating_add(MAX_AHEAD_MS)
            || self.published.format_level() < TIME_REWIND_LEVEL
        {
            return;
        }
        tracing::warn!(
            ahead_ms = ahead.0 - time.0,
            "the time in the replicated state is in the future; rewinding it"
        );
        // On failure, the next tick retries.
        if let Ok(command) = encode_command(&Command::SetTimeBack { time }) {
            let _ = self.proposer.propose(command, Instant::now() + self.commit_timeout).await;
        }
    }
}

/// Triggers snapshots according to the policy. Also purges the log when it exceeds the byte limit, because the whole
/// log is kept in memory and read at startup.
async fn snapshot_loop(parts: Arc<JobContext>) {
    let JobContext { node, raft, config, published, wal, log, .. } = &*parts;
    let policy = config.snapshot;
    let mut ticks = interval(SNAPSHOT_CHECK_INTERVAL);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let spread = SNAPSHOT_STAGGER.min(policy.min_interval) / 4 * u32::try_from(node % 4).unwrap_or_default();
    let (mut bytes, mut revision, mut last_snapshot) =
        (wal.bytes_written(), published.applied().borrow().revision.0, Instant::now());
    let mut last_trigger = fault::snapshot_number();
    loop {
        ticks.tick().await;
        if !is_running(raft) {
            return;
        }
        let snapshot = raft.metrics().borrow().snapshot.map(|id| id.index);
        if let Some(upto) = snapshot.and_then(|snapshot| log.purge_target(policy.log_bytes, snapshot))
            && raft.trigger().purge_log(upto).await.is_err()
        {
            return;
        }
        let (bytes_now, revision_now) = (wal.bytes_written(), published.applied().borrow().revision.0);
        let written = bytes_now.saturating_sub(bytes);
        // Snapshot sooner during bulk writes such as imports, to bound memory use.
        let speedup = if written >= policy.log_bytes.saturating_mul(2) { 4 } else { 1 };
        let due = written >= policy.log_bytes
            || revision_now.saturating_sub(revision) >= policy.transactions
            || (last_snapshot.elapsed() >= policy.interval && revision_now > revision);
        let trigger = fault::snapshot_number();
        if trigger != last_trigger
            || (due && last_snapshot.elapsed() >= (policy.min_interval + spread) / speedup)
        {
            last_trigger = trigger;
            if raft.trigger().snapshot().await.is_err() {
                return;
            }
            (bytes, revision, last_snapshot) = (bytes_now, revision_now, Instant::now());
        }
    }
}

/// Periodically commits a checkpoint on the leader, if anything was applied since the last one.
async fn checkpoint_loop(parts: Arc<JobContext>) {
    let JobContext { config, published, divergence: comparison, .. } = &*parts;
    let mut ticks = interval(config.checkpoint_interval);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        ticks.tick().await;
        if server_metrics(&comparison.raft).state != ServerState::Leader {
            if !is_running(&comparison.raft) {
                return;
            }
            continue;
        }
        let applied = published.applied().borrow().log_id.map(|id| id.index);
        if applied == comparison.checkpoints.newest().map(|newest| newest.index) {
            continue;
        }
        // On failure, the next tick or the next leader retries.
        if let Err(error) = comparison.checkpoint(Instant::now() + config.commit_timeout).await {
            tracing::debug!(error = %error, "failed to commit a checkpoint");
        }
    }
}

/// Expires idle sessions on the leader. Proposes nothing if no session is idle.
async fn expire_sessions(parts: Arc<JobContext>) {
    let JobContext { raft, config, clock, published, proposer, .. } = &*parts;
    let idle = config.session_idle;
    let mut ticks = interval((idle / 10).clamp(Duration::from_millis(100), Duration::from_secs(60)));
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let idle_ms = u64::try_from(idle.as_millis()).unwrap_or(u64::MAX);
    loop {
        ticks.tick().await;
        if server_metrics(raft).state != ServerState::Leader {
            if !is_running(raft) {
                return;
            }
            continue;
        }
        clock.wait_synced().await;
        let idle_since = UnixMillis(clock.now().0.saturating_sub(idle_ms));
        if !published.state().sessions().any(|(_, session)| session.last_used < idle_since) {
            continue;
        }
        // On failure, the next tick or the next leader retries.
        if let Ok(command) = encode_command(&Command::ExpireSessions { idle_since }) {
            let _ = proposer.propose(command, Instant::now() + config.commit_timeout).await;
        }
    }
}

/// Opens the node's first session as soon as there is a leader.
async fn open_session(parts: Arc<JobContext>) {
    let mut metrics = parts.raft.server_metrics();
    while wait_until(&mut metrics, |metrics| leader_of(metrics) != Leader::Unknown).await {
        if parts.sessions.open(parts.config.commit_timeout).await {
            return;
        }
    }
}

/// Completes any interrupted membership change when this node becomes leader.
async fn complete_membership_changes(parts: Arc<JobContext>) {
    let mut metrics = parts.raft.server_metrics();
    while wait_until(&mut metrics, |metrics| metrics.state == ServerState::Leader).await {
        if let Err(error) = parts.membership.complete_joint_change().await {
            tracing::warn!(error = %error, "failed to complete the membership change");
            sleep(MEMBERSHIP_RETRY_DELAY).await;
            if !is_running(&parts.raft) {
                return;
            }
            continue;
        }
        if !wait_until(&mut metrics, |metrics| metrics.state != ServerState::Leader).await {
            return;
        }
    }
}
