//! Binds the roles that come from a file to their holders' IDs.

use std::collections::BTreeSet;
use std::time::Duration;

use tessera_core::decide::admins::roles::{BindRole, unbound_roles};
use tessera_raft::cluster::Topic;

use crate::jobs::leader_loop::{Failure, LeaderJob, Progress, StepResult};
use crate::node::Node;

#[derive(Default)]
pub(crate) struct RoleBinding;

impl LeaderJob for RoleBinding {
    const TOPICS: &[Topic] = &[Topic::Configuration];
    const RETRY_DELAY: Duration = Duration::from_secs(10);

    async fn step(&mut self, node: &Node) -> StepResult {
        // The doctor reports these resolvers.
        let mut unavailable = BTreeSet::new();
        for role in unbound_roles(&node.configuration().policies) {
            let resolver = role.holder.resolver().to_owned();
            if unavailable.contains(&resolver) {
                continue;
            }
            let result = node.run_internal("admins/roles/set", BindRole(role)).await;
            if !matches!(result, Ok(Ok(true))) {
                tracing::debug!(resolver, ?result, "failed to bind a role to a user ID, will retry");
                unavailable.insert(resolver);
            }
        }
        if unavailable.is_empty() { Ok(Progress::Idle) } else { Err(Failure) }
    }
}
