//! Completes the tokens' trust records on the leader (`tessera_core::decide::tokens::trust::backfill`).

use std::collections::BTreeSet;
use std::error::Error;
use std::time::Duration;

use futures::future::BoxFuture;
use tessera_core::decide::tokens::trust::backfill::{Backfill, tokens_without_login, unrecorded_tokens};
use tessera_core::record::Feature;
use tokio::task::spawn_blocking;

use crate::jobs::leader_loop::{Failure, LeaderJob, Progress, StepResult};
use crate::node::Node;

const INTERVAL: Duration = Duration::from_secs(2);
const RETRY_DELAY: Duration = Duration::from_secs(60);
const BATCH_SIZE: usize = 200;

#[derive(Default)]
pub(crate) struct TrustBackfill {
    /// Only an older version stores a token without a record, so one scan is enough.
    has_scanned: bool,
}

impl LeaderJob for TrustBackfill {
    fn interval(&self) -> Duration {
        INTERVAL
    }

    fn retry_delay(&self) -> Duration {
        INTERVAL + RETRY_DELAY
    }

    fn step<'a>(&'a mut self, node: &'a Node) -> BoxFuture<'a, StepResult> {
        Box::pin(async move {
            if node.readiness().is_err() || !Feature::Trust.is_supported_by(&*node.store().view()) {
                return Ok(Progress::Idle);
            }
            let result = backfill(node, self.has_scanned).await;
            self.has_scanned |= result.is_ok();
            match result {
                Ok(true) => Ok(Progress::Idle),
                Ok(false) => {
                    Err(Failure::debug("failed to look up token owners", &"a resolver is unavailable"))
                }
                Err(error) => {
                    Err(Failure::warning("failed to complete the trust records, will retry", &error))
                }
            }
        })
    }
}

/// Returns false if a resolver was unavailable.
async fn backfill(node: &Node, has_scanned: bool) -> Result<bool, Box<dyn Error + Send + Sync>> {
    let state = node.store().view();
    let find = if has_scanned { tokens_without_login } else { unrecorded_tokens };
    let mut unavailable = BTreeSet::new();
    for serials in spawn_blocking(move || find(&*state)).await?.chunks(BATCH_SIZE) {
        unavailable =
            node.run_internal("upgrade", Backfill { serials: serials.to_vec(), unavailable }).await??;
    }
    Ok(unavailable.is_empty())
}
