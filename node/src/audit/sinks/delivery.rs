//! Delivers the audit log to one sink: in order, and at least once.
//!
//! The replicated cursor only moves over confirmed rows, and every attempt starts at a confirmed row. The receiver may
//! therefore see an event again, but never sees one before its predecessors.

use std::sync::Arc;
use std::time::Duration;

use tessera_connectors::error_chain;
use tessera_connectors::sink::SinkError;
use tessera_core::audit::GenericAuditLogRow;
use tessera_core::audit::event::Event;
use tessera_core::decide::system::sinks::cursor::{self, AdvanceCursor};
use tessera_core::record::SinkV1;
use tessera_core::user::SinkName;
use tessera_raft::audit_log::{AuditLogError, ChainedRow, consecutive};
use tessera_raft::cluster::Topic;
use tokio::task::{spawn_blocking, yield_now};
use tokio::time::{Instant, sleep, sleep_until, timeout};

use super::open_client;
use crate::node::Node;

/// Rows are collected for this long, so that each read and write carries many events under load.
const COLLECTION_TIME: Duration = Duration::from_millis(100);
const READ_ROWS_MAX: usize = 2000;
const COMMIT_INTERVAL: Duration = Duration::from_secs(1);
const RETRY_DELAY_MIN: Duration = Duration::from_millis(500);
const RETRY_DELAY_MAX: Duration = Duration::from_secs(15);
const RETRY_AFTER_MAX: Duration = Duration::from_secs(300);
/// The time allowed for sending the remaining rows once the sink has been changed, disabled or removed, so that the
/// receiver learns who did it.
const GRACE_PERIOD: Duration = Duration::from_secs(10);

