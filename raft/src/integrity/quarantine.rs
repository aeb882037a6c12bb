//! Takes this node out of service when its state differs from that of a majority.
//!
//! A quarantined node commits nothing, serves no linearizable read and sends no snapshot. It still stores the log and
//! votes, because neither depends on its state. If it alone has the newest entry, it wins the election and hands over.
//!
//! Matching digests do not end a quarantine: a later write can hide the difference without removing its cause.

use std::fs::File;
use std::io;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use tokio::task::spawn_blocking;
use tokio::time::{sleep, timeout};

use crate::consensus::context::{Freshness, NodeContext};
use crate::integrity::member_assessment::{Agreement, Assessment};
use crate::replica::raft_handle::server_metrics;
use crate::storage::wal::sync_dir;

/// Marks a quarantined data directory. The file is empty, so that it fits on a full disk.
const MARKER: &str = "quarantined";
const RETRY_DELAY: Duration = Duration::from_millis(500);

/// Returns true if the state in this data directory is known to be wrong.
#[must_use]
pub fn is_quarantined(data_dir: &Path) -> bool {
    data_dir.join(MARKER).exists()
}

fn write_marker(data_dir: &Path) -> io::Result<()> {
    File::create(data_dir.join(MARKER))?.sync_all()?;
    sync_dir(data_dir)
}

pub(crate) async fn run(context: Arc<NodeContext>) {
    let mut is_marked = is_quarantined(&context.config.data_dir);
    let index =
        if context.health.is_quarantined() { None } else { Some(wait_until_outvoted(&context).await) };
    context.health.quarantine();
    tracing::error!(
        raft.index = index,
        "this node is quarantined because its state differed from the majority's; it serves no requests until it is \
         replaced; see \"Diverged nodes\" in docs/operations/troubleshooting.md"
    );
    // Keep watching, because an election may still make this node the leader.
    loop {
        if !is_marked {
            let dir = context.config.data_dir.clone();
            match spawn_blocking(move || write_marker(&dir)).await.unwrap_or_else(|error| Err(error.into())) {
                Ok(()) => is_marked = true,
                Err(error) => tracing::error!(%error, "failed to record the quarantine on disk; retrying"),
            }
        }
        for target in context.membership.successors() {
            match context.membership.transfer_leadership(target).await {
                Ok(()) => break,
                Err(error) => tracing::warn!(target, %error, "failed to transfer leadership"),
            }
        }
        sleep(RETRY_DELAY).await;
    }
}

/// Returns the log index at which a majority contradicts this node.
async fn wait_until_outvoted(context: &NodeContext) -> u64 {
    let checkpoints = &context.divergence.checkpoints;
    loop {
        if checkpoints.diverged_nodes().is_empty() {
            checkpoints.mismatch.notified().await;
        } else {
            // The timeout covers a voter that is unreachable at first.
            let _ = timeout(RETRY_DELAY, checkpoints.mismatch.notified()).await;
        }
        let stored = server_metrics(&context.raft).membership_config;
        let members = stored.membership();
        let replies = context.poll_members(members, Freshness::Current).await.into_iter();
        let replies = replies.filter_map(|(id, reply)| Some((id, reply.ok()?))).collect();
        if let Agreement::Outvoted(index) = (Assessment { members, replies }).agreement(context.node) {
            return index;
        }
    }
}
