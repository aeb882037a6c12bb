//! Metrics for the members, keys, backups and version. The store gathers its other metrics itself.

use tessera_core::decide::cluster::backup_audit::last_backup;
use tessera_node::Node;

use super::text::{gauge, write_family_header, write_sample};

pub(crate) fn write(text: &mut String, node: &Node) {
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
