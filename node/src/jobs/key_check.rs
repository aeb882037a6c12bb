//! Checks this node's key file against the cluster, and stops the node if a key is wrong or missing.

use std::time::Duration;

use tessera_core::decide::cluster::key_rotation::{ClusterKeyUsage, current_key};
use tessera_core::secret::KeyId;
use tokio::task::spawn_blocking;

use crate::keys::{self, KeyCheck};
use crate::node::{Fatal, Node};

/// How often this node's keys are verified against the replicated key check record.
const KEY_CHECK_INTERVAL: Duration = Duration::from_millis(200);

/// Stops the node if its keys do not match the cluster's. This is detected once the node has caught up, or when
/// another key becomes current.
pub(crate) async fn watch_keys(node: Node) {
    let (mut checked, mut complete) = (None, false);
    loop {
        let state = node.store().view();
        let found = current_key(&*state);
        if checked != found {
            match keys::check(&*state, &node.keyring()) {
                KeyCheck::Mismatch => {
                    tracing::error!("{}", Fatal::WrongKeys);
                    return node.fail(Fatal::WrongKeys);
                }
                KeyCheck::Match | KeyCheck::Unknown => checked = found,
            }
        }
        if !complete && checked.is_some() {
            // The check fails while there is no leader, and is retried in the next round.
            if let Some(missing) = missing_keys(&node).await {
                if !missing.is_empty() {
                    tracing::error!(keys = ?missing, "{}", Fatal::MissingKeys);
                    return node.fail(Fatal::MissingKeys);
                }
                complete = true;
            }
        }
        tokio::time::sleep(KEY_CHECK_INTERVAL).await;
    }
}

/// Returns the keys that the cluster needs but this node lacks, or `None` if the cluster is unavailable.
async fn missing_keys(node: &Node) -> Option<Vec<KeyId>> {
    let state = node.store().barrier().await.ok()?;
    let ring = node.keyring();
    let needed = spawn_blocking(move || ClusterKeyUsage::scan(&*state).required_keys().collect::<Vec<_>>())
        .await
        .ok()?;
    Some(needed.into_iter().filter(|id| ring.check_value(*id).is_none()).collect())
}
