//! Raises the cluster's format level after a rolling upgrade.

use std::time::Duration;

use tessera_core::decide::system::maintenance::RaiseFormatLevel;

use crate::node::Node;

const FORMAT_LEVEL_CHECK_INTERVAL: Duration = Duration::from_secs(10);

/// On the leader, raises the format level as soon as all members support a higher one.
pub(crate) async fn raise_format_level(node: Node) {
    loop {
        tokio::time::sleep(FORMAT_LEVEL_CHECK_INTERVAL).await;
        if !node.is_leader() {
            continue;
        }
        let Some(level) = node.store().available_format_upgrade().await else { continue };
        match node.run_internal("format-level", RaiseFormatLevel { level }).await {
            Ok(Ok(())) => tracing::info!(level, "raised the format level now that all members support it"),
            Ok(Err(refusal)) => tracing::debug!(error = %refusal, "failed to raise the format level"),
            Err(error) => tracing::debug!(error = %error, "failed to raise the format level"),
        }
    }
}
