//! Runs conversions in batches, and gives them the audit rows that they need.

use tessera_core::audit::search::{Column, Condition, Pattern, Query};
use tessera_core::record::ResolverKind;
use tessera_core::upgrade::batch::{Batch, Convert, Find};
use tessera_core::upgrade::callers::ConvertCallers;
use tessera_core::upgrade::exact_ids::FindDamagedIds;
use tessera_core::upgrade::progress::Complete;
use tessera_core::upgrade::token_realms::{
    AUTO_ASSIGN_PATTERNS, FixTokenRealms, REALM_ACTIONS, RealmEvidence, RealmFixCounts, multi_realm_tokens,
};
use tessera_core::upgrade::{AFTER_RISE, BEFORE_SERVING, Conversion, Work};
use tessera_core::user::ResolverSpec;
use tokio::task::spawn_blocking;

use super::callers;
use crate::node::Node;
use crate::request::{RunDefect, RunError};

const BATCH_SIZE: usize = 200;
const REALM_BATCH_SIZE: usize = 64;
const READ_BATCH_ROWS: usize = 1024;

type Result<T> = std::result::Result<T, Box<dyn std::error::Error + Send + Sync>>;

/// Runs those of the conversions that are not done.
pub(super) async fn run(node: &Node, conversions: &[Conversion]) -> Result<()> {
    for conversion in conversions {
        if !conversion.is_done(&*node.store().barrier().await?) {
            run_one(node, conversion).await?;
        }
    }
    Ok(())
}

async fn run_one(node: &Node, &Conversion { name, work, .. }: &Conversion) -> Result<()> {
    let records = match work {
        Work::Records(find, convert) => convert_records(node, name, find, convert).await?,
        Work::TokenRealms => fix_token_realms(node).await?,
        Work::ExactIds => repair_all_ids(node).await?,
        Work::Callers => node.run_internal("upgrade", ConvertCallers(callers::find(node).await?)).await??,
    };
    abort_if_asked(name);
    node.run_internal("upgrade", Complete(name)).await??;
    tracing::info!(conversion = name, records, "converted stored data");
    Ok(())
}

/// Lets tests see in a debug build's log that the conversions have left nothing to do.
pub(super) async fn repeat_if_asked(node: &Node) {
    if cfg!(debug_assertions) && std::env::var_os("TESSERA_TEST_REPEAT_CONVERSIONS").is_some() {
        for conversion in BEFORE_SERVING.iter().chain(&AFTER_RISE) {
            while run_one(node, conversion).await.is_err() {
                tokio::time::sleep(std::time::Duration::from_millis(100)).await;
            }
        }
    }
}

/// Lets tests kill a debug build in the middle of a conversion.
fn abort_if_asked(name: &str) {
    if cfg!(debug_assertions)
        && std::env::var("TESSERA_TEST_ABORT_IN_CONVERSION").is_ok_and(|own| own == name)
    {
        std::process::abort();
    }
}

pub(super) async fn convert_records(node: &Node, name: &str, find: Find, convert: Convert) -> Result<usize> {
    let state = node.store().barrier().await?;
    let keys = spawn_blocking(move || find(&*state)).await?;
    let mut remaining: Vec<_> = keys.chunks(BATCH_SIZE).rev().collect();
    let (mut records, mut unavailable) = (0, std::collections::BTreeSet::new());
    while let Some(keys) = remaining.pop() {
        let batch = Batch { convert, keys: keys.to_vec(), unavailable: unavailable.clone() };
        match node.run_internal("upgrade", batch).await {
            Err(RunError::Defect(RunDefect::TooLarge)) if keys.len() > 1 => {
                remaining.extend(keys.chunks(keys.len() / 2).rev());
            }
            result => {
                let written;
                (written, unavailable) = result??;
                records += written;
                abort_if_asked(name);
            }
        }
    }
    Ok(records)
}

async fn fix_token_realms(node: &Node) -> Result<usize> {
    let state = node.store().barrier().await?;
    let candidates = spawn_blocking(move || multi_realm_tokens(&*state)).await?;
    let mut counts = RealmFixCounts::default();
    if !candidates.is_empty() {
        let evidence = collect_evidence(node, RealmEvidence::for_tokens(candidates)).await?;
        for tokens in evidence.tokens().chunks(REALM_BATCH_SIZE) {
            let batch = node.run_internal("upgrade", FixTokenRealms { tokens: tokens.to_vec() }).await??;
            counts.moved += batch.moved;
            counts.ambiguous += batch.ambiguous;
        }
    }
    if counts != RealmFixCounts::default() {
        tracing::warn!(
            moved = counts.moved,
            doubtful = counts.ambiguous,
            "found tokens in the wrong realms; list them with `tessera audit search --action upgrade`"
        );
    }
    Ok(counts.moved)
}

/// Reads the audit rows that show which realm each token belongs to, oldest first.
async fn collect_evidence(node: &Node, mut evidence: RealmEvidence) -> Result<RealmEvidence> {
    let audit_log = node.audit_log().await?;
    let condition = |column, texts: &[&str]| Condition {
        column,
        any_of: texts.iter().map(|text| Pattern::from_like_pattern(text)).collect(),
    };
    let mut numbers = Vec::new();
    for filter in
        [condition(Column::Action, &REALM_ACTIONS), condition(Column::ActionDetail, &AUTO_ASSIGN_PATTERNS)]
    {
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

async fn repair_all_ids(node: &Node) -> Result<usize> {
    let (configuration, mut result) = (node.configuration(), Ok(0));
    for source in configuration.sources.values().filter(|source| source.definition.kind == ResolverKind::Sql)
    {
        // An unavailable database must not delay the others.
        let repaired = repair_ids(node, source.spec.clone()).await;
        result = result.and_then(|sum| Ok(sum + repaired?));
    }
    result
}

/// Returns the number of tokens moved.
async fn repair_ids(node: &Node, resolver: ResolverSpec) -> Result<usize> {
    let mut moved = 0;
    for mut repair in node.run_internal("upgrade", FindDamagedIds(resolver)).await?? {
        for (serial, (_, contradiction)) in repair.claims.clone() {
            if let Some(query) = contradiction
                && !node.audit_log().await?.search(query).await?.row_numbers.is_empty()
            {
                repair.claims.remove(&serial);
            }
        }
        moved += repair.claims.len();
        node.run_internal("upgrade", repair).await??;
    }
    Ok(moved)
}
