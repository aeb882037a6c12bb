//! A three-node cluster in the process of the test.

use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::time::{Duration, Instant};

use futures::future::LocalBoxFuture;
use tessera_api::ApiSettings;
use tessera_core::record::{Key, Record};
use tessera_core::state::StateRead as _;
use tessera_core::state::txn::Txn;
use tessera_node::NodeConfig;
use tessera_test_ports::free_ports;

use crate::cases::{Run, failure_of};
use crate::server::{ClusterSecrets, Server, TEST_TIMEOUT};

/// An in-process three-node cluster.
pub(crate) struct TestCluster {
    pub(crate) servers: Vec<Server>,
    /// The records right after bootstrap.
    initial_records: BTreeMap<Key, Record>,
}

impl TestCluster {
    /// Starts a cluster and waits until all nodes are ready.
    pub(crate) async fn start() -> Self {
        Self::start_with_timeout(None).await
    }

    /// Like [`Self::start`], for tests that count every request of a burst, so that none may be turned away as busy.
    pub(crate) async fn start_with_long_timeouts() -> Self {
        Self::start_with_timeout(Some(TEST_TIMEOUT)).await
    }

    async fn start_with_timeout(timeout: Option<Duration>) -> Self {
        let secrets = ClusterSecrets::new();
        let ports = [(); 3].map(|()| free_ports(1));
        let mut servers = Vec::new();
        for id in 1..=ports.len() {
            let dir = secrets.node_dir(u64::try_from(id).unwrap());
            let (mut config, mut settings) = (config(&dir, id, ports), ApiSettings::default());
            if let Some(timeout) = timeout {
                (config.cluster.commit_timeout, settings.request_timeout) = (timeout, timeout);
            }
            servers.push(Server::spawn(dir, config, settings).await);
        }
        for server in &servers {
            server.wait_until_ready().await;
        }
        servers[0].start_like_linotp().await;
        let first = records(&servers[0]).await;
        Self { servers, initial_records: first }
    }

    pub(crate) async fn leader(&self) -> &Server {
        &self.servers[self.leader_index().await]
    }

    pub(crate) async fn follower(&self) -> &Server {
        &self.servers[(self.leader_index().await + 1) % self.servers.len()]
    }

    async fn leader_index(&self) -> usize {
        let begin = Instant::now();
        loop {
            let status = self.servers[0].node.store().status();
            if let Some(leader) = status.leader {
                return usize::try_from(leader).unwrap() - 1;
            }
            assert!(begin.elapsed() < TEST_TIMEOUT, "no leader was elected");
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    }

    /// Resets all records to their initial state. The audit log is kept.
    pub(crate) async fn restore(&self) {
        restore_records(self.leader().await, &self.initial_records).await;
    }
}

type Case = for<'a> fn(&'a Server) -> LocalBoxFuture<'a, ()>;

/// Runs each case on the records of a new cluster, and reports all that fail.
pub(crate) async fn run_cases(run: Run, cases: &[(&str, Case)]) {
    let (cluster, mut failed) = (TestCluster::start().await, Vec::new());
    for (name, case) in cases {
        // A follower is the harder test, because it replies before it has applied its own write.
        let mut placements = vec![("a follower", cluster.follower().await)];
        if run == Run::Alone {
            placements.push(("the leader", cluster.leader().await));
        }
        for (placement, server) in placements {
            failed.extend(failure_of(&format!("{name} on {placement}"), case(server)).await);
            cluster.restore().await;
        }
    }
    assert!(failed.is_empty(), "{failed:#?}");
}

pub(crate) async fn restore_records(server: &Server, earlier: &BTreeMap<Key, Record>) {
    let now = records(server).await;
    let new = now.keys().filter(|key| !earlier.contains_key(key)).map(|key| (key.clone(), None));
    let changed = earlier.iter().filter(|(key, record)| now.get(key) != Some(record));
    let changed = changed.map(|(key, record)| (key.clone(), Some(record.clone())));
    let writes = new.chain(changed).collect();
    let store = server.node.store();
    store.commit(Txn { now: store.now(), writes, ..Txn::default() }).await.unwrap();
}

pub(crate) async fn records(server: &Server) -> BTreeMap<Key, Record> {
    let state = server.node.store().barrier().await.unwrap();
    let mut records = BTreeMap::new();
    state.scan(&Key::Token("".into()), &mut |key, slot| {
        records.insert(key.clone(), slot.record.clone());
        ControlFlow::Continue(())
    });
    records
}

fn config(dir: &tempfile::TempDir, id: usize, ports: [u16; 3]) -> NodeConfig {
    let port = ports[id - 1];
    let mut text = ClusterSecrets::config(u64::try_from(id).unwrap(), port, port);
    for (member, port) in (1..).zip(ports) {
        text += &format!(
            "[[members]]\nid = {member}\ncluster = \"127.0.0.1:{port}\"\nhttp = \"http://127.0.0.1:{member}\"\n"
        );
    }
    NodeConfig::parse(&text, dir.path(), []).unwrap_or_else(|problems| panic!("{problems:?}"))
}
