//! Cluster key rotation: re-encrypts secrets with the current key.

pub(crate) mod status;

use std::time::Duration;

use tessera_core::decide::cluster::key_rotation::{Reseal, current_key, stale_records};
use tessera_core::record::Key;
use tessera_core::secret::KeyId;
use tessera_core::state::txn::Revision;
use tessera_raft::cluster::Topic;
use tokio::task::spawn_blocking;

use crate::jobs::leader_loop::{Failure, LeaderJob, Progress, StepResult};
use crate::node::Node;

/// Number of records to re-encrypt at once. Keeps each transaction to a few tens of kilobytes.
const BATCH_SIZE: usize = 64;
/// Limit on records collected per scan of the state.
const SCAN_LIMIT: usize = 4096;

/// On the leader, re-encrypts secrets that use an old key. Progress is derived from the state alone, so a new leader
/// resumes where the previous one stopped.
#[derive(Default)]
pub(crate) struct KeyRotation {
    done_revision: Option<Revision>,
}

impl LeaderJob for KeyRotation {
    const TOPICS: &[Topic] = &[Topic::ClusterSecrets];
    /// Retry delay after a pass that could not re-encrypt every secret.
    const RETRY_DELAY: Duration = Duration::from_secs(30);

    async fn step(&mut self, node: &Node) -> StepResult {
        let Some((current, revision)) = current_key(&*node.store().view()) else {
            return Ok(Progress::Idle);
        };
        if self.done_revision == Some(revision) {
            return Ok(Progress::Idle);
        }
        match reseal_pass(node, current).await {
            Some(0) => self.done_revision = Some(revision),
            Some(left) => {
                tracing::warn!(
                    secrets = left,
                    "failed to re-encrypt some secrets that use an old cluster key"
                );
                return Err(Failure);
            }
            // Leadership was lost or the cluster is unavailable.
            None => return Ok(Progress::NextTick),
        }
        Ok(Progress::Idle)
    }
}

/// Makes one pass over all records. Returns the number of unreadable secrets, or `None` if interrupted.
async fn reseal_pass(node: &Node, current: KeyId) -> Option<u64> {
    let (mut after, mut done, mut unreadable): (Option<Key>, u64, u64) = (None, 0, 0);
    loop {
        let (state, start) = (node.store().view(), after.clone());
        let found =
            spawn_blocking(move || stale_records(&*state, start.as_ref(), current, SCAN_LIMIT)).await.ok()?;
        let Some(last) = found.last().cloned() else { break };
        // Several of these records could exceed the size limit of a transaction.
        let is_large = |key: &Key| matches!(key, Key::ConfigChange(_) | Key::Resolver(_));
        let runs = found.chunk_by(|a, b| !is_large(a) && !is_large(b));
        let batches: Vec<&[Key]> = runs.flat_map(|run| run.chunks(BATCH_SIZE)).collect();
        for batch in batches {
            if !node.is_leader() {
                return None;
            }
            let started = tokio::time::Instant::now();
            match node.run_internal("reseal", Reseal { keys: batch.to_vec() }).await {
                Ok(Ok(batch)) => {
                    done += batch.done;
                    unreadable += batch.unreadable;
                }
                Ok(Err(error)) => {
                    tracing::warn!(error = %error, "failed to re-encrypt secrets");
                    return None;
                }
                Err(error) => {
                    tracing::debug!(error = %error, "failed to re-encrypt secrets");
                    return None;
                }
            }
            // Sleep for as long as the work took, so that at least half of the time remains available for logins.
            tokio::time::sleep(started.elapsed()).await;
        }
        after = Some(last);
    }
    if done > 0 && unreadable == 0 {
        tracing::info!(
            secrets = done,
            key = current.0,
            "finished re-encrypting secrets with the current cluster key"
        );
    }
    Some(unreadable)
}
