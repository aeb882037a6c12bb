//! Clusters of in-process nodes.

use std::collections::BTreeMap;
use std::time::Duration;

use tempfile::TempDir;
use tessera_core::decide::system::doctor::Finding;
use tessera_node::config::MemberConfig;
use tessera_node::config::testing::{CLUSTER_ID, configuration, single_node_config};
use tessera_node::{Node, NodeConfig, certificates};
use tessera_raft::config::Timing;
use tessera_test_ports::free_ports;

use crate::start::{TEST_TIMEOUT, start, wait_until_ready};

pub(crate) fn free_address() -> String {
    format!("127.0.0.1:{}", free_ports(1))
}

pub(crate) async fn wait_until(description: &str, mut condition: impl AsyncFnMut() -> bool) {
    let waiting = async {
        while !condition().await {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    tokio::time::timeout(TEST_TIMEOUT, waiting)
        .await
        .unwrap_or_else(|_| panic!("timed out waiting until {description}"));
}

pub(crate) struct Cluster {
    dir: TempDir,
    running: BTreeMap<u64, Node>,
}

impl Cluster {
    /// Starts nodes 1, 2 and 3 at these addresses.
    pub(crate) async fn new(addresses: &[String; 3]) -> Self {
        let mut cluster = Self { dir: TempDir::new().unwrap(), running: BTreeMap::new() };
        single_node_config(cluster.dir.path()).unwrap();
        let member = |(id, cluster)| MemberConfig { id, cluster, http: String::new() };
        for (id, address) in (1..).zip(addresses) {
            let mut config = cluster.config(id, address);
            config.cluster.bootstrap = id == 1;
            config.members = (1..).zip(addresses.clone()).map(member).collect();
            cluster.start(config).await;
        }
        cluster.wait_until_ready().await;
        cluster
    }

    /// Returns a configuration that lists no other node.
    pub(crate) fn config(&self, id: u64, address: &str) -> NodeConfig {
        let dir = self.dir.path();
        let mut config = configuration(dir).unwrap();
        (config.node.id, config.node.data_dir) = (id, dir.join(format!("data-{id}")));
        config.members.clear();
        config.cluster.bootstrap = false;
        config.cluster.timing = Timing::WAN;
        config.cluster.listen = address.parse().unwrap();
        config.cluster.advertised_address = address.to_owned();
        let files = &mut config.cluster.tls;
        (files.certificate, files.private_key) =
            (dir.join(format!("{id}.pem")), dir.join(format!("{id}.key")));
        if !files.certificate.exists() {
            let ca = certificates::load_ca(&files.ca, &dir.join("ca-key.pem")).unwrap();
            let issued = certificates::issue_node_certificate(&ca, CLUSTER_ID, id, &[]).unwrap();
            issued.create(&files.certificate, &files.private_key).unwrap();
        }
        config
    }

    /// Retries until the previous instance has released the address and the files.
    pub(crate) async fn start(&mut self, config: NodeConfig) {
        wait_until("the node starts", async || {
            start(config.clone()).await.map(|node| self.running.insert(config.node.id, node)).is_ok()
        })
        .await;
    }

    pub(crate) fn node(&self, id: u64) -> &Node {
        self.running.get(&id).unwrap()
    }

    pub(crate) async fn stop(&mut self, ids: &[u64]) {
        for id in ids {
            self.running.remove(id).unwrap().shutdown().await;
        }
    }

    pub(crate) async fn wait_until_ready(&self) {
        for node in self.running.values() {
            wait_until_ready(node).await;
        }
    }
}

pub(crate) async fn wait_for_problem(observer: &Node, finding: Finding) {
    let is_reported =
        async || matches!(observer.doctor_for_operator().await, Ok(Ok(all)) if all.contains(&finding));
    wait_until(finding.code, is_reported).await;
}
