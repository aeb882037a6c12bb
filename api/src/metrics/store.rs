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
    Histogram,
}

pub(crate) fn write(text: &mut String, call: &Call) {
    let store = call.shared.node.store();
    let (metrics, status) = (store.metrics(), store.status());
    write_raft_metrics(text, &metrics, &status);
    write_log_metrics(text, &metrics);
    write_audit_log_metrics(text, &metrics, call);
    write_consistency_metrics(text, &metrics, &status);
    write_latencies_and_batch_sizes(text, call);
    write_forwarding_metrics(text, &metrics);
    write_follower_lag(text, &status, |id| store.lag(id));
    write_key_usage(text, call);
    let help = "Unix time of the cluster's last verified backup; 0 if there is none.";
    let verified_at = last_backup(&*store.view()).map_or(0, |at| at.seconds());
    gauge(text, "backup_verified_timestamp_seconds", help, verified_at);
    write_family_header(text, "build_info", MetricType::Gauge, "Always 1; the labels give the version.");
    write_sample(text, "build_info", &[("version", &env!("CARGO_PKG_VERSION"))], 1);
}

fn write_raft_metrics(text: &mut String, metrics: &StoreMetrics, status: &LocalStatus) {
    gauge(text, "raft_term", "The current term.", status.term);
    gauge(
        text,
        "raft_leader",
        "1 if this node is the leader.",
        u64::from(status.leader == Some(status.node_id)),
    );
    gauge(text, "raft_quorum", "1 while this node can reach a quorum.", u64::from(status.has_quorum));
    gauge(text, "raft_lag_entries", "Log entries not yet applied on this node.", status.lag);
    gauge(text, "raft_applied_index", "Index of the last entry applied.", metrics.applied_index);
    counter(text, "raft_batches_total", "Log entries proposed as leader.", metrics.batches);
    counter(text, "raft_batch_commands_total", "Commands in proposed entries.", metrics.batch_commands);
    counter(text, "raft_batch_bytes_total", "Bytes in proposed entries.", metrics.batch_bytes);
    gauge(text, "raft_queued_commands", "Commands waiting to be proposed.", metrics.queued);
    counter(text, "raft_refused_total", "Commands rejected because the queue was full.", metrics.refused);
    counter(
        text,
        "raft_unknown_total",
        "Commands proposed as leader whose outcome is unknown.",
        metrics.unknown_outcomes,
    );
    gauge(
        text,
        "raft_batch_last_seconds",
        "Proposal-to-result latency of the last log entry.",
        seconds(metrics.last_batch_micros),
    );
    gauge(
        text,
        "raft_batch_max_seconds",
        "Maximum proposal-to-result latency since the last scrape.",
        seconds(metrics.batch_max_micros),
    );
    counter(text, "raft_commits_total", "Commits requested on this node.", metrics.commits);
    counter(text, "raft_conflicts_total", "Commits rejected due to a write conflict.", metrics.conflicts);
    counter(
        text,
        "raft_duplicates_total",
        "Retried commits that had already been applied.",
        metrics.duplicates,
    );
    counter(
        text,
        "raft_commit_failures_total",
        "Commits that ended without a result.",
        metrics.commit_failures,
    );
    gauge(text, "raft_records", "Records in the state machine.", metrics.records);
}

fn write_log_metrics(text: &mut String, metrics: &StoreMetrics) {
    gauge(
        text,
        "raft_sync_last_seconds",
        "Duration of the last log sync.",
        seconds(metrics.last_sync_micros),
    );
    gauge(
        text,
        "raft_sync_max_seconds",
        "Longest log sync since the last scrape.",
        seconds(metrics.sync_max_micros),
    );
    counter(text, "raft_syncs_total", "Log syncs.", metrics.syncs);
    counter(text, "raft_log_written_bytes_total", "Bytes written to the log.", metrics.log_bytes_written);
    gauge(text, "raft_log_entries", "Live log entries.", metrics.log_entries);
    gauge(text, "raft_log_bytes", "Size of the live log entries.", metrics.log_bytes);
    gauge(
        text,
        "raft_snapshot_index",
        "Index of the last entry in the newest snapshot.",
        metrics.snapshot_index,
    );
    counter(text, "raft_snapshots_total", "Snapshots taken on this node.", metrics.snapshots_built);
    counter(
        text,
        "raft_snapshots_received_total",
        "Snapshots received from the leader.",
        metrics.snapshots_received,
    );
    gauge(
        text,
        "raft_snapshot_last_seconds",
        "Duration of this node's last snapshot.",
        seconds(metrics.snapshot_micros),
    );
    gauge(text, "raft_snapshot_bytes", "Size of this node's last snapshot.", metrics.snapshot_bytes);
}

