//! Metrics that are computed at each scrape: members, keys, backups, version, external servers and event sinks.

use tessera_api_http::call::Call;
use tessera_core::decide::admins::session::signing_key;
use tessera_core::decide::cluster::backup_audit::last_backup;
use tessera_core::decide::system::sinks::cursor;
use tessera_core::secret::hmac_sha256;
use tessera_node::Node;

use super::text::{gauge, write_family_header, write_sample};

pub(crate) fn write_store(text: &mut String, node: &Node) {
    write_follower_lag(text, node);
    write_key_usage(text, node);
    let help = "Unix time of the cluster's last verified backup; 0 if there is none.";
    let verified_at = last_backup(&*node.store().view()).map_or(0, |at| at.seconds());
    gauge(text, "backup_verified_timestamp_seconds", help, verified_at);
    write_family_header(text, "build_info", "gauge", "Always 1; the labels give the version.");
    write_sample(text, "build_info", &[("version", &env!("CARGO_PKG_VERSION"))], 1);
}

/// Writes follower lag, which only the leader knows.
fn write_follower_lag(text: &mut String, node: &Node) {
    let (name, status) = ("raft_follower_lag_entries", node.store().status());
    write_family_header(text, name, "gauge", "Log entries not yet replicated to each member, on the leader.");
    if status.leader != Some(status.node_id) {
        return;
    }
    for id in status.members.keys().filter(|id| **id != status.node_id) {
        if let Some(lag) = node.store().lag(*id) {
            write_sample(text, name, &[("node", id)], lag);
        }
    }
}

/// Writes usage metrics per cluster key, so that operators can confirm that an old key is unused after a rotation.
fn write_key_usage(text: &mut String, node: &Node) {
    let name = "key_uses_total";
    let help = "Encryptions and decryptions on this node, by cluster key. After a complete key rotation, the old \
                key's count stops growing on every node.";
    write_family_header(text, name, "counter", help);
    for usage in node.keyring().usage_counts() {
        for (operation, value) in [("seal", usage.sealed), ("open", usage.unsealed)] {
            write_sample(text, name, &[("key", &usage.key.0), ("operation", &operation)], value);
        }
    }
}

/// Writes the metrics of external servers and files. Resolver names are hashed unless `show_names` is set.
pub(crate) fn write_external(text: &mut String, call: &Call, show_names: bool) {
    let node = &call.shared.node;
    let status = node.connector_status();
    let help = "External servers that have failed recently, and that this node tries last.";
    gauge(text, "connector_blocked_servers", help, status.blocked_servers);
    let name = "passwd_file_hash";
    let help = "Hash of a passwd resolver's file; use it to compare the file across nodes.";
    write_family_header(text, name, "gauge", help);
    // All nodes use the same key, so that their hashes can be compared.
    let Ok(Some(key)) = signing_key(&*node.store().view(), &node.keyring()) else { return };
    for (resolver, hash) in status.passwd_file_fingerprints {
        let [a, b, c, d, ..] = hmac_sha256(&key, &[b"resolver", resolver.as_bytes()]);
        let label = if show_names { resolver } else { format!("{:08x}", u32::from_be_bytes([a, b, c, d])) };
        write_sample(text, name, &[("resolver", &label)], hash);
    }
}

const LAG: &str = "sink_lag_seconds";
const FAILING: &str = "sink_failing";

/// Writes the metrics of the enabled sinks. Unless `show_names` is set, sinks are numbered in alphabetical order.
/// The metrics derive from the replicated cursors, so every node reports them.
pub(crate) async fn write_sinks(text: &mut String, node: &Node, show_names: bool) {
    let mut cursors = Vec::new();
    for ((name, sink), number) in node.configuration().sinks.iter().zip(1_u32..) {
        if sink.is_enabled {
            let label = if show_names { name.to_string() } else { number.to_string() };
            cursors.push((label, cursor::read(&*node.store().view(), name)));
        }
    }
    let help = "Age of the oldest audit log entry that is still waiting for an event sink.";
    write_family_header(text, LAG, "gauge", help);
    for (label, cursor) in &cursors {
        if let Some(seconds) = node.sink_lag_seconds(cursor.position).await {
            write_sample(text, LAG, &[("sink", label)], seconds);
        }
    }
    let help = "1 if the last delivery to an event sink failed. Syslog has no acknowledgements, so 0 does not prove delivery.";
    write_family_header(text, FAILING, "gauge", help);
    for (label, cursor) in &cursors {
        write_sample(text, FAILING, &[("sink", label)], u8::from(cursor.failure.is_some()));
    }
}
