//! Keeps the peers' IP addresses across restarts.
//!
//! In a rolling restart, a pod starts while DNS still returns the old addresses of the pods that restarted earlier.
//! Those pods cannot resolve the starting pod's new address either, so neither side could connect without this file.
//! The file is only a hint: a missing or corrupt file is ignored.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};
use std::path::PathBuf;

use tessera_raft::concurrency::ticks::{TICK, next_tick};
use tokio::task::spawn_blocking;

use crate::keys::secret_file;
use crate::node::Node;

const FILE_BYTES_MAX: u64 = 64 * 1024;

fn path(node: &Node) -> PathBuf {
    node.config().node.data_dir.join("peer-ips")
}

/// Loads the saved addresses, then saves every change.
pub(crate) async fn persist(node: Node) {
    let content = secret_file::read(&path(&node), FILE_BYTES_MAX).unwrap_or_default();
    let mut saved = parse(&String::from_utf8_lossy(&content));
    for (id, ip) in &saved {
        node.store().peer_ips().lock().entry(*id).or_insert(*ip);
    }
    loop {
        next_tick(TICK).await;
        let current = current_ips(&node);
        if current != saved && !current.is_empty() {
            save(&node, &current).await;
            saved = current;
        }
    }
}

/// In a rolling restart, the previous node may have got its new address since the last tick.
pub(crate) async fn save_before_shutdown(node: &Node) {
    let current = current_ips(node);
    if !current.is_empty() {
        save(node, &current).await;
    }
}

async fn save(node: &Node, ips: &BTreeMap<u64, IpAddr>) {
    let text: String = ips.iter().map(|(id, ip)| format!("{id} {ip}\n")).collect();
    let path = path(node);
    if let Ok(Err(error)) = spawn_blocking(move || secret_file::replace_secret(&path, text.as_bytes())).await
    {
        tracing::warn!(%error, "failed to save the peers' IP addresses");
    }
}

/// Returns the IP addresses of the members that advertise a host name.
fn current_ips(node: &Node) -> BTreeMap<u64, IpAddr> {
    let members = node.store().status().members;
    let mut ips = node.store().peer_ips().lock().clone();
    ips.retain(|id, _| members.get(id).is_some_and(|member| member.raft_addr.parse::<SocketAddr>().is_err()));
    ips
}

fn parse(text: &str) -> BTreeMap<u64, IpAddr> {
    let pairs = text.lines().filter_map(|line| line.split_once(' '));
    pairs.filter_map(|(id, ip)| Some((id.parse().ok()?, ip.parse().ok()?))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn corrupt_lines_are_skipped() {
        let ips = parse("1 192.0.2.1\n2 192.0\nx ::1\n\n4 2001:db8::4\n5");
        assert_eq!(format!("{ips:?}"), "{1: 192.0.2.1, 4: 2001:db8::4}");
    }
}
