//! Tasks that a node needs in order to participate in the cluster.

use openraft::Raft;

use crate::type_config::TypeConfig;

/// Spawns a task and shuts down Raft if it panics, so that the node exits and is restarted. Otherwise the node could
/// remain leader and report ready without committing anything.
pub(crate) fn spawn(raft: &Raft<TypeConfig>, task: impl Future<Output = ()> + Send + 'static) {
    let (raft, task) = (raft.clone(), tokio::spawn(task));
    tokio::spawn(async move {
        if task.await.is_err_and(|error| error.is_panic()) {
            // An error means that Raft has already stopped.
            let _ = raft.shutdown().await;
        }
    });
}
