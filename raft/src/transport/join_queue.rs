//! Passes incoming join requests to a handler outside this crate.

use std::sync::Arc;
use std::time::Duration;

use tessera_core::secret::SecretText;
use tokio::sync::{mpsc, oneshot};
use tokio::time::timeout;

use crate::format::type_config::{Member, NodeId};
use crate::proto;
use crate::proto::join_reply::Reply;
use crate::storage::identity_file::{NodeIdentity, RandomId};

const QUEUE_CAPACITY: usize = 64;
/// Maximum length of an address, URL or token.
const MAX_FIELD_BYTES: usize = 512;
/// After this timeout, the joining node is told to retry.
const DECISION_TIMEOUT: Duration = Duration::from_secs(8);

/// A request to join the cluster. The node ID comes from the client certificate.
#[derive(Debug)]
pub struct JoinRequest {
    pub node: NodeId,
    /// The random ID of the node's data directory.
    pub incarnation: RandomId,
    pub token: Option<SecretText>,
    /// The node's advertised addresses.
    pub member: Member,
    /// Whether the node belongs to another cluster with the same ID, as the two sides of a recovery do.
    pub is_foreign: bool,
    reply_tx: oneshot::Sender<JoinDecision>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum JoinDecision {
    Admitted,
    /// Rejected, with a message for the operator.
    Refused(String),
    /// The join request cannot be decided right now and should be retried.
    TryAgain,
}

impl JoinRequest {
    pub fn respond(self, decision: JoinDecision) {
        // If the receiver is gone, the request timed out and the node will retry.
        let _ = self.reply_tx.send(decision);
    }
}

/// Channel from the transport to the join handler.
#[derive(Clone, Debug)]
pub(crate) struct JoinQueue(mpsc::Sender<JoinRequest>);

impl JoinQueue {
    pub(crate) fn new() -> (Self, mpsc::Receiver<JoinRequest>) {
        let (sender, receiver) = mpsc::channel(QUEUE_CAPACITY);
        (Self(sender), receiver)
    }

    /// Submits a join request from `node` and waits for the decision.
    pub(crate) async fn decide(
        &self,
        identity: &Arc<NodeIdentity>,
        node: NodeId,
        request: proto::JoinRequest,
    ) -> proto::JoinReply {
        let reply = |reply| proto::JoinReply { reply: Some(reply) };
        let Some(genesis) = identity.genesis() else { return reply(Reply::NoCluster(true)) };
        let Ok(incarnation) = RandomId::try_from(request.incarnation.as_ref()) else {
            return reply(Reply::Refused("the join request has no valid incarnation id".to_owned()));
        };
        if request.raft_addr.len().max(request.api_url.len()).max(request.token.len()) > MAX_FIELD_BYTES {
            return reply(Reply::Refused(format!("address, URL or token exceeds {MAX_FIELD_BYTES} bytes")));
        }
        let (reply_tx, decision) = oneshot::channel();
        let join_request = JoinRequest {
            node,
            incarnation,
            token: (!request.token.is_empty()).then(|| SecretText::new(request.token)),
            member: Member { raft_addr: request.raft_addr, api_url: request.api_url },
            is_foreign: request
                .header
                .is_some_and(|header| !header.genesis.is_empty() && *header.genesis != genesis),
            reply_tx,
        };
        if self.0.try_send(join_request).is_err() {
            return reply(Reply::TryAgain(true));
        }
        match timeout(DECISION_TIMEOUT, decision).await {
            Ok(Ok(JoinDecision::Admitted)) => reply(Reply::Admitted(genesis.to_vec().into())),
            Ok(Ok(JoinDecision::Refused(text))) => reply(Reply::Refused(text)),
            Ok(Ok(JoinDecision::TryAgain) | Err(_)) | Err(_) => reply(Reply::TryAgain(true)),
        }
    }
}
