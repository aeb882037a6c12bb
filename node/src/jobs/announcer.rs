//! Keeps this node's announcement to the other nodes up to date.

use std::time::Duration;

use crate::announcements::disk_and_clock::NodeHealth;
use crate::announcements::member_names;
use crate::node::Node;

const INTERVAL: Duration = Duration::from_secs(2);

/// Periodically announces this node's keys and health. Separate from the key file job, which may wait for an HSM.
pub(crate) async fn announce_periodically(node: Node) {
    loop {
        announce(&node);
        tokio::time::sleep(INTERVAL).await;
    }
}

pub(super) fn announce(node: &Node) {
    let (keys, key_file) = (node.keys().announcement(), node.key_loader().announcement());
    let health = NodeHealth::measure(node.store()).announcement();
    let certificates = node.certificates().announcement();
    let name = member_names::announcement(node.name());
    node.store().set_announcement(format!("{keys} {key_file} {health} {certificates} {name}"));
}
