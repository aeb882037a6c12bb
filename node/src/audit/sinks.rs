//! On the leader, delivers the audit log to the event sinks.
//!
//! Each sink has its own task, which reads committed rows from the local audit log. Requests never wait for it.

mod delivery;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use tessera_connectors::sink::{SinkClient, SinkError};
use tessera_core::audit::event::Event;
use tessera_core::decide::system::sinks::cursor;
use tessera_core::record::SinkV1;
use tessera_core::user::SinkName;
use tokio::task::{AbortHandle, JoinSet, spawn_blocking};
use tokio::time::timeout;

use self::delivery::Delivery;
use crate::jobs::leader_loop::{LeaderJob, Progress, StepResult};
use crate::node::Node;

/// Shorter than a request's timeout, so that the caller learns the cause.
const TEST_TIMEOUT: Duration = Duration::from_secs(8);

/// Keeps one task running for each enabled sink while this node is the leader.
#[derive(Default)]
pub(crate) struct SinkTasks {
    /// Dropping the set aborts the tasks.
    tasks: JoinSet<()>,
    running: BTreeMap<SinkName, AbortHandle>,
}

impl LeaderJob for SinkTasks {
    const INTERVAL: Duration = Duration::from_millis(200);

    async fn step(&mut self, node: &Node) -> StepResult {
        let Self { tasks, running } = self;
        while tasks.try_join_next().is_some() {}
        running.retain(|_, task| !task.is_finished());
        for (name, sink) in node.configuration().sinks.iter().filter(|(_, sink)| sink.is_enabled) {
            let start = || tasks.spawn(Delivery::new(node.clone(), name.clone(), sink.clone()).run());
            running.entry(name.clone()).or_insert_with(start);
        }
        Ok(Progress::Idle)
    }

    fn stand_by(&mut self) {
        self.tasks.abort_all();
    }
}

async fn open_client(node: &Node, name: SinkName, sink: Arc<SinkV1>) -> Result<SinkClient, SinkError> {
    let keyring = node.keyring();
    let mut sink = Arc::unwrap_or_clone(sink);
    sink.syslog.framing = cursor::framing(&*node.store().view(), &name, &sink);
    spawn_blocking(move || SinkClient::new(&name, &sink, &keyring))
        .await
        .map_err(|error| SinkError::Settings(error.to_string()))?
}

impl Node {
    /// Sends a test event from this node. The caller must have been authorized.
    pub async fn send_test_event(&self, name: SinkName, sink: Arc<SinkV1>) -> Result<(), SinkError> {
        let send = async {
            let (mut client, now) = (open_client(self, name, sink).await?, self.store().now());
            client.send(&[Event::test(&self.config().cluster.id, self.name(), now)], now).await?;
            client.close().await
        };
        timeout(TEST_TIMEOUT, send).await.map_err(|_| SinkError::Timeout("waiting for the server"))?
    }

    /// Returns the age in seconds of the oldest stored row after `position`, or 0 if there is none. Returns `None` if
    /// the row cannot be read.
    pub async fn sink_lag_seconds(&self, position: u64) -> Option<u64> {
        let audit_log = self.store().audit_log();
        let rows = spawn_blocking(move || audit_log.range(position.saturating_add(1), u64::MAX, 1))
            .await
            .ok()?
            .ok()?;
        let Some(row) = rows.first() else {
            return self.store().audit_log().problem().is_none().then_some(0);
        };
        let at = row.decode().ok()?.at();
        Some(self.store().now().seconds().saturating_sub(at.seconds()))
    }
}
