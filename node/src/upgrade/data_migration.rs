//! Migrates data stored by earlier versions (`tessera_core::decide::cluster::data_migration`).
//!
//! The leader does this once, when all nodes run this version. The audit log records the result for each token.

use std::time::Duration;

use futures::future::BoxFuture;
use tessera_core::audit::search::{Column, Condition, Pattern, Query};
use tessera_core::decide::cluster::data_migration;
use tessera_core::decide::cluster::data_migration::{
    AlignKeyCounters, CompleteMigration, EXACT_IDS_MIGRATION, FindDamagedIds, FixTokenRealms,
    KEY_COUNTERS_MIGRATION, RealmEvidence, RealmFixCounts, SealUrls, TOKEN_REALMS_MIGRATION,
    URL_PASSWORDS_MIGRATION,
};
use tessera_core::record::{Feature, ResolverKind};
use tessera_core::user::ResolverSpec;
use tokio::task::{JoinError, spawn_blocking};

use crate::audit::SearchError;
use crate::jobs::leader_loop::{Failure, LeaderJob, Progress, StepResult};
use crate::node::Node;
use crate::request::RunError;

const INTERVAL: Duration = Duration::from_secs(1);
const RETRY_DELAY: Duration = Duration::from_secs(30);
/// Number of tokens to migrate in one transaction.
const BATCH_SIZE: usize = 64;
const READ_BATCH_ROWS: usize = 1024;

