//! Exchanges tokens with the cluster in batches, and finds the stale ones: those that have since been deleted on the old
//! server, or can no longer be updated.

use std::collections::BTreeSet;

use tessera_client::TokenSelector;
use tessera_client::migration::{ListMigrationChanges, TokenChange, TokenOrigin};
use tessera_core::decide::migration::source::SourceToken;
use tessera_migrate::Plan;
use tessera_migrate::report::{Direction, Kind, Logins};

use super::earlier_runs::{EarlierRuns, Removed};
use crate::command::prelude::*;
use crate::command::token::batch_runner::with_retries;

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
        let reply = with_retries(ATTEMPTS_MAX, async |_| send(batch).await).await;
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

/// Returns the migrated tokens that are no longer among the old server's `tokens`.
pub(super) async fn find_stale(
    client: &Client,
    tokens: &[SourceToken],
) -> Result<Vec<TokenChange>, ClientError> {
    let current: BTreeSet<&str> = tokens.iter().map(|token| token.serial.as_str()).collect();
    let mut stale = Vec::new();
    let collect = |token: TokenChange| {
        if token.origin == TokenOrigin::Migrated
            && !token.reenrolled
            && !current.contains(token.serial.as_str())
        {
            stale.push(token);
        }
    };
    for_each_change(client, collect).await?;
    Ok(stale)
}

/// Explains why a token that the old server still has is not in the plan. Returns `None` if it is gone.
pub(super) fn why_not_updated(token: &TokenChange, earlier_runs: &EarlierRuns) -> Option<String> {
    earlier_runs.old_serials.contains(&token.serial).then(|| {
        let removed = earlier_runs.removed.iter().find(|removed| removed.contains(token));
        let cause =
            removed.map_or_else(|| "Tessera cannot take the old server's version".to_owned(), Removed::cause);
        format!("the copy is not updated, because {cause}")
    })
}

pub(super) struct Stale {
    /// The tokens to disable, because the old server deletes a single-use token when it is used.
    pub(super) used_up: Vec<String>,
    /// The problems that `--accept` does not cover.
    pub(super) problems: Vec<String>,
}

/// Reports the copies that the plan does not update.
pub(super) async fn report_stale(
    client: &Client,
    plan: &mut Plan,
    earlier_runs: &EarlierRuns,
) -> anyhow::Result<Stale> {
    let mut used_up = Vec::new();
    let tokens = find_stale(client, &plan.tokens).await?;
    let problems = earlier_runs.removed.iter().filter_map(|removed| removed.token_problem(&tokens)).collect();
    for token in tokens {
        let entry = plan.report.entry(Kind::Token, &token.serial);
        if let Some(reason) = why_not_updated(&token, earlier_runs) {
            entry.mark_left_out(reason).affect(Direction::MayAccept, Logins::with_token(&token.serial, None));
        } else if !token.single_use {
            let reason = "deleted or unusable on the old server, but Tessera still has its copy; see `tessera token remove`";
            entry.mark_left_out(reason).affect(Direction::MayAccept, Logins::with_token(&token.serial, None));
        } else if token.active {
            entry.note("this single-use token is gone from the old server, so Tessera disables its copy");
            used_up.push(token.serial);
        }
    }
    Ok(Stale { used_up, problems })
}

pub(super) async fn disable(client: &Client, serials: Vec<String>) -> anyhow::Result<()> {
    for serial in serials {
        client.disable_tokens(&TokenSelector::serial(serial)).await?;
    }
    Ok(())
}
