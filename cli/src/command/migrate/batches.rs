//! Exchanges tokens with the cluster in batches.

use std::time::Duration;
use tessera_client::migration::ListMigrationChanges;
use tessera_core::decide::migration::source::SourceToken;

use tessera_client::migration::TokenChange;
use tessera_client::{Client, ClientError};

use crate::exit::is_transient;
use crate::output;

/// Each batch is one transaction. Small batches keep the delay for concurrent logins short.
const BATCH_LEN: usize = 200;
const ATTEMPTS_MAX: u32 = 10;

/// Calls `send` for each batch and shows a progress bar. A batch is retried during a leader change.
pub(super) async fn send_all<T>(
    label: &str,
    tokens: &[SourceToken],
    send: impl AsyncFn(&[SourceToken]) -> Result<Vec<T>, ClientError>,
) -> anyhow::Result<Vec<T>> {
    let mut results = Vec::with_capacity(tokens.len());
    for batch in tokens.chunks(BATCH_LEN) {
        output::print_progress(&format!(
            "{label} {}",
            output::progress_bar(results.len().try_into()?, tokens.len().try_into()?)
        ));
        let mut reply = send(batch).await;
        for _ in 1..ATTEMPTS_MAX {
            if !reply.as_ref().is_err_and(is_transient) {
                break;
            }
            tokio::time::sleep(Duration::from_secs(1)).await;
            reply = send(batch).await;
        }
        output::print_progress("");
        results.extend(reply?);
    }
    Ok(results)
}

/// Calls `visit` for every token that exists in the cluster or has been deleted from it.
pub(super) async fn for_each_change(
    client: &Client,
    mut visit: impl FnMut(TokenChange),
) -> Result<(), ClientError> {
    let mut after = None;
    loop {
        let page = client.run(&ListMigrationChanges { after }).await?;
        page.tokens.into_iter().for_each(&mut visit);
        after = page.next;
        if after.is_none() {
            return Ok(());
        }
    }
}
