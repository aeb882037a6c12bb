//! Starts a cluster of three durable nodes inside the benchmark process.

use std::fmt::Write as _;
use std::path::Path;
use std::time::Duration;

use tessera_node::keys::ClusterKeys;
use tessera_node::{Node, NodeConfig, certificates};

const CLUSTER: &str = "6a4f5b0e-2c53-4d2f-9a0d-6f6c1f0d1a01";
const NODES: usize = 3;

/// Starts the nodes and waits until all are ready. `settings` holds extra TOML lines for the `[cluster]` section.
pub(crate) async fn start(dir: &Path, settings: &str) -> Vec<Node> {
    ClusterKeys::generate().unwrap().create(&dir.join("cluster.key")).unwrap();
    let ca = certificates::new_ca(CLUSTER).unwrap();
    ca.create(&dir.join("ca.crt"), &dir.join("ca.key")).unwrap();
    let ports = [(); NODES].map(|()| tessera_test_ports::free_ports(1));
    let mut nodes = Vec::new();
    for id in 1..=NODES {
        let names = ["127.0.0.1".to_owned()];
        let node =
            certificates::issue_node_certificate(&ca, CLUSTER, u64::try_from(id).unwrap(), &names).unwrap();
        node.create(&dir.join(format!("node{id}.crt")), &dir.join(format!("node{id}.key"))).unwrap();
        nodes.push(Node::start(config(dir, id, &ports, settings)).await.unwrap());
    }
    while nodes.iter().any(|node| node.readiness().is_err()) {
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    nodes
}

/// The HTTP URLs are placeholders: the benchmarks call the nodes directly and start no HTTP server.
fn config(dir: &Path, id: usize, ports: &[u16], settings: &str) -> NodeConfig {
    let port = ports[id - 1];
    let mut text = format!(
        "[node]\nid = {id}\ndata_dir = \"data-{id}\"\n[cluster]\nid = \"{CLUSTER}\"\nlisten = \"127.0.0.1:{port}\"\n\
         advertise = \"127.0.0.1:{port}\"\nbootstrap = {first}\nkey_file = \"cluster.key\"\nca_file = \"ca.crt\"\n\
         certificate_file = \"node{id}.crt\"\nprivate_key_file = \"node{id}.key\"\n{settings}\n\
         [http]\nlisten = \"127.0.0.1:0\"\nurl = \"http://127.0.0.1:{id}\"\nplain = true\n\
         [admin]\nuser = \"admin\"\npassword = \"benchmark only\"\n",
        first = id == 1,
    );
    for (member, port) in (1..).zip(ports) {
        write!(
            text,
            "[[members]]\nid = {member}\ncluster = \"127.0.0.1:{port}\"\nhttp = \"http://127.0.0.1:{member}\"\n"
        )
        .unwrap();
    }
    NodeConfig::parse(&text, dir, []).unwrap()
}
