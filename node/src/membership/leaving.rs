//! Makes this node leave the cluster, either at once or when it is stopped.
//!
//! A deployment tool announces a scale-down before it knows whether the change will be accepted. Such a node leaves only
//! when it is actually stopped, so a failed deployment does not remove any voters.
//!
//! It drains its clients, and keeps voting until its removal is committed.

use std::time::Duration;

use tessera_core::decide::cluster::node_registry::{RetireNode, nodes};
use tessera_core::decision::facts::Caller;
use tessera_core::record::NodeEntry;
use tokio::time::sleep;

use crate::jobs::leader_loop;
use crate::membership::autopilot;
use crate::node::Node;

/// Long enough for another voter to restart. The Helm chart adds this time to the pods' termination grace period.
const DEPARTURE_TIMEOUT: Duration = Duration::from_secs(120);
const POLL_INTERVAL: Duration = Duration::from_millis(200);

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
    async fn retire_own_id(&self, caller: Caller) -> Result<(), String> {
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

    /// Carries out a request made with [`Node::leave_on_stop`], if there is one. Call this after clients are drained.
    ///
    /// The node keeps voting until its removal is committed, because the remaining nodes may need it for a quorum.
    pub async fn leave_if_requested(&self) {
        let Some(caller) = self.inner.departure_requester.get() else { return };
        let mut reason = "the leader has not confirmed the removal".to_owned();
        tokio::select! {
            () = self.leave(caller, &mut reason) => return tracing::info!("left the cluster"),
            // Run the autopilot here, because the background jobs have already stopped and this node may still be
            // elected leader.
            () = leader_loop::run::<autopilot::Autopilot>(self.clone()) => {}
            () = sleep(DEPARTURE_TIMEOUT) => {}
        }
        tracing::error!(reason, "failed to leave the cluster; this node may still count towards the quorum");
    }

    async fn leave(&self, caller: &Caller, last_error: &mut String) {
        let own_id = self.config().node.id;
        loop {
            if !matches!(nodes(&*self.store().view()).nodes.get(&own_id), Some(NodeEntry::Retired(_))) {
                if let Err(error) = self.retire_own_id(caller.clone()).await {
                    *last_error = error;
                }
            } else if !self.store().status().voters.contains(&own_id) {
                return;
            }
            sleep(POLL_INTERVAL).await;
        }
    }
}
