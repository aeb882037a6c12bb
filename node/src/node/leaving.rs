//! Requests for this node to leave the cluster.

use tessera_core::decide::cluster::node_registry::RetireNode;
use tessera_core::decision::facts::Caller;
use tokio::time::sleep;

use super::Node;

impl Node {
    /// Starts removing this node from the cluster permanently, and returns immediately.
    ///
    /// The node reports itself as not ready so that load balancers drain it. It keeps serving for
    /// `http.drain_seconds`, and is then removed and stops ([`crate::Fatal::Removed`]). The caller must have checked that a
    /// quorum remains.
    pub fn leave_cluster(&self, caller: Caller) {
        if self.inner.leaving.send_replace(true) {
            return;
        }
        let node = self.clone();
        self.spawn(async move {
            sleep(node.config().http.drain_duration).await;
            if let Err(reason) = node.retire_own_id(caller).await {
                tracing::error!(reason, "failed to leave the cluster");
                node.inner.leaving.send_replace(false);
            }
        });
    }

    /// Checks the quorum again first, because another node may have left or failed while this node was draining.
    pub(crate) async fn retire_own_id(&self, caller: Caller) -> Result<(), String> {
        let node = self.config().node.id;
        self.check_may_remove(node).await.map_err(|refused| refused.to_string())?;
        let reply = self.run(RetireNode { node }, caller).await.map_err(|error| error.to_string())?;
        reply.map(drop).map_err(|refusal| refusal.to_string())
    }

    /// Makes the node leave the cluster when this process is stopped gracefully. Until then, it remains a full member.
    pub fn leave_on_stop(&self, caller: Caller) {
        self.inner.departure_requester.get_or_init(|| caller);
    }

    /// Waits until the node is leaving the cluster.
    pub async fn wait_until_leaving(&self) {
        // Waiting cannot fail, because the channel's sender lives as long as the node.
        let _ = self.inner.leaving.subscribe().wait_for(|leaving| *leaving).await;
    }
}
