//! Fetches missing audit log rows from peers after a crash, a snapshot install or corruption.
//!
//! The head of the hash chain is replicated, so the missing rows are known exactly. Fetched rows are verified before
//! they are stored. A peer leaves out the first requested row only if it is certain that it lacks it, so the same
//! request tells the leader which rows are lost.

use std::ops::RangeInclusive;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::mpsc;
use tokio::time::{sleep, timeout};
use tonic::{Status, Streaming};

use crate::audit_log::{AuditLog, AuditLogError, ChainHash, ChainedRow, consecutive};
use crate::consensus::context::NodeContext;
use crate::format::format_level::AUDIT_SEGMENTS_LEVEL;
use crate::format::type_config::NodeId;
use crate::proto;
use crate::replica::raft_handle::{other_members, wait_until};

/// Interval between checks for gaps.
const INTERVAL: Duration = Duration::from_secs(2);
/// Timeout for each message in the row stream.
const MESSAGE_TIMEOUT: Duration = Duration::from_secs(5);
const ROWS_PER_MESSAGE: usize = 256;

/// A range of rows that no member has.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LostRows {
    pub first: u64,
    /// The row after the range.
    pub next: ChainedRow,
}

/// Periodically checks the audit log for gaps and fills them from peers.
pub(crate) async fn run(context: Arc<NodeContext>) {
    let mut applied = context.published_state.applied();
    // The head of the audit log is unknown until the first log entry has been applied.
    if !wait_until(&mut applied, |applied| applied.log_id.is_some()).await {
        return;
    }
    let mut ticks = tokio::time::interval(INTERVAL);
    loop {
        ticks.tick().await;
        if context.audit_log.reader().check_writable().is_ok()
            && let Err(error) = repair(&context).await
        {
            tracing::warn!(error = %error, "failed to repair the audit log");
        }
    }
}

/// Starts the scrub once this node knows the recorded gaps, which would otherwise look like deleted rows.
pub(crate) async fn scrub(context: Arc<NodeContext>) {
    sleep(INTERVAL).await;
    while !context.health.has_quorum() || context.health.is_behind() {
        sleep(INTERVAL).await;
    }
    // The repair task reports errors.
    let _ = first_missing(&context).await;
    context.audit_log.clone().scrub_periodically().await;
}

async fn repair(context: &NodeContext) -> Result<(), AuditLogError> {
    if context.audit_log.reader().has_old_database()
        && context.published_state.format_level() >= AUDIT_SEGMENTS_LEVEL
    {
        context.audit_log.run_blocking(AuditLog::delete_old_database).await?;
    }
    while let Some(missing) = first_missing(context).await? {
        if !fetch_missing_rows(context, &missing).await {
            let (first, last) = missing.into_inner();
            if context.audit_log.reader().mark_unavailable(first) {
                tracing::warn!(first, last, "audit log rows are missing and no peer could provide them");
            }
            break;
        }
    }
    Ok(())
}

/// Brings the audit log up to date with the replicated state, and returns the first rows that it lacks.
async fn first_missing(context: &NodeContext) -> Result<Option<RangeInclusive<u64>>, AuditLogError> {
    let (anchor, head, gaps) = {
        let state = context.published_state.state();
        (state.audit_anchor(), state.audit_head().number, state.audit_gaps())
    };
    let reader = context.audit_log.reader();
    let is_current = reader.anchor().number >= anchor.number && reader.gaps().revision >= gaps.revision;
    if is_current && reader.status().contiguous_up_to >= head {
        // The usual case wakes no other thread.
        return Ok(None);
    }
    let missing = context.audit_log.run_blocking(move |audit_log| {
        audit_log.set_gaps(gaps);
        // This also waits for the queued rows, and fails if they could not be written.
        audit_log.trim(anchor)?;
        audit_log.reader().first_gap(head)
    });
    missing.await
}

/// Tries each peer in turn. Returns true if any rows were fetched.
async fn fetch_missing_rows(context: &NodeContext, missing: &RangeInclusive<u64>) -> bool {
    for (peer, address) in other_members(&context.raft) {
        match fetch_from(context, peer, &address, missing).await {
            Ok(0) => {}
            Ok(rows) => {
                tracing::info!(peer, rows, first = missing.start(), "fetched missing audit log rows");
                return true;
            }
            Err(error) => tracing::debug!(peer, error = %error, "failed to fetch audit log rows"),
        }
    }
    false
}

/// Stores the peer's rows up to the first one that it lacks too. Returns their number.
async fn fetch_from(
    context: &NodeContext,
    peer: NodeId,
    address: &str,
    missing: &RangeInclusive<u64>,
) -> Result<u64, Status> {
    let mut messages = request_rows(context, peer, address, missing).await?;
    let mut next = *missing.start();
    loop {
        let mut rows = next_rows(&mut messages).await?;
        rows.truncate(consecutive(&rows, next).len());
        let Some(last) = rows.last() else { return Ok(next - missing.start()) };
        next = last.number.saturating_add(1);
        context
            .audit_log
            .run_blocking(move |audit_log| audit_log.insert_verified(rows))
            .await
            .map_err(|error| Status::data_loss(error.to_string()))?;
    }
}

