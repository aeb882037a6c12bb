//! Writes the store's metrics in the Prometheus text format. The store does not depend on a metrics library.

use std::fmt::{Display, Write as _};

use tessera_api_http::call::Call;
use tessera_core::decide::cluster::backup_audit::last_backup;
use tessera_core::record::AuditGapV1;
use tessera_node::store::{Distribution, LocalStatus, StoreMetrics};

#[derive(Clone, Copy)]
pub(crate) enum MetricType {
    Counter,
    Gauge,
    /// A gauge in microseconds, shown in seconds.
    Micros,
}

impl MetricType {
    const fn label(self) -> &'static str {
        match self {
            Self::Counter => "counter",
            Self::Gauge | Self::Micros => "gauge",
        }
    }
}

/// The unit of a histogram's values.
#[derive(Clone, Copy)]
enum Unit {
    /// Microseconds, shown in seconds.
    Micros,
    Plain,
}

impl Unit {
    fn format(self, value: u64) -> String {
        match self {
            Self::Micros => seconds(value),
            Self::Plain => value.to_string(),
        }
    }
}

type MetricLine = (&'static str, MetricType, &'static str, u64);

pub(crate) fn write(text: &mut String, call: &Call) {
    let node = &call.shared.node;
    let store = node.store();
    let (metrics, status) = (store.metrics(), store.status());
    let groups = [
        raft_metrics(&metrics, &status),
        log_metrics(&metrics),
        audit_log_metrics(&metrics),
        audit_log_problems(call),
        consistency_metrics(&metrics, &status),
    ];
    for (name, kind, help, value) in groups.into_iter().flatten() {
        write_scalar(text, name, kind, help, value);
    }
    let distributions = store.distributions();
    for (name, help, unit, values) in [
        (
            "raft_commit_seconds",
            "Commit latency for requests on this node.",
            Unit::Micros,
            &distributions.commit_micros,
        ),
        (
            "raft_batch_seconds",
            "Proposal-to-result latency of log entries, on the leader.",
            Unit::Micros,
            &distributions.batch_micros,
        ),
        (
            "raft_batch_size_commands",
            "Commands per log entry proposed as leader.",
            Unit::Plain,
            &distributions.batch_commands,
        ),
        ("raft_sync_seconds", "Log write and fsync latency.", Unit::Micros, &distributions.sync_micros),
    ] {
        write_histogram(text, name, help, unit, values);
    }
    write_forwarding_metrics(text, &metrics);
    write_follower_lag(text, &status, |id| store.lag(id));
    write_key_usage(text, call);
    write_last_backup(text, last_backup(&*store.view()).map_or(0, |at| at.seconds()));
    write_family_header(text, "build_info", MetricType::Gauge, "Always 1; the labels give the version.");
    write_sample(text, "build_info", &[("version", &env!("CARGO_PKG_VERSION"))], 1);
}

fn raft_metrics(metrics: &StoreMetrics, status: &LocalStatus) -> Vec<MetricLine> {
    use MetricType::{Counter, Gauge, Micros};
    vec![
        ("raft_term", Gauge, "The current term.", status.term),
        (
            "raft_leader",
            Gauge,
            "1 if this node is the leader.",
            u64::from(status.leader == Some(status.node_id)),
        ),
        ("raft_quorum", Gauge, "1 while this node can reach a quorum.", u64::from(status.has_quorum)),
        ("raft_lag_entries", Gauge, "Log entries not yet applied on this node.", status.lag),
        ("raft_applied_index", Gauge, "Index of the last entry applied.", metrics.applied_index),
        ("raft_batches_total", Counter, "Log entries proposed as leader.", metrics.batches),
        ("raft_batch_commands_total", Counter, "Commands in proposed entries.", metrics.batch_commands),
        ("raft_batch_bytes_total", Counter, "Bytes in proposed entries.", metrics.batch_bytes),
        ("raft_queued_commands", Gauge, "Commands waiting to be proposed.", metrics.queued),
        ("raft_refused_total", Counter, "Commands rejected because the queue was full.", metrics.refused),
        (
            "raft_unknown_total",
            Counter,
            "Commands proposed as leader whose outcome is unknown.",
            metrics.unknown_outcomes,
        ),
        (
            "raft_batch_last_seconds",
            Micros,
            "Proposal-to-result latency of the last log entry.",
            metrics.last_batch_micros,
        ),
        (
            "raft_batch_max_seconds",
            Micros,
            "Maximum proposal-to-result latency since the last scrape.",
            metrics.batch_max_micros,
        ),
        ("raft_commits_total", Counter, "Commits requested on this node.", metrics.commits),
        ("raft_conflicts_total", Counter, "Commits rejected due to a write conflict.", metrics.conflicts),
        (
            "raft_duplicates_total",
            Counter,
            "Retried commits that had already been applied.",
            metrics.duplicates,
        ),
        (
            "raft_commit_failures_total",
            Counter,
            "Commits that ended without a result.",
            metrics.commit_failures,
        ),
        ("raft_records", Gauge, "Records in the state machine.", metrics.records),
    ]
}

