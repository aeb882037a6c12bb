//! Stores the API key from this node's configuration, once after each start.

use std::time::Duration;

use crate::node::Node;

const RETRY_DELAY: Duration = Duration::from_millis(100);

pub(crate) async fn store(node: Node) {
    let Some(key) = &node.config().admin.api_key else { return };
    loop {
        if node.readiness().is_ok() {
            if key.is_stored(&*node.store().view()) {
                return;
            }
            match node.run_internal("admins/keys/create", key.clone()).await {
                Ok(Ok(())) => return,
                Ok(Err(refusal)) => return tracing::error!(error = %refusal, "failed to store admin.api_key"),
                Err(error) => tracing::debug!(%error, "failed to store admin.api_key, retrying"),
            }
        }
        tokio::time::sleep(RETRY_DELAY).await;
    }
}
