//! Looks up the logins of token owners who were given only by ID (`tessera_core::decide::tokens::ownership::owner_logins`).

use std::collections::BTreeSet;
use std::time::Duration;

use tessera_core::decide::tokens::ownership::owner_logins::{RecordLogins, tokens_without_login};
use tessera_raft::cluster::Topic;
use tokio::task::spawn_blocking;

use super::leader_loop::{Failure, JobError, LeaderJob, Progress, StepResult};
use crate::node::Node;

const BATCH_SIZE: usize = 200;

#[derive(Default)]
pub(crate) struct OwnerLogins;

impl LeaderJob for OwnerLogins {
    const TOPICS: &[Topic] = &[Topic::OwnersWithoutLogin];
    const RETRY_DELAY: Duration = Duration::from_secs(60);

    async fn step(&mut self, node: &Node) -> StepResult {
        const FAILED: &str = "failed to look up token owners, will retry";
        if node.readiness().is_err() {
            return Ok(Progress::NextTick);
        }
        match record_logins(node).await {
            Ok(true) => Ok(Progress::Idle),
            Ok(false) => Err(Failure::debug(FAILED, &"a resolver is unavailable")),
            Err(error) => Err(Failure::warning(FAILED, &error)),
        }
    }
}

/// Returns false if a resolver was unavailable.
async fn record_logins(node: &Node) -> Result<bool, JobError> {
    let (state, mut unavailable) = (node.store().view(), BTreeSet::new());
    for serials in spawn_blocking(move || tokens_without_login(&*state)).await?.chunks(BATCH_SIZE) {
        let request = RecordLogins { serials: serials.to_vec(), unavailable };
        unavailable = node.run_internal("owner-logins", request).await??;
    }
    Ok(unavailable.is_empty())
}
