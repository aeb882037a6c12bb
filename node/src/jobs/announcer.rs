//! Keeps this node's announcement to the other nodes up to date.

use std::time::Duration;

use tessera_core::decide::system::doctor::{Fault, FaultKind};
use tessera_raft::concurrency::ticks::next_tick;

use crate::announcements::disk_and_clock::NodeHealth;
use crate::announcements::{faults, name_word, shared_key_words};
use crate::node::Node;

const INTERVAL: Duration = Duration::from_secs(2);

/// Periodically announces this node's keys and health. Separate from the key file job, which may wait for an HSM.
pub(crate) async fn announce_periodically(node: Node) {
    loop {
        announce(&node);
        next_tick(INTERVAL).await;
    }
}

pub(super) fn announce(node: &Node) {
    let (keys, key_file) = (node.keys().announcement(), node.inner.key_loader.state().name());
    let health = NodeHealth::measure(node.store()).announcement();
    let certificates = node.certificates().announcement();
    let name = name_word(node.name());
    let (issuer, address) =
        (node.certificates().issuer_announcement(), &node.config().cluster.advertised_address);
    let faults = faults::announcement(&[node.faults().current(), failing_providers(node)].concat());
    let shared = shared_key_words(&node.config().http);
    node.store().set_announcement(format!(
        "{keys} keyfile={key_file} {health} {certificates} {issuer} {shared} address={address} {faults} {name}"
    ));
}

/// New settings end a provider's fault. The errors are left out, because they can quote a recipient.
fn failing_providers(node: &Node) -> Vec<Fault> {
    let configuration = node.configuration();
    let failing = node.connectors().status().last_deliveries.into_iter().filter(|(provider, last)| {
        last.failures > 0
            && last.at.elapsed() < faults::LIFETIME
            && configuration.providers.get(provider) == Some(&last.definition)
    });
    let faults = failing.map(|((channel, name), last)| {
        let subject = format!("{name} ({})", channel.name());
        Fault { kind: FaultKind::Provider, subject, count: last.failures, cause: String::new() }
    });
    faults.collect()
}
