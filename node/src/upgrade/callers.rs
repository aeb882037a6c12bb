//! Searches the audit log for the addresses that [`tessera_core::upgrade::callers`] admits.

use std::collections::BTreeSet;
use std::net::IpAddr;

use tessera_core::audit::login_outcome::LoginResult;
use tessera_core::audit::search::{Column, Filter, Pattern, Query};
use tessera_core::decide::system::applications::LINOTP_NETWORKS_MAX;
use tessera_core::time::UnixMillis;
use tessera_core::upgrade::callers::{PERIOD_MS, SHORTEST_LOG_MS, logins_without_application};

use crate::audit::{AuditLogReader, CheckedAuditRow, SearchError};
use crate::node::Node;

const BATCH_ROWS: u64 = 256;

/// Returns `None` if the log cannot tell. Fails if it may be able to later.
pub(super) async fn find(node: &Node) -> Result<Option<BTreeSet<IpAddr>>, SearchError> {
    match search(&node.audit_log().await?).await {
        Err(error) if !matches!(error, SearchError::Run(_)) => {
            tracing::warn!(%error, "failed to find the callers in the audit log");
            Ok(None)
        }
        result => result,
    }
}

async fn search(audit_log: &AuditLogReader) -> Result<Option<BTreeSet<IpAddr>>, SearchError> {
    let accepted = LoginResult::filter(|result| result == LoginResult::Accepted);
    let Some(last) = newest(audit_log, accepted, UnixMillis(0), 1).await?.pop() else { return Ok(None) };
    let before = |period| UnixMillis(last.row.at.0.saturating_sub(period));
    if !is_complete(audit_log, before(SHORTEST_LOG_MS), last.number).await? {
        return Ok(None);
    }
    let (mut addresses, mut seen) = (BTreeSet::new(), BTreeSet::<String>::new());
    // Each search leaves out the callers found so far, so that a busy one costs only one batch.
    while seen.len() <= LINOTP_NETWORKS_MAX {
        let known =
            Filter::matching(Column::Client, seen.iter().map(|text| Pattern::verbatim(text)).collect());
        let mut filters = vec![logins_without_application()];
        filters.extend((!seen.is_empty()).then(|| Filter::negate(known)));
        let rows = newest(audit_log, Filter::All(filters), before(PERIOD_MS), BATCH_ROWS).await?;
        if rows.is_empty() {
            return Ok(Some(addresses));
        }
        for CheckedAuditRow { row, .. } in rows {
            // This includes a row that cannot be read.
            let Ok(address) = row.client.parse() else { return Ok(None) };
            addresses.insert(address);
            seen.insert(row.client.to_string());
        }
    }
    Ok(None)
}

/// Returns false if rows are lost, or if retention or a restore has left the log without those since `since`.
async fn is_complete(
    audit_log: &AuditLogReader,
    since: UnixMillis,
    last_login: u64,
) -> Result<bool, SearchError> {
    let extent = audit_log.extent().await?;
    if !extent.gaps.is_empty() || extent.oldest.is_some_and(|(_, at)| at <= since) {
        return Ok(extent.gaps.is_empty());
    }
    let restores = Filter::matching(Column::Action, vec![Pattern::exactly("restore")]);
    let restores = newest(audit_log, restores, since, BATCH_ROWS).await?;
    // Logins from before a restore show that the backup had the log.
    Ok(extent.removed_up_to == 0 && restores.iter().all(|restore| restore.number > last_login))
}

async fn newest(
    audit_log: &AuditLogReader,
    filter: Filter,
    since: UnixMillis,
    take: u64,
) -> Result<Vec<CheckedAuditRow>, SearchError> {
    let time_range = since..UnixMillis(u64::MAX);
    let query = Query { filter, time_range, descending: true, take, ..Query::default() };
    audit_log.rows(audit_log.search(query).await?.row_numbers).await
}
