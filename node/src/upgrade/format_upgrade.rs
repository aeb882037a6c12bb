//! Raises the cluster's format level after a rolling upgrade.

use std::time::Duration;

use futures::future::BoxFuture;
use tessera_core::decide::cluster::format_upgrade::RaiseFormatLevel;

use crate::jobs::leader_loop::{Failure, LeaderJob, Progress, StepResult};
use crate::node::Node;

const FORMAT_LEVEL_CHECK_INTERVAL: Duration = Duration::from_secs(10);

/// On the leader, raises the format level as soon as all members support a higher one.
#[derive(Default)]
pub(crate) struct FormatUpgrade;

impl LeaderJob for FormatUpgrade {
    fn interval(&self) -> Duration {
        FORMAT_LEVEL_CHECK_INTERVAL
    }

    fn step<'a>(&'a mut self, node: &'a Node) -> BoxFuture<'a, StepResult> {
        Box::pin(raise_format_level(node))
    }
}

async fn raise_format_level(node: &Node) -> StepResult {
    const FAILED: &str = "failed to raise the format level";
    if let Some(level) = node.store().available_format_upgrade().await {
        node.run_internal("format-level", RaiseFormatLevel { level })
            .await
            .map_err(|error| Failure::debug(FAILED, &error))?
            .map_err(|refusal| Failure::debug(FAILED, &refusal))?;
        tracing::info!(level, "raised the format level now that all members support it");
    }
    Ok(Progress::Idle)
}
