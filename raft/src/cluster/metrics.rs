//! Store metrics, independent of any metrics library.

use std::sync::atomic::{AtomicU64, Ordering};

use super::{Store, StoreDistributions, StoreMetrics};

impl Store {
    /// Returns the current counters and gauges, and resets the maximums.
    #[must_use]
    pub fn metrics(&self) -> StoreMetrics {
        let inner = &self.inner;
        let to_u64 = |number: usize| u64::try_from(number).unwrap_or(u64::MAX);
        let read = |counter: &AtomicU64| counter.load(Ordering::Relaxed);
        let (batches, syncs) = (&inner.batcher.counters, &inner.wal_metrics.syncs);
        let sizes = batches.sizes.read();
        let state = self.view();
        let log = inner.log.stats();
        let checkpoints = &inner.divergence.checkpoints;
        let (snapshots, audit_log) = (&inner.published_state.snapshots, inner.audit_log.reader().status());
        let data = inner.raft.current_metrics();
        StoreMetrics {
            batches: sizes.count,
            batch_commands: sizes.sum,
            batch_bytes: read(&batches.bytes),
            queued: to_u64(inner.batcher.queued()),
            refused: read(&batches.refused),
            unknown_outcomes: read(&batches.unknown_outcomes),
            last_batch_micros: read(&batches.latency.last),
            batch_max_micros: batches.latency.max.swap(0, Ordering::Relaxed),
            commits: read(&inner.counters.commits),
            conflicts: read(&inner.counters.conflicts),
            commit_failures: read(&inner.counters.failures),
            last_sync_micros: read(&syncs.last),
            sync_max_micros: syncs.max.swap(0, Ordering::Relaxed),
            syncs: inner.wal_metrics.syncs(),
            log_bytes_written: inner.wal_metrics.bytes_written(),
            log_entries: to_u64(log.entries),
            log_bytes: to_u64(log.bytes),
            applied_index: data.last_applied.map_or(0, |id| id.index),
            snapshot_index: data.snapshot.map_or(0, |id| id.index),
            records: to_u64(state.len()),
            audit_rows: state.audit_head().number,
            duplicates: read(&inner.counters.duplicates),
            forwarded: read(&inner.forwarder.counters.answered),
            forward_refused: read(&inner.forwarder.counters.refused),
            forward_outcome_unknown: read(&inner.forwarder.counters.unknown_outcomes),
            snapshots_built: read(&snapshots.built),
            snapshots_received: read(&snapshots.received),
            snapshot_micros: read(&snapshots.last_duration_micros),
            snapshot_bytes: read(&snapshots.last_bytes),
            audit_anchor: state.audit_anchor().number,
            audit_contiguous_up_to: audit_log.contiguous_up_to,
            audit_chain_mismatches: audit_log.chain_mismatches,
            audit_failures: audit_log.failures,
            checkpoint_index: checkpoints.newest().map_or(0, |checkpoint| checkpoint.index),
            digest_micros: read(&checkpoints.digest_micros),
            diverged_nodes: to_u64(checkpoints.diverged_nodes().len()),
            divergences: read(&checkpoints.divergences),
        }
    }

    #[must_use]
    pub fn distributions(&self) -> StoreDistributions {
        let batches = &self.inner.batcher.counters;
        StoreDistributions {
            commit_micros: self.inner.counters.latency.read(),
            batch_micros: batches.latency.histogram.read(),
            batch_commands: batches.sizes.read(),
            sync_micros: self.inner.wal_metrics.syncs.histogram.read(),
        }
    }
}
