//! Leaves the cluster during a shutdown, if an administrator has requested that in advance.
//!
//! A deployment tool announces a scale-down before it knows whether the change will be accepted. A node leaves only
//! when it is actually stopped, so a failed deployment does not remove any voters.
//!
//! It drains its clients, and keeps voting until its removal is committed.

use std::time::Duration;

use tessera_core::decide::cluster::node_registry::nodes;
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
