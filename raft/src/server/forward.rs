//! Answers what followers forward to the leader; see [`crate::transport::forward_client`].

use std::sync::Arc;

use futures::{Stream, stream};
use tessera_core::state::txn::LARGE_TXN_BYTES_MAX;
use tokio::sync::mpsc;
use tonic::Streaming;

use crate::concurrency::blocking::run_blocking_if_large;
use crate::consensus::context::NodeContext;
use crate::format::batch::ParsedCommand;
use crate::proto;
use crate::proto::forward_reply::Reply;
use crate::proto::forward_request::Request;
use crate::replica::batcher::{NOT_LEADER, Responder};
use crate::transport::link::{OUTCOME_QUEUE_CAPACITY, take_outcomes};
use crate::transport::local_node::LocalNode;

impl LocalNode for NodeContext {
    fn answer_forwarded(&self, request: proto::ForwardRequest, replies: mpsc::Sender<proto::ForwardReply>) {
        handle(self, request, replies);
    }

    fn status(&self) -> proto::NodeStatusReply {
        self.status_reply()
    }
}

/// Serves a `Forward` stream: handles `first` and all later requests, and returns a stream of batched responses.
pub(super) fn reply_stream(
    context: Arc<NodeContext>,
    first: Vec<proto::ForwardRequest>,
    mut incoming: Streaming<proto::ForwardRequests>,
) -> impl Stream<Item = proto::ForwardReplies> + Send + use<> {
    let (replies, queue) = mpsc::channel(OUTCOME_QUEUE_CAPACITY);
    tokio::spawn(async move {
        let mut requests = first;
        loop {
            context.count_old_call();
            for request in requests {
                handle(&context, request, replies.clone());
            }
            // If the peer disconnects, the requests already submitted are still processed.
            let Ok(Some(message)) = incoming.message().await else { return };
            requests = message.requests;
        }
    });
    stream::unfold(queue, async |mut queue| {
        let first = queue.recv().await?;
        Some((proto::ForwardReplies { replies: take_outcomes(Some(first), &mut queue) }, queue))
    })
}

fn handle(context: &NodeContext, request: proto::ForwardRequest, replies: mpsc::Sender<proto::ForwardReply>) {
    let id = request.id;
    let reply = match request.request {
        Some(Request::Propose(command)) => {
            // An undecodable entry would stop every node that applies it.
            if command.len() <= LARGE_TXN_BYTES_MAX
                && run_blocking_if_large(command.len(), || ParsedCommand::read(&command).is_ok())
            {
                drop(context.batcher.submit(command, Responder::Stream { id, replies }));
                return;
            }
            tracing::error!("failed to decode a forwarded command; check for a version mismatch");
            NOT_LEADER
        }
        Some(Request::ReadIndex(_)) => {
            let read_indexes = context.local_read_indexes.clone();
            tokio::spawn(async move {
                let reply = read_indexes.index().await.map_or(NOT_LEADER, Reply::ReadIndex);
                // Ignore send errors, because the peer may have disconnected.
                let _ = replies.send(proto::ForwardReply { id, reply: Some(reply) }).await;
            });
            return;
        }
        Some(Request::Clock(_)) if context.clock.is_synced() => Reply::Clock(context.clock.now().0),
        Some(Request::Clock(_)) | None => Reply::Unknown(true),
    };
    // A dropped reply is harmless because the peer retries.
    let _ = replies.try_send(proto::ForwardReply { id, reply: Some(reply) });
}
