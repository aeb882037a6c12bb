//! Tasks without which a node cannot take part in the cluster.

use openraft::Raft;

use crate::type_config::TypeConfig;

/// Starts a task whose panic stops Raft. The node then ends and is started again; otherwise it could go on leading, say that it
/// is ready, and commit nothing.
pub(crate) fn spawn(raft: &Raft<TypeConfig>, task: impl Future<Output = ()> + Send + 'static) {
    let (raft, task) = (raft.clone(), tokio::spawn(task));
    tokio::spawn(async move {
        if task.await.is_err_and(|error| error.is_panic()) {
            // An error means that it has stopped already.
            let _ = raft.shutdown().await;
        }
    });
}