fn write_audit_log_metrics(text: &mut String, metrics: &StoreMetrics, call: &Call) {
    gauge(text, "raft_history_rows", "Highest audit log row number.", metrics.audit_rows);
    gauge(text, "raft_history_removed_rows", "Audit log rows removed by retention.", metrics.audit_anchor);
    gauge(
        text,
        "raft_history_complete_rows",
        "Row number up to which this node's audit log has no gaps other than recorded ones.",
        metrics.audit_contiguous_up_to,
    );
    counter(
        text,
        "raft_history_contradictions_total",
        "Audit log rows that were unreadable or did not match the hash chain. Alert if nonzero.",
        metrics.audit_chain_mismatches,
    );
    counter(
        text,
        "raft_history_failures_total",
        "Failed audit log writes; the node retries them.",
        metrics.audit_failures,
    );
    let store = call.shared.node.store();
    let state = store.view();
    gauge(
        text,
        "raft_history_failing",
        "1 while this node cannot write, read or complete its audit log.",
        u64::from(store.audit_log().problem().is_some()),
    );
    gauge(
        text,
        "raft_history_lost_rows",
        "Audit log rows that are recorded as lost and have not expired.",
        state.audit_gaps().after(state.audit_anchor().number).iter().map(AuditGapV1::rows).sum::<u64>(),
    );
}

fn write_consistency_metrics(text: &mut String, metrics: &StoreMetrics, status: &LocalStatus) {
    gauge(
        text,
        "raft_checkpoint_index",
        "Index of the newest checkpoint with a digest on this node.",
        metrics.checkpoint_index,
    );
    gauge(
        text,
        "raft_checkpoint_digest_seconds",
        "Time to compute the latest checkpoint digest, including pauses.",
        seconds(metrics.digest_micros),
    );
    gauge(
        text,
        "raft_diverged_nodes",
        "Nodes whose state differed from this node's when last compared. Alert if nonzero.",
        metrics.diverged_nodes,
    );
    counter(
        text,
        "raft_divergences_total",
        "State comparisons that found a difference between nodes.",
        metrics.divergences,
    );
    gauge(
        text,
        "raft_format_level",
        "The cluster's active format level, as seen by this node.",
        status.format_level,
    );
    gauge(
        text,
        "raft_supported_format_level",
        "The highest format level this node supports.",
        status.supported_level,
    );
}

fn write_latencies_and_batch_sizes(text: &mut String, call: &Call) {
    let values = call.shared.node.store().distributions();
    let help = "Commit latency for requests on this node.";
    histogram(text, "raft_commit_seconds", help, seconds, &values.commit_micros);
    let help = "Proposal-to-result latency of log entries, on the leader.";
    histogram(text, "raft_batch_seconds", help, seconds, &values.batch_micros);
    let help = "Commands per log entry proposed as leader.";
    histogram(text, "raft_batch_size_commands", help, |count| count.to_string(), &values.batch_commands);
    histogram(text, "raft_sync_seconds", "Log write and fsync latency.", seconds, &values.sync_micros);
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

// Write errors are ignored here and below, because writing to a `String` cannot fail.
pub(crate) fn write_family_header(text: &mut String, name: &str, kind: MetricType, help: &str) {
    let kind = match kind {
        MetricType::Counter => "counter",
        MetricType::Gauge => "gauge",
        MetricType::Histogram => "histogram",
    };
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

pub(crate) fn gauge(text: &mut String, name: &str, help: &str, value: impl Display) {
    write_family_header(text, name, MetricType::Gauge, help);
    write_sample(text, name, &[], value);
}

fn counter(text: &mut String, name: &str, help: &str, value: u64) {
    write_family_header(text, name, MetricType::Counter, help);
    write_sample(text, name, &[], value);
}

fn histogram(text: &mut String, name: &str, help: &str, unit: fn(u64) -> String, values: &Distribution) {
    write_family_header(text, name, MetricType::Histogram, help);
    let bucket = format!("{name}_bucket");
    for (limit, count) in &values.buckets {
        write_sample(text, &bucket, &[("le", &unit(*limit))], count);
    }
    write_sample(text, &bucket, &[("le", &"+Inf")], values.count);
    write_sample(text, &format!("{name}_sum"), &[], unit(values.sum));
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
        gauge(&mut text, "raft_sync_last_seconds", "Help.", seconds(1_002_003));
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
        histogram(&mut text, "x_seconds", "Help.", seconds, &values);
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
