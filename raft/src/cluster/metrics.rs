//! The store's metrics. They are read from its counters and state when they are gathered.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use prometheus::Histogram;
use prometheus::core::Collector as _;
use prometheus::proto::{Counter, Gauge, LabelPair, Metric, MetricFamily, MetricType};
use tessera_core::record::AuditGapV1;

use super::Store;

impl Store {
    /// Returns the current metrics, and resets the maximums. Counters are cumulative since startup.
    #[must_use]
    pub fn metrics(&self) -> Vec<MetricFamily> {
        let mut out = Families::default();
        self.status_metrics(&mut out);
        self.batch_metrics(&mut out);
        self.commit_metrics(&mut out);
        self.log_metrics(&mut out);
        self.audit_log_metrics(&mut out);
        self.checkpoint_metrics(&mut out);
        out.0
    }

    fn status_metrics(&self, out: &mut Families) {
        let (status, data) = (self.status(), self.inner.raft.current_metrics());
        let is_leader = status.leader == Some(status.node_id);
        out.gauge("term", "The current term.", status.term);
        out.gauge("leader", "1 if this node is the leader.", is_leader.into());
        out.gauge("quorum", "1 while this node can reach a quorum.", status.has_quorum.into());
        out.gauge("lag_entries", "Log entries not yet applied on this node.", status.lag);
        let applied = data.last_applied.map_or(0, |id| id.index);
        out.gauge("applied_index", "Index of the last entry applied.", applied);
        let snapshot = data.snapshot.map_or(0, |id| id.index);
        out.gauge("snapshot_index", "Index of the last entry in the newest snapshot.", snapshot);
        out.gauge("records", "Records in the state machine.", self.view().len() as u64);
        let help = "The cluster's active format level, as seen by this node.";
        out.gauge("format_level", help, status.format_level.into());
        let help = "The highest format level this node supports.";
        out.gauge("supported_format_level", help, status.supported_level.into());
    }

    fn batch_metrics(&self, out: &mut Families) {
        let batches = &self.inner.batcher.counters;
        let (sizes, latency) = (&batches.sizes.0, &batches.latency);
        out.histogram("batch_size_commands", "Commands per log entry proposed as leader.", sizes);
        out.counter("batches_total", "Log entries proposed as leader.", sizes.get_sample_count());
        let commands = vec![counter(sizes.get_sample_sum())];
        out.add("batch_commands_total", "Commands in proposed entries.", MetricType::COUNTER, commands);
        out.counter("batch_bytes_total", "Bytes in proposed entries.", read(&batches.bytes));
        out.gauge("queued_commands", "Commands waiting to be proposed.", self.inner.batcher.queued() as u64);
        out.counter("refused_total", "Commands rejected because the queue was full.", read(&batches.refused));
        let help = "Commands proposed as leader whose outcome is unknown.";
        out.counter("unknown_total", help, read(&batches.unknown_outcomes));
        let help = "Proposal-to-result latency of log entries, on the leader.";
        out.histogram("batch_seconds", help, &latency.histogram);
        let help = "Proposal-to-result latency of the last log entry.";
        out.seconds("batch_last_seconds", help, read(&latency.last));
        let help = "Maximum proposal-to-result latency since the last scrape.";
        out.seconds("batch_max_seconds", help, latency.max.swap(0, Ordering::Relaxed));
    }

    fn commit_metrics(&self, out: &mut Families) {
        let (commits, forwarded) = (&self.inner.counters, &self.inner.forwarder.counters);
        out.counter("commits_total", "Commits requested on this node.", read(&commits.commits));
        out.counter("conflicts_total", "Commits rejected due to a write conflict.", read(&commits.conflicts));
        let help = "Retried commits that had already been applied.";
        out.counter("duplicates_total", help, read(&commits.duplicates));
        out.counter("commit_failures_total", "Commits that ended without a result.", read(&commits.failures));
        let help = "Commit latency for requests on this node.";
        out.histogram("commit_seconds", help, &commits.latency.histogram);
        let results = [
            ("answered", &forwarded.answered),
            ("refused", &forwarded.refused),
            ("unknown", &forwarded.unknown_outcomes),
        ];
        let samples = results.map(|(result, count)| labelled(counter(read(count) as f64), "result", result));
        let help = "Commands forwarded to the leader, by result.";
        out.add("forwarded_total", help, MetricType::COUNTER, samples.into());
    }