fn log_metrics(metrics: &StoreMetrics) -> Vec<MetricLine> {
    use MetricType::{Counter, Gauge, Micros};
    vec![
        ("raft_sync_last_seconds", Micros, "Duration of the last log sync.", metrics.last_sync_micros),
        ("raft_sync_max_seconds", Micros, "Longest log sync since the last scrape.", metrics.sync_max_micros),
        ("raft_syncs_total", Counter, "Log syncs.", metrics.syncs),
        ("raft_log_written_bytes_total", Counter, "Bytes written to the log.", metrics.log_bytes_written),
        ("raft_log_entries", Gauge, "Live log entries.", metrics.log_entries),
        ("raft_log_bytes", Gauge, "Size of the live log entries.", metrics.log_bytes),
        (
            "raft_snapshot_index",
            Gauge,
            "Index of the last entry in the newest snapshot.",
            metrics.snapshot_index,
        ),
        ("raft_snapshots_total", Counter, "Snapshots taken on this node.", metrics.snapshots_built),
        (
            "raft_snapshots_received_total",
            Counter,
            "Snapshots received from the leader.",
            metrics.snapshots_received,
        ),
        (
            "raft_snapshot_last_seconds",
            Micros,
            "Duration of this node's last snapshot.",
            metrics.snapshot_micros,
        ),
        ("raft_snapshot_bytes", Gauge, "Size of this node's last snapshot.", metrics.snapshot_bytes),
    ]
}

fn audit_log_metrics(metrics: &StoreMetrics) -> Vec<MetricLine> {
    use MetricType::{Counter, Gauge};
    vec![
        ("raft_history_rows", Gauge, "Highest audit log row number.", metrics.audit_rows),
        ("raft_history_removed_rows", Gauge, "Audit log rows removed by retention.", metrics.audit_anchor),
        (
            "raft_history_complete_rows",
            Gauge,
            "Row number up to which this node's audit log has no gaps other than recorded ones.",
            metrics.audit_contiguous_up_to,
        ),
        (
            "raft_history_contradictions_total",
            Counter,
            "Audit log rows that were unreadable or did not match the hash chain. Alert if nonzero.",
            metrics.audit_chain_mismatches,
        ),
        (
            "raft_history_failures_total",
            Counter,
            "Failed audit log writes; the node retries them.",
            metrics.audit_failures,
        ),
    ]
}

fn audit_log_problems(call: &Call) -> Vec<MetricLine> {
    let store = call.shared.node.store();
    let state = store.view();
    vec![
        (
            "raft_history_failing",
            MetricType::Gauge,
            "1 while this node cannot write, read or complete its audit log.",
            store.audit_log().problem().is_some().into(),
        ),
        (
            "raft_history_lost_rows",
            MetricType::Gauge,
            "Audit log rows that are recorded as lost and have not expired.",
            state.audit_gaps().after(state.audit_anchor().number).iter().map(AuditGapV1::rows).sum(),
        ),
    ]
}

fn consistency_metrics(metrics: &StoreMetrics, status: &LocalStatus) -> Vec<MetricLine> {
    use MetricType::{Counter, Gauge, Micros};
    vec![
        (
            "raft_checkpoint_index",
            Gauge,
            "Index of the newest checkpoint with a digest on this node.",
            metrics.checkpoint_index,
        ),
        (
            "raft_checkpoint_digest_seconds",
            Micros,
            "Time to compute the latest checkpoint digest, including pauses.",
            metrics.digest_micros,
        ),
        (
            "raft_diverged_nodes",
            Gauge,
            "Nodes whose state differed from this node's when last compared. Alert if nonzero.",
            metrics.diverged_nodes,
        ),
        (
            "raft_divergences_total",
            Counter,
            "State comparisons that found a difference between nodes.",
            metrics.divergences,
        ),
        (
            "raft_format_level",
            Gauge,
            "The cluster's active format level, as seen by this node.",
            u64::from(status.format_level),
        ),
        (
            "raft_supported_format_level",
            Gauge,
            "The highest format level this node supports.",
            u64::from(status.supported_level),
        ),
    ]
}

fn write_forwarding_metrics(text: &mut String, metrics: &StoreMetrics) {
    let name = "raft_forwarded_total";
    write_family_header(text, name, MetricType::Counter, "Commands forwarded to the leader, by result.");
    for (result, value) in [
        ("answered", metrics.forwarded),
        ("refused", metrics.forward_refused),
        ("unknown", metrics.forward_outcome_unknown),
    ] {
        write_sample(text, name, &[("result", &result)], value);
    }
}

