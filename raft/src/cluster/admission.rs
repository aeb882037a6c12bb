//! Creating and joining a cluster, and sending admin commands to other members.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use tessera_core::secret::SecretText;
use tokio::sync::mpsc;
use tokio::time::timeout;

use super::{ClusterError, JoinRequest, Member, RandomId, Store};
use crate::diagnostics::root_cause;
use crate::format::type_config::NodeId;
use crate::proto::OrderRequest;
use crate::proto::join_reply::Reply;
use crate::proto::order_request::Order;
use crate::replica::raft_handle::server_metrics;
use crate::storage::identity_file::random_id;

/// Timeout for a join request. It must exceed the time that the remote node may take to decide on the request.
const JOIN_TIMEOUT: Duration = Duration::from_secs(10);
/// Must exceed the duration of three leadership transfer attempts.
const ADMIN_COMMAND_TIMEOUT: Duration = Duration::from_secs(15);

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum JoinResponse {
    /// The node was admitted. Pass this genesis ID to [`Store::admit`].
    Admitted(RandomId),
    /// The node was rejected, with a message for the operator.
    Refused(String),
    /// The remote node does not belong to a cluster.
    NoCluster,
    /// The remote cluster cannot process the join request right now.
    TryAgain,
    /// The request failed for the given reason.
    Unreachable(String),
}

impl Store {
    /// Returns the random ID generated when the data directory was created.
    #[must_use]
    pub fn incarnation(&self) -> RandomId {
        self.inner.identity.incarnation()
    }

    /// Returns true if the data directory has been admitted to a cluster. Until then, the node rejects peer requests.
    #[must_use]
    pub fn is_admitted(&self) -> bool {
        self.inner.identity.genesis().is_some()
    }

    /// Returns true if this node created the cluster.
    #[must_use]
    pub fn is_founder(&self) -> bool {
        self.inner.identity.is_founder()
    }

    /// Returns true if some cluster treats this node as a member without having admitted its data directory.
    #[must_use]
    pub fn is_claimed_by_other_cluster(&self) -> bool {
        self.inner.identity.is_claimed()
    }

    /// Returns how many messages peers have sent in the ways that format level 8 replaces, for tests of an upgrade.
    #[doc(hidden)]
    #[must_use]
    pub fn old_calls_received(&self) -> u64 {
        self.inner.old_calls.load(Ordering::Relaxed)
    }

    /// Returns the addresses that this node advertises.
    #[must_use]
    pub fn advertised_member(&self) -> &Member {
        &self.inner.advertised_member
    }

    /// Creates a single-node cluster. The caller must ensure that no cluster exists yet.
    pub async fn create_cluster(&self) -> Result<(), ClusterError> {
        if self.is_admitted() || self.is_initialized() {
            return Err(ClusterError::AlreadyInitialized);
        }
        self.admit_as(random_id()?, true).await?;
        self.bootstrap(BTreeMap::from([(self.inner.node, self.inner.advertised_member.clone())])).await
    }

    /// Completes cluster creation if it was interrupted between admission and bootstrap.
    pub async fn resume_cluster_creation(&self) -> Result<(), ClusterError> {
        if !self.is_founder() || self.is_initialized() {
            return Ok(());
        }
        self.bootstrap(BTreeMap::from([(self.inner.node, self.inner.advertised_member.clone())])).await
    }

    /// Persists this node's admission to the cluster, which lets it participate in Raft.
    pub async fn admit(&self, genesis: RandomId) -> Result<(), ClusterError> {
        self.admit_as(genesis, false).await
    }

    async fn admit_as(&self, genesis: RandomId, founder: bool) -> Result<(), ClusterError> {
        let identity = self.inner.identity.clone();
        let result = tokio::task::spawn_blocking(move || identity.admit(genesis, founder)).await;
        Ok(result.map_err(|_| ClusterError::Stopping)??)
    }

