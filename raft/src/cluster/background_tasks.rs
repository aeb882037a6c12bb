//! Background tasks: clock synchronization, snapshots, checkpoints, session expiry, reports of changed leadership, and
//! completion of interrupted membership changes.

use std::sync::Arc;
use std::time::Duration;

use openraft::ServerState;
use tessera_core::state::StateRead;
use tessera_core::time::UnixMillis;
use tokio::time::{Instant, Interval, MissedTickBehavior, interval, sleep, timeout};

use crate::concurrency::ticks::{TICK, next_tick};
use crate::consensus::context::NodeContext;
use crate::consensus::divergence_check;
use crate::consensus::proposer::{Leader, current_leader};
use crate::diagnostics::fault_injection;
use crate::format::batch::{Command, encode_command};
use crate::format::format_level::TIME_REWIND_LEVEL;
use crate::integrity::{audit_log_repair, quarantine, snapshot_check};
use crate::replica::cluster_time::monotonic_ms;
use crate::replica::raft_handle::{Raft, is_running, wait_until};
use crate::replica::supervisor::{spawn_critical, supervise};
use crate::state::topic::Topic;

/// Interval between clock synchronization rounds.
const CLOCK_SYNC_INTERVAL: Duration = Duration::from_secs(1);
/// Shorter interval used until the cluster time is known, because requests are blocked until then.
const INITIAL_CLOCK_INTERVAL: Duration = Duration::from_millis(20);
/// The replicated time is rewound if it is ahead of the cluster time by more than this. A smaller gap closes on its
/// own.
const MAX_CLOCK_LEAD_MS: u64 = 2000;
const MEMBERSHIP_RETRY_DELAY: Duration = Duration::from_secs(1);
/// Upper bound on the per-node snapshot delay, which keeps nodes from all building snapshots at the same time.
const SNAPSHOT_STAGGER: Duration = Duration::from_secs(20);

/// Spawns the tasks on the current runtime. The tasks must not hold the `Store`, because they stop only when it is
/// dropped.
pub(super) fn start(context: &Arc<NodeContext>) {
    spawn_job(context, "audit log repair", audit_log_repair::run);
    spawn_job(context, "audit log scrub", audit_log_repair::scrub);
    spawn_job(context, "audit log writer", stop_without_audit_log_writer);
    // Right after boot, all clocks may be wrong until NTP corrects them, so do not move cluster time backwards yet.
    let no_rewind_until = Instant::now() + context.config.clock_grace_period;
    spawn_critical(&context.raft, clock_loop(context.clone(), no_rewind_until));
    spawn_job(context, "snapshots", snapshot_loop);
    spawn_job(context, "snapshot check", snapshot_check::run);
    spawn_job(context, "quarantine", quarantine::run);
    spawn_job(context, "session expiry", expire_sessions);
    spawn_job(context, "initial session", open_session);
    spawn_job(context, "membership change", complete_membership_changes);
    spawn_job(context, "leadership", report_leadership);
    spawn_job(context, "checkpoints", checkpoint_loop);
    spawn_job(context, "digests", |context| {
        divergence_check::compute_digests(
            context.published_state.clone(),
            context.divergence.checkpoints.clone(),
        )
    });
    spawn_job(context, "digest comparison", |context| context.divergence.clone().run());
}

