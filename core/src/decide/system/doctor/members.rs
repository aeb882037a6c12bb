//! Findings about a member's copy of the data and replication to it. The cluster status and page show them too.

use tessera_texts::text;

use super::finding::{AffectedObject, Finding};

#[must_use]
pub fn quarantined(node: u64) -> Finding {
    let message = text!(doctor_node_node_quarantined_and, node);
    let fix = text!(doctor_check_hardware_and_replace);
    Finding::serious("node_quarantined", message, fix)
        .about(AffectedObject::Node, &[node])
        .with_command(format!("sudo tessera setup token --replace {node}"))
}

#[must_use]
pub fn diverged(node: u64) -> Finding {
    let message = text!(doctor_data_node_node_differs, node);
    let fix = text!(doctor_find_node_differs_from);
    Finding::serious("node_diverged", message, fix)
        .about(AffectedObject::Node, &[node])
        .with_command("tessera cluster compare")
}

#[must_use]
pub fn behind(node: u64) -> Finding {
    let message = text!(doctor_node_node_not_caught, node);
    let fix = text!(doctor_if_persists_check_disk);
    Finding::warning("node_behind", message, fix).about(AffectedObject::Node, &[node])
}

#[must_use]
pub fn rolled_back(node: u64) -> Finding {
    let message = text!(doctor_node_node_lost_writes, node);
    let fix = text!(doctor_leader_sends_writes_again);
    Finding::serious("node_rolled_back", message, fix).about(AffectedObject::Node, &[node])
}

#[must_use]
pub fn address_unconfirmed(node: u64, address: &str) -> Finding {
    let message = text!(doctor_node_node_advertises_address, node, address);
    let fix = text!(doctor_check_cluster_advertise_on);
    Finding::warning("node_address_unconfirmed", message, fix).about(AffectedObject::Node, &[node])
}
