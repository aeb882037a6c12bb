//! What the leader's streams need from the rest of the node, which is built after the transport.

use tokio::sync::mpsc;

use crate::proto;

pub(crate) trait LocalNode: Send + Sync {
    /// Starts to work on a follower's request, and sends the reply to `replies` when it is known.
    fn answer_forwarded(&self, request: proto::ForwardRequest, replies: mpsc::Sender<proto::ForwardReply>);

    fn status(&self) -> proto::NodeStatusReply;
}