/// Writes follower lag, which only the leader knows.
fn write_follower_lag(text: &mut String, status: &LocalStatus, lag: impl Fn(u64) -> Option<u64>) {
    let name = "raft_follower_lag_entries";
    write_family_header(
        text,
        name,
        MetricType::Gauge,
        "Log entries not yet replicated to each member, on the leader.",
    );
    if status.leader != Some(status.node_id) {
        return;
    }
    for id in status.members.keys().filter(|id| **id != status.node_id) {
        if let Some(lag) = lag(*id) {
            write_sample(text, name, &[("node", id)], lag);
        }
    }
}

/// Writes usage metrics per cluster key, so that operators can confirm that an old key is unused after a rotation.
fn write_key_usage(text: &mut String, call: &Call) {
    let name = "key_uses_total";
    write_family_header(
        text,
        name,
        MetricType::Counter,
        "Encryptions and decryptions on this node, by cluster key. After a complete key rotation, the old \
         key's count stops growing on every node.",
    );
    for usage in call.shared.node.keyring().usage_counts() {
        for (operation, value) in [("seal", usage.sealed), ("open", usage.unsealed)] {
            write_sample(text, name, &[("key", &usage.key.0), ("operation", &operation)], value);
        }
    }
}

fn write_last_backup(text: &mut String, seconds: u64) {
    let name = "backup_verified_timestamp_seconds";
    write_family_header(
        text,
        name,
        MetricType::Gauge,
        "Unix time of the cluster's last verified backup; 0 if there is none.",
    );
    write_sample(text, name, &[], seconds);
}

pub(crate) fn write_family_header(text: &mut String, name: &str, kind: MetricType, help: &str) {
    write_header(text, name, kind.label(), help);
}

// Write errors are ignored here and below, because writing to a `String` cannot fail.
fn write_header(text: &mut String, name: &str, kind: &str, help: &str) {
    let _ = writeln!(text, "# HELP tessera_{name} {help}\n# TYPE tessera_{name} {kind}");
}

pub(crate) fn write_sample(
    text: &mut String,
    name: &str,
    labels: &[(&str, &dyn Display)],
    value: impl Display,
) {
    let labels: Vec<String> = labels.iter().map(|(label, value)| format!("{label}=\"{value}\"")).collect();
    let _ = if labels.is_empty() {
        writeln!(text, "tessera_{name} {value}")
    } else {
        writeln!(text, "tessera_{name}{{{}}} {value}", labels.join(","))
    };
}

pub(crate) fn write_scalar(text: &mut String, name: &str, kind: MetricType, help: &str, value: u64) {
    write_family_header(text, name, kind, help);
    match kind {
        MetricType::Micros => write_sample(text, name, &[], seconds(value)),
        MetricType::Counter | MetricType::Gauge => write_sample(text, name, &[], value),
    }
}

fn write_histogram(text: &mut String, name: &str, help: &str, unit: Unit, values: &Distribution) {
    write_header(text, name, "histogram", help);
    let bucket = format!("{name}_bucket");
    for (limit, count) in &values.buckets {
        write_sample(text, &bucket, &[("le", &unit.format(*limit))], count);
    }
    write_sample(text, &bucket, &[("le", &"+Inf")], values.count);
    write_sample(text, &format!("{name}_sum"), &[], unit.format(values.sum));
    write_sample(text, &format!("{name}_count"), &[], values.count);
}

fn seconds(micros: u64) -> String {
    format!("{}.{:06}", micros / 1_000_000, micros % 1_000_000)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn microseconds_are_exported_as_seconds() {
        let mut text = String::new();
        write_scalar(&mut text, "raft_sync_last_seconds", MetricType::Micros, "Help.", 1_002_003);
        assert_eq!(
            text,
            "# HELP tessera_raft_sync_last_seconds Help.\n# TYPE tessera_raft_sync_last_seconds gauge\n\
             tessera_raft_sync_last_seconds 1.002003\n"
        );
    }

    /// Follows <https://prometheus.io/docs/instrumenting/exposition_formats/>.
    #[test]
    fn distributions_are_cumulative_and_end_with_infinity() {
        let values = Distribution { buckets: vec![(500, 1), (2_000_000, 3)], count: 4, sum: 9_000_000 };
        let mut text = String::new();
        write_histogram(&mut text, "x_seconds", "Help.", Unit::Micros, &values);
        assert_eq!(
            text,
            "# HELP tessera_x_seconds Help.\n# TYPE tessera_x_seconds histogram\n\
             tessera_x_seconds_bucket{le=\"0.000500\"} 1\n\
             tessera_x_seconds_bucket{le=\"2.000000\"} 3\n\
             tessera_x_seconds_bucket{le=\"+Inf\"} 4\n\
             tessera_x_seconds_sum 9.000000\n\
             tessera_x_seconds_count 4\n"
        );
    }
}