    fn log_metrics(&self, out: &mut Families) {
        let (wal, log) = (&self.inner.wal_metrics, self.inner.log.stats());
        out.histogram("sync_seconds", "Log write and fsync latency.", &wal.syncs.histogram);
        out.seconds("sync_last_seconds", "Duration of the last log sync.", read(&wal.syncs.last));
        let longest = wal.syncs.max.swap(0, Ordering::Relaxed);
        out.seconds("sync_max_seconds", "Longest log sync since the last scrape.", longest);
        out.counter("syncs_total", "Log syncs.", wal.syncs());
        out.counter("log_written_bytes_total", "Bytes written to the log.", wal.bytes_written());
        out.gauge("log_entries", "Live log entries.", log.entries as u64);
        out.gauge("log_bytes", "Size of the live log entries.", log.bytes as u64);
        let snapshots = &self.inner.published_state.snapshots;
        out.counter("snapshots_total", "Snapshots taken on this node.", read(&snapshots.built));
        let help = "Snapshots received from the leader.";
        out.counter("snapshots_received_total", help, read(&snapshots.received));
        let help = "Duration of this node's last snapshot.";
        out.seconds("snapshot_last_seconds", help, read(&snapshots.last_duration_micros));
        out.gauge("snapshot_bytes", "Size of this node's last snapshot.", read(&snapshots.last_bytes));
    }

    fn audit_log_metrics(&self, out: &mut Families) {
        let (state, status) = (self.view(), self.inner.audit_log.reader().status());
        let anchor = state.audit_anchor().number;
        out.gauge("history_rows", "Highest audit log row number.", state.audit_head().number);
        out.gauge("history_removed_rows", "Audit log rows removed by retention.", anchor);
        let help = "Row number up to which this node's audit log has no gaps other than recorded ones.";
        out.gauge("history_complete_rows", help, status.contiguous_up_to);
        let help = "Audit log rows that were unreadable or did not match the hash chain. Alert if nonzero.";
        out.counter("history_contradictions_total", help, status.chain_mismatches);
        let help = "Failed audit log writes; the node retries them.";
        out.counter("history_failures_total", help, status.failures);
        let help = "1 while this node cannot write, read or complete its audit log.";
        out.gauge("history_failing", help, self.audit_log().problem().is_some().into());
        let lost = state.audit_gaps().after(anchor).iter().map(AuditGapV1::rows).sum();
        out.gauge(
            "history_lost_rows",
            "Audit log rows that are recorded as lost and have not expired.",
            lost,
        );
    }

    fn checkpoint_metrics(&self, out: &mut Families) {
        let checkpoints = &self.inner.divergence.checkpoints;
        let help = "Index of the newest checkpoint with a digest on this node.";
        out.gauge("checkpoint_index", help, checkpoints.newest().map_or(0, |checkpoint| checkpoint.index));
        let help = "Time to compute the latest checkpoint digest, including pauses.";
        out.seconds("checkpoint_digest_seconds", help, read(&checkpoints.digest_micros));
        let help = "Nodes whose state differed from this node's when last compared. Alert if nonzero.";
        out.gauge("diverged_nodes", help, checkpoints.diverged_nodes().len() as u64);
        let help = "State comparisons that found a difference between nodes.";
        out.counter("divergences_total", help, read(&checkpoints.divergences));
    }
}

/// Metric families whose names begin with `tessera_raft_`.
#[derive(Default)]
struct Families(Vec<MetricFamily>);

impl Families {
    fn add(&mut self, name: &str, help: &str, kind: MetricType, samples: Vec<Metric>) {
        let mut family = MetricFamily::default();
        family.set_name(format!("tessera_raft_{name}"));
        family.set_help(help.to_owned());
        family.set_field_type(kind);
        family.set_metric(samples);
        self.0.push(family);
    }

    fn counter(&mut self, name: &str, help: &str, value: u64) {
        self.add(name, help, MetricType::COUNTER, vec![counter(value as f64)]);
    }

    fn gauge(&mut self, name: &str, help: &str, value: u64) {
        self.add(name, help, MetricType::GAUGE, vec![gauge(value as f64)]);
    }

    fn seconds(&mut self, name: &str, help: &str, micros: u64) {
        self.add(name, help, MetricType::GAUGE, vec![gauge(Duration::from_micros(micros).as_secs_f64())]);
    }

    fn histogram(&mut self, name: &str, help: &str, histogram: &Histogram) {
        let samples = histogram.collect().into_iter().flat_map(|mut family| family.take_metric());
        self.add(name, help, MetricType::HISTOGRAM, samples.collect());
    }
}

fn read(counter: &AtomicU64) -> u64 {
    counter.load(Ordering::Relaxed)
}

fn counter(value: f64) -> Metric {
    let (mut sample, mut counter) = (Metric::default(), Counter::default());
    counter.set_value(value);
    sample.set_counter(counter);
    sample
}

fn gauge(value: f64) -> Metric {
    let mut gauge = Gauge::default();
    gauge.set_value(value);
    Metric::from_gauge(gauge)
}

fn labelled(mut sample: Metric, name: &str, value: &str) -> Metric {
    let mut label = LabelPair::default();
    label.set_name(name.to_owned());
    label.set_value(value.to_owned());
    sample.set_label(vec![label]);
    sample
}
