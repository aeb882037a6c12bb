//! Completes the tokens' trust records on the leader (`tessera_core::decide::tokens::trust::backfill`).

use std::collections::BTreeSet;
use std::error::Error;
use std::time::Duration;

use tessera_core::context::TRUST_LEVEL;
use tessera_core::decide::tokens::trust::backfill::{Backfill, tokens_without_login, unrecorded_tokens};
use tokio::task::spawn_blocking;

use crate::node::Node;

const INTERVAL: Duration = Duration::from_secs(2);
const RETRY_DELAY: Duration = Duration::from_secs(60);
const BATCH_SIZE: usize = 200;

pub(crate) async fn complete_trust_records(node: Node) {
    // Only an older version stores a token without a record, so one scan is enough.
    let mut has_scanned = false;
    loop {
        tokio::time::sleep(INTERVAL).await;
        if !node.is_leader() || node.readiness().is_err() || node.store().view().format_level() < TRUST_LEVEL
        {
            continue;
        }
        let result = backfill(&node, has_scanned).await;
        has_scanned |= result.is_ok();
        match result {
            Ok(true) => continue,
            Ok(false) => tracing::debug!("failed to look up token owners because a resolver is unavailable"),
            Err(error) => tracing::warn!(%error, "failed to complete the trust records, will retry"),
        }
        tokio::time::sleep(RETRY_DELAY).await;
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