/// See [`crate::cluster::Store::find_lost_rows`].
pub(crate) async fn find_lost_rows(context: Arc<NodeContext>) -> Result<Option<LostRows>, AuditLogError> {
    let Some(missing) = first_missing(&context).await? else { return Ok(None) };
    let (first, last) = (*missing.start(), missing.end().saturating_add(1));
    let own = context.audit_log.run_blocking(move |audit_log| {
        audit_log.flush()?;
        audit_log.reader().range(first, last, 1)
    });
    // The first row that each member has from `first` on.
    let mut found = own.await?;
    let members = other_members(&context.raft);
    for (peer, address) in &members {
        let answer =
            async { next_rows(&mut request_rows(&context, *peer, address, &(first..=last)).await?).await };
        match answer.await {
            Ok(rows) => found.extend(rows.into_iter().next()),
            Err(error) => {
                tracing::debug!(peer, %error, "cannot tell whether the peer has the missing audit log rows");
                return Ok(None);
            }
        }
    }
    let Some(next) = found.iter().min_by_key(|row| row.number) else { return Ok(None) };
    if found.iter().any(|row| row.number == next.number && row != next) {
        return Err(AuditLogError::ChainMismatch(next.number));
    }
    let is_lost = next.number > first && members == other_members(&context.raft);
    Ok(is_lost.then(|| LostRows { first, next: next.clone() }))
}

async fn request_rows(
    context: &NodeContext,
    peer: NodeId,
    address: &str,
    rows: &RangeInclusive<u64>,
) -> Result<Streaming<proto::HistoryRows>, Status> {
    let header = Some(context.peers.header(peer));
    let request = proto::FetchHistoryRequest { header, first: *rows.start(), last: *rows.end() };
    let mut client = context.peers.store_client(peer, address)?;
    Ok(with_timeout(client.fetch_history(request)).await?.into_inner())
}

/// Returns no rows at the end of the stream.
async fn next_rows(messages: &mut Streaming<proto::HistoryRows>) -> Result<Vec<ChainedRow>, Status> {
    with_timeout(messages.message()).await?.unwrap_or_default().rows.iter().map(row_from_proto).collect()
}

async fn with_timeout<T>(reply: impl Future<Output = Result<T, Status>>) -> Result<T, Status> {
    timeout(MESSAGE_TIMEOUT, reply)
        .await
        .map_err(|_| Status::deadline_exceeded("timed out waiting for rows from the peer"))?
}

type RowSender = mpsc::Sender<Result<proto::HistoryRows, Status>>;

/// Answers a peer's request for rows. Blocks.
pub(crate) fn serve(context: &NodeContext, first: u64, last: u64, sender: &RowSender) {
    if let Err(status) = send_rows(context, first, last, sender) {
        // The peer may have stopped listening.
        let _ = sender.blocking_send(Err(status));
    }
}

fn send_rows(context: &NodeContext, first: u64, last: u64, sender: &RowSender) -> Result<(), Status> {
    let (audit_log, failed) =
        (context.audit_log.reader(), |error: AuditLogError| Status::internal(error.to_string()));
    if audit_log.range(first, first, 1).map_err(failed)?.is_empty() {
        // The rows may still be in this node's Raft log, or waiting to be written.
        if context.published_state.state().audit_head().number < last {
            return Err(Status::unavailable("this node has not applied these rows yet"));
        }
        context.audit_log.flush().map_err(failed)?;
    }
    let mut next = first;
    loop {
        let rows = audit_log.range(next, last, ROWS_PER_MESSAGE).map_err(failed)?;
        let Some(end) = rows.last() else { return Ok(()) };
        next = end.number.saturating_add(1);
        let message = proto::HistoryRows { rows: rows.into_iter().map(row_to_proto).collect() };
        sender.blocking_send(Ok(message)).map_err(|_| Status::cancelled("the peer has stopped listening"))?;
    }
}

fn row_to_proto(row: ChainedRow) -> proto::history_rows::Row {
    proto::history_rows::Row { number: row.number, row: row.bytes.into(), hash: row.hash.to_vec().into() }
}

fn row_from_proto(row: &proto::history_rows::Row) -> Result<ChainedRow, Status> {
    let hash = ChainHash::try_from(&*row.hash)
        .map_err(|_| Status::invalid_argument("row hash must be 32 bytes long"))?;
    Ok(ChainedRow { number: row.number, bytes: row.row.to_vec(), hash })
}
