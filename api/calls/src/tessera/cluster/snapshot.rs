//! `POST /cluster/snapshot`: triggers a snapshot on one member or on all of them.

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_core::decide::cluster::node_registry::AuditClusterCommand;
use tessera_proto as proto;

pub(crate) async fn snapshot(
    call: Call,
    request: proto::TakeSnapshot,
) -> Result<Vec<proto::SnapshotBegun>, Failure> {
    let store = call.shared.node.store();
    let nodes: Vec<u64> = match request.node {
        Some(node) => vec![node],
        None => store.status().members.into_keys().collect(),
    };
    call.run(AuditClusterCommand { description: "snapshot ordered".to_owned() }).await?;
    let mut started = Vec::with_capacity(nodes.len());
    for node in nodes {
        let problem = store.trigger_snapshot_on(node).await.err().map(|error| error.to_string());
        started.push(proto::SnapshotBegun { node, problem });
    }
    Ok(started)
}