fn spawn_job<Job>(context: &Arc<NodeContext>, name: &'static str, job: fn(Arc<NodeContext>) -> Job)
where
    Job: Future<Output = ()> + Send + 'static,
{
    let context = context.clone();
    tokio::spawn(supervise(name, move || job(context.clone())));
}

/// Stops the node if the audit log's writer gives up, because the log could never be purged again.
async fn stop_without_audit_log_writer(context: Arc<NodeContext>) {
    while context.audit_log.is_running() {
        next_tick(TICK).await;
    }
    tracing::error!(
        "the audit log cannot be written; stopping the node, which keeps the rows in its Raft log"
    );
    // This fails only if Raft has already stopped.
    let _ = context.raft.shutdown().await;
}

/// Maintains the cluster time. A follower asks the leader unless heartbeats bring the time, and the leader tracks the
/// members' wall clocks. Synchronizes every second, and immediately after a leader change.
async fn clock_loop(context: Arc<NodeContext>, no_rewind_until: Instant) {
    let mut metrics = context.raft.watch_server();
    loop {
        let current = metrics.borrow_and_update().clone();
        let leader = current_leader(&current);
        match &leader {
            Leader::Local => {
                context.forwarder.leader_changed(None);
                let voters = current.membership_config.membership().voter_ids().collect();
                if context.clock.leader_tick(&voters, StateRead::time(&*context.published_state.state())) {
                    rewind_state_time(&context, no_rewind_until).await;
                }
            }
            Leader::Remote(id, _) if context.clock.has_recent_time_from(*id) => {
                context.forwarder.leader_changed(Some(*id));
            }
            Leader::Remote(id, info) => {
                context.forwarder.leader_changed(Some(*id));
                let sent_at = monotonic_ms();
                let answer =
                    timeout(CLOCK_SYNC_INTERVAL, context.forwarder.fetch_leader_time(*id, info)).await;
                if let Ok(Some(leader_ms)) = answer {
                    context.clock.record_leader_time(*id, sent_at, monotonic_ms(), leader_ms);
                }
            }
            Leader::Unknown => context.forwarder.leader_changed(None),
        }
        let interval = if context.clock.is_synced() { CLOCK_SYNC_INTERVAL } else { INITIAL_CLOCK_INTERVAL };
        let changed = wait_until(&mut metrics, |metrics| current_leader(metrics) != leader);
        if timeout(interval, changed).await == Ok(false) {
            return;
        }
    }
}

/// Rewinds the state's time if it is in the future. This can happen if a majority of the clocks were wrong.
async fn rewind_state_time(context: &NodeContext, no_rewind_until: Instant) {
    let (time, state_time) = (context.clock.now(), StateRead::time(&*context.published_state.state()));
    if Instant::now() < no_rewind_until
        || state_time.0 <= time.0.saturating_add(MAX_CLOCK_LEAD_MS)
        || context.published_state.format_level() < TIME_REWIND_LEVEL
    {
        return;
    }
    tracing::warn!(
        ahead_ms = state_time.0 - time.0,
        "the time in the replicated state is in the future; rewinding it"
    );
    // On failure, the next tick retries.
    if let Ok(command) = encode_command(&Command::SetTimeBack { time }) {
        let _ = context.proposer.propose(command, Instant::now() + context.config.commit_timeout).await;
    }
}

/// Triggers snapshots according to the policy. Also purges the log when it exceeds the byte limit, because the whole
/// log is kept in memory and read at startup.
async fn snapshot_loop(context: Arc<NodeContext>) {
    let NodeContext { node, raft, config, published_state: published, wal_metrics: wal, log, .. } = &*context;
    let policy = config.snapshot;
    let stagger = SNAPSHOT_STAGGER.min(policy.min_interval) / 4 * u32::try_from(node % 4).unwrap_or_default();
    let (mut bytes, mut revision, mut last_snapshot) =
        (wal.bytes_written(), published.applied().borrow().revision.0, Instant::now());
    let mut last_trigger = fault_injection::current().snapshot;
    loop {
        next_tick(TICK).await;
        if !is_running(raft) {
            return;
        }
        let snapshot = raft.current_metrics().snapshot.map(|id| id.index);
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
            || revision_now.saturating_sub(revision) >= policy.transaction_threshold
            || (last_snapshot.elapsed() >= policy.interval && revision_now > revision);
        let trigger = fault_injection::current().snapshot;
        if trigger != last_trigger
            || (due && last_snapshot.elapsed() >= (policy.min_interval + stagger) / speedup)
        {
            last_trigger = trigger;
            if raft.trigger().snapshot().await.is_err() {
                return;
            }
            (bytes, revision, last_snapshot) = (bytes_now, revision_now, Instant::now());
        }
    }
}

/// Waits for the next tick at which this node is the leader. Returns false once Raft has stopped.
async fn next_tick_as_leader(raft: &Raft, ticks: &mut Interval) -> bool {
    loop {
        ticks.tick().await;
        let is_leader = raft.has_leader_role();
        if is_leader || !is_running(raft) {
            return is_leader;
        }
    }
}

/// Periodically commits a checkpoint on the leader, if anything was applied since the last one.
async fn checkpoint_loop(context: Arc<NodeContext>) {
    let NodeContext { config, published_state: published, raft, divergence, .. } = &*context;
    let mut ticks = interval(config.checkpoint_interval);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    while next_tick_as_leader(raft, &mut ticks).await {
        if published.applied_index() == divergence.checkpoints.newest().map(|newest| newest.index) {
            continue;
        }
        // On failure, the next tick or the next leader retries.
        if let Err(error) = divergence.checkpoint(Instant::now() + config.commit_timeout).await {
            tracing::debug!(error = %error, "failed to commit a checkpoint");
        }
    }
}

/// Expires idle sessions on the leader. Proposes nothing if no session is idle.
async fn expire_sessions(context: Arc<NodeContext>) {
    let NodeContext { raft, config, clock, published_state: published, proposer, .. } = &*context;
    let idle = config.session_idle_timeout;
    let mut ticks = interval((idle / 10).clamp(Duration::from_millis(100), Duration::from_secs(60)));
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let idle_ms = u64::try_from(idle.as_millis()).unwrap_or(u64::MAX);
    while next_tick_as_leader(raft, &mut ticks).await {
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
async fn open_session(context: Arc<NodeContext>) {
    let mut metrics = context.raft.watch_server();
    while wait_until(&mut metrics, |metrics| current_leader(metrics) != Leader::Unknown).await {
        if context.sessions.open(context.config.commit_timeout).await {
            return;
        }
    }
}

/// Reports [`Topic::Leadership`]. A new leader first applies an entry of its own, so that its jobs find all earlier work.
async fn report_leadership(context: Arc<NodeContext>) {
    let (mut metrics, mut applied) = (context.raft.watch_server(), context.published_state.applied());
    loop {
        let current = metrics.borrow_and_update().clone();
        let own_term = current.state.is_leader().then_some(current.vote.leader_id.term);
        let report = async {
            wait_until(&mut applied, |applied| applied.log_id.map(|id| id.leader_id.term) >= own_term).await;
            context.published_state.subscribers.notify(Topic::Leadership.into());
            std::future::pending().await
        };
        let changed = tokio::select! {
            changed = metrics.changed() => changed,
            never = report => never,
        };
        if changed.is_err() {
            return;
        }
    }
}

/// Completes any interrupted membership change when this node becomes leader.
async fn complete_membership_changes(context: Arc<NodeContext>) {
    let mut metrics = context.raft.watch_server();
    while wait_until(&mut metrics, |metrics| metrics.state == ServerState::Leader).await {
        if let Err(error) = context.membership.complete_joint_change().await {
            tracing::warn!(error = %error, "failed to complete the membership change");
            sleep(MEMBERSHIP_RETRY_DELAY).await;
            if !is_running(&context.raft) {
                return;
            }
            continue;
        }
        if !wait_until(&mut metrics, |metrics| metrics.state != ServerState::Leader).await {
            return;
        }
    }
}
