//! Tests for node startup, shutdown and startup errors.

use std::path::Path;
use std::time::Duration;

use futures::future::BoxFuture;
use tessera_core::decide::admins::session::AdminLogin;
use tessera_core::decision::facts::Caller;
use tessera_node::config::testing::{ADMIN, PASSWORD, configuration, single_node_config};
use tessera_node::keys::ClusterKeys;
use tessera_node::{Fatal, Node, NodeConfig, NotReady, StartError};

/// A generous timeout for all waits and requests, so that a broken test fails instead of hanging.
pub(crate) const TEST_TIMEOUT: Duration = Duration::from_secs(60);

/// Starts a node with a long request timeout, so that the tests also pass on a busy machine.
pub(crate) fn start(mut config: NodeConfig) -> BoxFuture<'static, Result<Node, StartError>> {
    config.cluster.commit_timeout = TEST_TIMEOUT;
    Node::start(config)
}

pub(crate) async fn wait_until_ready(node: &Node) {
    let waiting = async {
        while node.readiness().is_err() {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    };
    tokio::time::timeout(TEST_TIMEOUT, waiting).await.unwrap_or_else(|_| panic!("{:?}", node.readiness()));
}

pub(crate) async fn start_and_wait(config: NodeConfig) -> Node {
    let node = start(config).await.unwrap();
    wait_until_ready(&node).await;
    node
}

async fn can_log_in(node: &Node, password: &str) -> bool {
    let request = AdminLogin { login: ADMIN.to_owned(), password: password.into() };
    node.run(request, Caller::default()).await.unwrap().unwrap().is_some()
}

/// Overwrites the key file with different keys.
fn replace_keys(dir: &Path) {
    let path = dir.join("cluster.key");
    std::fs::remove_file(&path).unwrap();
    ClusterKeys::generate().unwrap().create(&path).unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn initial_admin_survives_restart() {
    let dir = tempfile::tempdir().unwrap();
    let node = start_and_wait(single_node_config(dir.path()).unwrap()).await;
    assert!(can_log_in(&node, PASSWORD).await);
    assert!(!can_log_in(&node, "wrong").await);
    node.announce_shutdown();
    assert_eq!(node.readiness(), Err(NotReady::Stopping));
    node.shutdown().await;
    drop(node);

    let node = start_and_wait(configuration(dir.path()).unwrap()).await;
    assert!(can_log_in(&node, PASSWORD).await);
    node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn node_with_wrong_keys_does_not_serve() {
    let dir = tempfile::tempdir().unwrap();
    let node = start_and_wait(single_node_config(dir.path()).unwrap()).await;
    node.shutdown().await;
    drop(node);
    replace_keys(dir.path());
    match start(configuration(dir.path()).unwrap()).await {
        Err(StartError::WrongKeys(fatal)) => assert_eq!(fatal, Fatal::WrongKeys),
        Err(error) => panic!("{error}"),
        // If the node has to replay its log first, startup succeeds, but the node stops as soon as it applies the
        // record with the key check value.
        Ok(node) => {
            let fatal = tokio::time::timeout(TEST_TIMEOUT, node.wait_for_fatal_error()).await.unwrap();
            assert_eq!(fatal, Fatal::WrongKeys);
            assert_eq!(node.readiness(), Err(NotReady::Failed(Fatal::WrongKeys)));
            node.shutdown().await;
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn unusable_files_are_refused_before_anything_is_written() {
    let dir = tempfile::tempdir().unwrap();
    let config = single_node_config(dir.path()).unwrap();
    std::fs::remove_file(dir.path().join("node-key.pem")).unwrap();
    assert!(matches!(start(config.clone()).await, Err(StartError::Tls(_))));
    std::fs::remove_file(dir.path().join("cluster.key")).unwrap();
    assert!(matches!(start(config).await, Err(StartError::Keys(_))));
    assert!(!dir.path().join("data").exists());
}
