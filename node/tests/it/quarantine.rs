//! A quarantined node, from the report to its replacement. The store's tests cover how a quarantine begins.

use tessera_core::decide::cluster::node_registry::InviteNode;
use tessera_core::decide::system::doctor::members::quarantined;
use tessera_core::decision::facts::Caller;
use tessera_node::membership::start_request::StartRequest;
use tessera_node::{NotReady, RunError};

use crate::cluster::{Cluster, free_address, wait_for_problem, wait_until};

#[tokio::test(flavor = "multi_thread")]
async fn quarantined_node_adds_no_tolerance_until_it_is_replaced() {
    let addresses = [(); 3].map(|()| free_address());
    let mut cluster = Cluster::new(&addresses).await;
    cluster.stop(&[3]).await;
    let config = cluster.config(3, &addresses[2]);
    std::fs::write(config.node.data_dir.join("quarantined"), "").unwrap();
    cluster.start(config).await;
    let healthy = cluster.node(1).clone();
    wait_for_problem(&healthy, quarantined(3)).await;
    assert!(healthy.members().await.failure_tolerance < Some(1));
    assert!(healthy.check_may_lead(3).await.is_err());
    assert_eq!(cluster.node(3).readiness(), Err(NotReady::Quarantined));
    let invite = InviteNode { replaces: Some(3), ..InviteNode::default() };
    assert!(matches!(cluster.node(3).run(invite, Caller::default()).await, Err(RunError::Unavailable)));

    let invitation = healthy.run(invite, Caller::default()).await.unwrap().unwrap();
    cluster.stop(&[3]).await;
    let config = cluster.config(invitation.node, &addresses[2]);
    std::fs::create_dir(&config.node.data_dir).unwrap();
    StartRequest::Join { peers: addresses.to_vec(), token: invitation.token }
        .write(&config.node.data_dir)
        .unwrap();
    cluster.start(config).await;
    cluster.wait_until_ready().await;
    wait_until("a node can fail again", async || {
        let members = healthy.members().await;
        members.failure_tolerance == Some(1) && members.findings.is_empty()
    })
    .await;
    cluster.stop(&[4, 2, 1]).await;
}