#[derive(Debug, thiserror::Error)]
enum DeliveryError {
    #[error(transparent)]
    Sink(#[from] SinkError),
    #[error(transparent)]
    AuditLog(#[from] AuditLogError),
    #[error("the leader lacks audit log row {0} and has failed to fetch it from the other nodes")]
    MissingRow(u64),
}

pub(super) struct Delivery {
    node: Node,
    name: SinkName,
    sink: Arc<SinkV1>,
    /// The last row that need not be sent again. The replicated cursor follows it.
    confirmed: u64,
    /// The last row to send, once the sink's definition has changed.
    end: Option<u64>,
    committed_at: Instant,
    problem: Option<String>,
    retry_delay: Duration,
}

impl Delivery {
    pub(super) fn new(node: Node, name: SinkName, sink: Arc<SinkV1>) -> Self {
        let cursor = cursor::read(&*node.store().view(), &name);
        Self {
            node,
            name,
            sink,
            confirmed: cursor.position,
            end: None,
            committed_at: Instant::now(),
            problem: cursor.failure.as_ref().map(|failure| failure.message.to_string()),
            retry_delay: RETRY_DELAY_MIN,
        }
    }

    /// Delivers events until the sink's definition changes.
    pub(super) async fn run(mut self) {
        let (node, name, sink) = (self.node.clone(), self.name.clone(), self.sink.clone());
        let changed = async {
            wait_for_change(&node, &name, &sink).await;
            sleep(GRACE_PERIOD).await;
        };
        tokio::select! {
            () = changed => {}
            () = self.stream_with_retries() => {}
        }
    }

    async fn stream_with_retries(&mut self) {
        let mut last_error = None;
        while let Err(error) = self.stream(last_error.take()).await {
            let problem = error_chain(&error);
            if self.problem.as_ref() != Some(&problem) {
                tracing::warn!(sink = %self.name, error = problem, "failed to deliver events, will retry");
            }
            self.problem = Some(problem);
            self.commit().await;
            let mut delay = self.retry_delay;
            if let DeliveryError::Sink(SinkError::Status { retry_after: Some(requested), .. }) = error {
                delay = requested.clamp(delay, RETRY_AFTER_MAX);
            }
            last_error = Some(error);
            self.retry_delay = (self.retry_delay * 2).min(RETRY_DELAY_MAX);
            if timeout(delay, wait_for_change(&self.node, &self.name, &self.sink)).await.is_ok() {
                return;
            }
        }
    }

    async fn stream(&mut self, last_error: Option<DeliveryError>) -> Result<(), DeliveryError> {
        let node = self.node.clone();
        let mut client = open_client(&node, self.name.clone(), self.sink.clone()).await?;
        if let Some(DeliveryError::Sink(error)) = last_error {
            client.resume_after(&error);
        }
        let mut sent = self.confirmed;
        while self.end.is_none_or(|end| sent < end) {
            let audit_log = node.store().audit_log();
            let gone = audit_log
                .gaps()
                .containing(sent + 1)
                .map_or(0, |gap| gap.last)
                .max(audit_log.anchor().number);
            if sent < gone {
                let now = node.store().now();
                client
                    .send(&[Event::gap(&node.config().cluster.id, node.name(), now, (sent + 1, gone))], now)
                    .await?;
                tracing::warn!(sink = %self.name, first = sent + 1, last = gone, "events were lost or removed before their delivery");
                sent = gone;
            }
            let rows = self.read_after(sent).await?;
            for events in self.select_events(&node.config().cluster.id, &rows)?.chunks(client.batch_size()) {
                let result = client.send(events, node.store().now()).await;
                // A batch that was split may have arrived in part.
                self.confirm(client.confirmed()).await;
                result?;
                // Formatting a backlog must not keep logins from this thread.
                yield_now().await;
            }
            sent = rows.last().map_or(sent, |row| row.number);
            client.poll().await?;
            // With nothing in flight, the cursor also passes the rows that the filter has dropped.
            self.confirm(if client.is_idle() { sent } else { client.confirmed() }).await;
            if rows.is_empty() && client.is_idle() && sent < node.store().view().audit_head().number {
                audit_log.check_writable()?;
                if self.waits_for_lost_row(sent).await? {
                    return Err(DeliveryError::MissingRow(sent + 1));
                }
            }
            if rows.len() < READ_ROWS_MAX {
                sleep(COLLECTION_TIME).await;
                if client.is_idle() && self.end.is_none() {
                    self.wait_for_work(sent).await;
                }
            }
        }
        Ok(client.close().await?)
    }

    /// Waits for the row after `sent`, for a changed definition, or until the cursor is due to be stored.
    async fn wait_for_work(&self, sent: u64) {
        tokio::select! {
            () = self.node.store().wait_for_audit_row(sent + 1) => {}
            () = wait_for_change(&self.node, &self.name, &self.sink) => {}
            () = sleep_until(self.committed_at + COMMIT_INTERVAL), if self.is_ahead_of_cursor() => {}
        }
    }

    fn is_ahead_of_cursor(&self) -> bool {
        self.confirmed > cursor::read(&*self.node.store().view(), &self.name).position
    }

    /// The cursor can be anywhere inside the range that no peer has provided.
    async fn waits_for_lost_row(&self, position: u64) -> Result<bool, AuditLogError> {
        let (audit_log, head) = (self.node.store().audit_log(), self.node.store().view().audit_head().number);
        if !audit_log.has_unavailable_rows() {
            return Ok(false);
        }
        let missing =
            spawn_blocking(move || audit_log.first_gap(head)).await.map_err(|_| AuditLogError::Closed)??;
        Ok(missing.is_some_and(|rows| rows.contains(&(position + 1))))
    }

    /// Returns the consecutive rows after `position`. Stops at a row that this node has yet to fetch from a peer.
    async fn read_after(&mut self, position: u64) -> Result<Vec<ChainedRow>, AuditLogError> {
        let store = self.node.store();
        if self.end.is_none() && !is_current(&self.node, &self.name, &self.sink) {
            self.end = Some(store.view().audit_head().number);
        }
        let (audit_log, last) =
            (store.audit_log(), self.end.unwrap_or_else(|| store.view().audit_head().number));
        if position >= last {
            return Ok(Vec::new());
        }
        if audit_log.status().contiguous_up_to <= position {
            store.wait_for_audit_log().await?;
        }
        let read = spawn_blocking(move || audit_log.range(position + 1, last, READ_ROWS_MAX));
        let mut rows = read.await.map_err(|_| AuditLogError::Closed)??;
        rows.truncate(consecutive(&rows, position + 1).len());
        Ok(rows)
    }

    fn select_events<'a>(
        &self,
        cluster: &'a str,
        rows: &'a [ChainedRow],
    ) -> Result<Vec<Event<'a>>, AuditLogError> {
        let mut events = Vec::with_capacity(rows.len());
        for row in rows {
            if let GenericAuditLogRow::Audit(audit) = row.decode_borrowed()? {
                let event = Event::from_row(cluster, row.number, audit);
                events.extend(self.sink.filter.matches(&event).then_some(event));
            }
        }
        Ok(events)
    }

    async fn confirm(&mut self, position: u64) {
        if position > self.confirmed {
            (self.confirmed, self.retry_delay) = (position, RETRY_DELAY_MIN);
            if self.problem.take().is_some() {
                tracing::info!(sink = %self.name, "event delivery has resumed");
            }
        }
        if self.committed_at.elapsed() >= COMMIT_INTERVAL && self.is_ahead_of_cursor() {
            self.commit().await;
        }
    }

    async fn commit(&mut self) {
        let (name, sink) = (self.name.clone(), self.sink.clone());
        let request = AdvanceCursor { name, sink, position: self.confirmed, problem: self.problem.clone() };
        if let Err(error) = self.node.run_internal("sinks", request).await {
            tracing::debug!(sink = %self.name, %error, "failed to store the cursor, will retry");
        }
        self.committed_at = Instant::now();
    }
}

async fn wait_for_change(node: &Node, name: &SinkName, sink: &Arc<SinkV1>) {
    let mut changes = node.store().subscribe(Topic::Configuration);
    while is_current(node, name, sink) {
        changes.changed().await;
    }
}

fn is_current(node: &Node, name: &SinkName, sink: &Arc<SinkV1>) -> bool {
    node.configuration().sinks.get(name) == Some(sink)
}
