//! The host names of a joining node, as the cluster sees them.

use std::net::IpAddr;
use std::time::Duration;

use tessera_core::decide::cluster::node_registry::nodes;
use tessera_core::record::NodeEntry;
use tessera_core::state::StateRead;

const LOOKUP_TIMEOUT: Duration = Duration::from_secs(3);

/// Returns the host name of the member that an invited node replaces, unless that member has only an IP address.
#[must_use]
pub fn replaced_name(state: &dyn StateRead, invited: u64) -> Option<String> {
    let registry = nodes(state);
    let NodeEntry::Invited(invitation) = registry.nodes.get(&invited)? else { return None };
    let NodeEntry::Member(old) = registry.nodes.get(&invitation.replaces?)? else { return None };
    let (host, _) = old.raft_addr.rsplit_once(':')?;
    host.trim_matches(['[', ']']).parse::<IpAddr>().is_err().then(|| host.to_ascii_lowercase())
}

/// Returns the addresses of `name`, or none if the lookup fails or is slow.
pub async fn resolve(name: &str) -> Vec<IpAddr> {
    match tokio::time::timeout(LOOKUP_TIMEOUT, tokio::net::lookup_host((name, 0))).await {
        Ok(Ok(addresses)) => addresses.map(|address| address.ip()).collect(),
        Ok(Err(_)) | Err(_) => Vec::new(),
    }
}