    /// Sends a join request to the node at `address`.
    pub async fn request_join(&self, address: &str, token: Option<SecretText>) -> JoinResponse {
        let (peers, advertised) = (self.inner.peers.clone(), self.inner.advertised_member.clone());
        let address = address.to_owned();
        let request = self.runtime.handle.spawn(async move {
            timeout(JOIN_TIMEOUT, peers.join(&address, token.as_ref(), &advertised)).await
        });
        match request.await {
            Ok(Ok(Ok(reply))) => match reply.reply {
                Some(Reply::Admitted(genesis)) => match RandomId::try_from(genesis.as_ref()) {
                    Ok(genesis) => JoinResponse::Admitted(genesis),
                    Err(_) => JoinResponse::Unreachable("invalid genesis ID in the response".to_owned()),
                },
                Some(Reply::Refused(text)) => JoinResponse::Refused(text),
                Some(Reply::NoCluster(_)) => JoinResponse::NoCluster,
                Some(Reply::TryAgain(_)) | None => JoinResponse::TryAgain,
            },
            Ok(Ok(Err(status))) => JoinResponse::Unreachable(status.message().to_owned()),
            Ok(Err(_)) => JoinResponse::Unreachable("request timed out".to_owned()),
            Err(_) => JoinResponse::Unreachable("this node is stopping".to_owned()),
        }
    }

    /// Checks that `node` answers at `address` with its own certificate.
    pub async fn probe(&self, node: u64, address: &str) -> Result<(), ClusterError> {
        let (dialer, address) = (self.inner.peers.dialer.clone(), address.to_owned());
        let probe = self.runtime.handle.spawn(async move { dialer.probe(node, &address).await });
        let result = probe.await.map_err(|_| ClusterError::Stopping)?;
        result.map_err(|error| ClusterError::Refused { node, reason: root_cause(&*error) })
    }

    /// Takes the receiver of incoming join requests. Only the first call returns `Some`.
    #[must_use]
    pub fn take_join_requests(&self) -> Option<mpsc::Receiver<JoinRequest>> {
        self.inner.join_requests.lock().take()
    }

    /// Atomically promotes the learner `new` and permanently removes `old`. Leader only.
    ///
    /// The learner must have caught up, and the leader cannot replace itself.
    pub async fn replace(&self, old: u64, new: u64) -> Result<(), ClusterError> {
        self.on_raft_runtime(move |membership| async move { membership.replace(old, new).await }).await
    }

    /// Asks the current leader, local or remote, to transfer leadership to `target`.
    pub async fn request_leadership_transfer(&self, target: u64) -> Result<(), ClusterError> {
        match server_metrics(&self.inner.raft).current_leader {
            Some(leader) if leader == target => Ok(()),
            Some(leader) if leader == self.inner.node => self.transfer_leadership(target).await,
            Some(leader) => self.send_admin_command(leader, Order::HandOverTo(target)).await,
            None => Err(ClusterError::NotLeader { leader: None }),
        }
    }

    /// Triggers a snapshot on `node` regardless of the snapshot policy.
    pub async fn trigger_snapshot_on(&self, node: u64) -> Result<(), ClusterError> {
        if node == self.inner.node {
            self.snapshot().await
        } else {
            self.send_admin_command(node, Order::Snapshot(true)).await
        }
    }

    async fn send_admin_command(&self, node: NodeId, command: Order) -> Result<(), ClusterError> {
        let metrics = server_metrics(&self.inner.raft);
        let info = metrics.membership_config.membership().get_node(&node).cloned();
        let address = info.ok_or(ClusterError::UnknownNode(node))?.raft_addr;
        let peers = Arc::clone(&self.inner.peers);
        let request = self.runtime.handle.spawn(async move {
            let request = OrderRequest { header: Some(peers.header(node)), order: Some(command) };
            timeout(ADMIN_COMMAND_TIMEOUT, async { peers.store_client(node, &address)?.order(request).await })
                .await
        });
        let reason = match request.await {
            Ok(Ok(Ok(reply))) if reply.get_ref().refused.is_empty() => return Ok(()),
            Ok(Ok(Ok(reply))) => reply.into_inner().refused,
            Ok(Ok(Err(status))) => status.message().to_owned(),
            Ok(Err(_)) => "request timed out".to_owned(),
            Err(_) => return Err(ClusterError::Stopping),
        };
        Err(ClusterError::Refused { node, reason })
    }
}
