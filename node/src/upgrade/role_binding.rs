//! Binds the roles that come from an earlier version or from a file to their holders' IDs.

use std::collections::BTreeSet;
use std::time::Duration;

use tessera_core::context::TRUST_LEVEL;
use tessera_core::decide::admins::roles::{BindRole, unbound_roles};

use crate::node::Node;

const INTERVAL: Duration = Duration::from_secs(1);
const RETRY_DELAY: Duration = Duration::from_secs(10);

pub(crate) async fn bind_roles(node: Node) {
    loop {
        tokio::time::sleep(INTERVAL).await;
        if !node.is_leader() || node.store().view().format_level() < TRUST_LEVEL {
            continue;
        }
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
        if !unavailable.is_empty() {
            tokio::time::sleep(RETRY_DELAY).await;
        }
    }
}
