//! On the leader, delivers the audit log to the event sinks.
//!
//! Each sink has its own task, which reads committed rows from the local audit log. Requests never wait for it.

mod delivery;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use tessera_connectors::sink::{SinkClient, SinkError};
use tessera_core::audit::event::Event;
use tessera_core::decide::system::sinks::cursor;
use tessera_core::record::SinkV1;
use tessera_core::user::SinkName;
use tessera_raft::cluster::Topic;
use tessera_raft::replica::supervisor::supervise;
use tokio::task::{JoinSet, spawn_blocking};
use tokio::time::timeout;

use self::delivery::Delivery;
use crate::jobs::leader_loop::{LeaderJob, Progress, StepResult};
use crate::node::Node;

/// Shorter than a request's timeout, so that the caller learns the cause.
const TEST_TIMEOUT: Duration = Duration::from_secs(8);

/// Keeps one task running for each sink while this node is the leader.
#[derive(Default)]
pub(crate) struct SinkTasks {
    /// Dropping the set aborts the tasks.
    tasks: JoinSet<()>,
    started: BTreeSet<SinkName>,
}

impl LeaderJob for SinkTasks {
    const TOPICS: &[Topic] = &[Topic::Configuration];

    async fn step(&mut self, node: &Node) -> StepResult {
        for name in node.configuration().sinks.keys() {
            if self.started.insert(name.clone()) {
                let (node, name) = (node.clone(), name.clone());
                self.tasks.spawn(supervise("event sink", move || deliver(node.clone(), name.clone())));
            }
        }
        Ok(Progress::Idle)
    }

    fn stand_by(&mut self) {
        *self = Self::default();
    }
}

/// Delivers to each enabled definition of a sink in turn. Outlives a removed sink, which may be added again.
async fn deliver(node: Node, name: SinkName) {
    let mut changes = node.store().subscribe(Topic::Configuration);
    loop {
        let enabled = node.configuration().sinks.get(&name).filter(|sink| sink.is_enabled).cloned();
        match enabled {
            Some(sink) => Delivery::new(node.clone(), name.clone(), sink).run().await,
            None => changes.changed().await,
        }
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