/// A migration failed and will be retried.
#[derive(Debug, thiserror::Error)]
enum MigrationError {
    #[error(transparent)]
    Run(#[from] RunError),
    #[error(transparent)]
    Search(#[from] SearchError),
    #[error("{0}")]
    Refused(#[from] tessera_core::decision::Refusal),
    #[error("failed to scan the tokens: {0}")]
    Scan(#[from] JoinError),
    #[error("this node is no longer the leader")]
    NotLeader,
}

/// Runs pending migrations, and finishes when none are left.
#[derive(Default)]
pub(crate) struct DataMigration;

impl LeaderJob for DataMigration {
    fn interval(&self) -> Duration {
        INTERVAL
    }

    fn retry_delay(&self) -> Duration {
        INTERVAL + RETRY_DELAY
    }

    fn step<'a>(&'a mut self, node: &'a Node) -> BoxFuture<'a, StepResult> {
        Box::pin(async move {
            if Feature::Upgrades.is_supported_by(&*node.store().view()) {
                migrate(node)
                    .await
                    .map_err(|error| Failure::warning("failed to migrate stored data, will retry", &error))?;
            }
            Ok(Progress::Idle)
        })
    }

    fn is_finished(&self, node: &Node) -> bool {
        let state = node.store().view();
        data_migration::ALL.into_iter().all(|name| data_migration::is_migration_done(&*state, name))
    }
}

async fn migrate(node: &Node) -> Result<(), MigrationError> {
    let is_due = |name| !data_migration::is_migration_done(&*node.store().view(), name);
    if is_due(URL_PASSWORDS_MIGRATION) {
        seal_urls(node).await?;
    }
    if is_due(TOKEN_REALMS_MIGRATION) {
        fix_token_realms(node).await?;
    }
    if is_due(KEY_COUNTERS_MIGRATION) && Feature::Trust.is_supported_by(&*node.store().view()) {
        align_key_counters(node).await?;
    }
    if is_due(EXACT_IDS_MIGRATION) && Feature::ExactIds.is_supported_by(&*node.store().view()) {
        // An unavailable database must not delay the others.
        let (configuration, mut result) = (node.configuration(), Ok(()));
        for source in
            configuration.sources.values().filter(|source| source.definition.kind == ResolverKind::Sql)
        {
            result = result.and(repair_ids(node, source.spec.clone()).await);
        }
        result?;
        node.run_internal("upgrade", CompleteMigration { name: EXACT_IDS_MIGRATION }).await??;
    }
    Ok(())
}

async fn repair_ids(node: &Node, resolver: ResolverSpec) -> Result<(), MigrationError> {
    for mut repair in node.run_internal("upgrade", FindDamagedIds(resolver)).await?? {
        for (serial, (_, contradiction)) in repair.claims.clone() {
            if let Some(query) = contradiction
                && !node.audit_log().await?.search(query).await?.row_numbers.is_empty()
            {
                repair.claims.remove(&serial);
            }
        }
        node.run_internal("upgrade", repair).await??;
    }
    Ok(())
}

async fn align_key_counters(node: &Node) -> Result<(), MigrationError> {
    let state = node.store().barrier().await.map_err(RunError::from)?;
    for keys in spawn_blocking(move || AlignKeyCounters::candidates(&*state)).await?.chunks(BATCH_SIZE) {
        node.run_internal("upgrade", AlignKeyCounters { keys: keys.to_vec() }).await??;
    }
    Ok(node.run_internal("upgrade", CompleteMigration { name: KEY_COUNTERS_MIGRATION }).await??)
}

async fn seal_urls(node: &Node) -> Result<(), MigrationError> {
    let state = node.store().barrier().await.map_err(RunError::from)?;
    let mut sealed = 0;
    for keys in data_migration::records_with_urls(&*state).chunks(BATCH_SIZE) {
        sealed += node.run_internal("upgrade", SealUrls { keys: keys.to_vec() }).await??;
    }
    node.run_internal("upgrade", CompleteMigration { name: URL_PASSWORDS_MIGRATION }).await??;
    if sealed > 0 {
        tracing::info!(sealed, "encrypted the URL passwords stored in tokens and policies");
    }
    Ok(())
}

async fn fix_token_realms(node: &Node) -> Result<(), MigrationError> {
    let state = node.store().barrier().await.map_err(RunError::from)?;
    let candidates = spawn_blocking(move || data_migration::multi_realm_tokens(&*state)).await?;
    let mut counts = RealmFixCounts::default();
    if !candidates.is_empty() {
        let evidence = collect_evidence(node, RealmEvidence::for_tokens(candidates)).await?;
        for tokens in evidence.tokens().chunks(BATCH_SIZE) {
            if !node.is_leader() {
                return Err(MigrationError::NotLeader);
            }
            let batch = node.run_internal("upgrade", FixTokenRealms { tokens: tokens.to_vec() }).await??;
            counts.moved += batch.moved;
            counts.ambiguous += batch.ambiguous;
        }
    }
    node.run_internal("upgrade", CompleteMigration { name: TOKEN_REALMS_MIGRATION }).await??;
    if counts != RealmFixCounts::default() {
        tracing::warn!(
            moved = counts.moved,
            doubtful = counts.ambiguous,
            "found tokens in the wrong realms; list them with `tessera audit search --action upgrade`"
        );
    }
    Ok(())
}

/// Reads the audit rows that show which realm each token belongs to, oldest first.
async fn collect_evidence(node: &Node, mut evidence: RealmEvidence) -> Result<RealmEvidence, MigrationError> {
    let audit_log = node.audit_log().await?;
    let condition = |column, texts: &[&str]| Condition {
        column,
        any_of: texts.iter().map(|text| Pattern::from_like_pattern(text)).collect(),
    };
    let mut numbers = Vec::new();
    for filter in [
        condition(Column::Action, &data_migration::REALM_ACTIONS),
        condition(Column::ActionDetail, &data_migration::AUTO_ASSIGN_PATTERNS),
    ] {
        let query = Query { conditions: vec![filter], ..Query::default() };
        numbers.extend(audit_log.search(query).await?.row_numbers);
    }
    numbers.sort_unstable();
    for batch in numbers.chunks(READ_BATCH_ROWS) {
        for found in audit_log.rows(batch.to_vec()).await? {
            evidence.add_row(&found.row);
        }
    }
    Ok(evidence)
}
