//! The leader's side of the forwarding stream; see [`super::forward_client`].

use std::sync::Arc;

use futures::{Stream, stream};
use tokio::sync::mpsc;
use tonic::Streaming;

use super::forward_client::{MAX_ITEMS_PER_MESSAGE, MESSAGE_BYTES};
use super::proto::forward_reply::Reply;
use super::proto::{self, forward_request};
use super::server::Service;
use crate::batch::ParsedCommand;
use crate::batcher::{self, BatchOutcome, Batcher};
use crate::blocking::run_blocking_if_large;
use crate::clock::Clock;
use crate::read_index::ReadIndexBatcher;
use crate::sessions::MAX_COMMAND_BYTES;

/// Maximum number of responses buffered per peer.
const REPLY_QUEUE: usize = 16 * 1024;

/// Handles `first` and all later requests, and returns a stream of batched responses.
pub(super) fn replies(
    service: &Service,
    first: Vec<proto::ForwardRequest>,
    incoming: Streaming<proto::ForwardRequests>,
) -> impl Stream<Item = proto::ForwardReplies> + Send + use<> {
    let (replies, queue) = mpsc::channel(REPLY_QUEUE);
    let forwarding = ForwardHandler {
        batcher: service.batcher.clone(),
        read_indexes: service.read_indexes.clone(),
        clock: service.clock.clone(),
        replies,
    };
    tokio::spawn(forwarding.run(first, incoming));
    stream::unfold(queue, async |mut queue| {
        let first = queue.recv().await?;
        let mut bytes = reply_size(&first);
        let mut replies = vec![first];
        while bytes < MESSAGE_BYTES && replies.len() < MAX_ITEMS_PER_MESSAGE {
            let Ok(next) = queue.try_recv() else { break };
            bytes += reply_size(&next);
            replies.push(next);
        }
        Some((proto::ForwardReplies { replies }, queue))
    })
}

fn reply_size(reply: &proto::ForwardReply) -> usize {
    match &reply.reply {
        Some(Reply::Result(bytes)) => bytes.len() + 16,
        _ => 16,
    }
}

/// Handles the requests of one stream.
struct ForwardHandler {
    batcher: Batcher,
    read_indexes: ReadIndexBatcher,
    clock: Arc<Clock>,
    replies: mpsc::Sender<proto::ForwardReply>,
}

impl ForwardHandler {
    async fn run(self, first: Vec<proto::ForwardRequest>, mut incoming: Streaming<proto::ForwardRequests>) {
        let mut requests = first;
        loop {
            for request in requests {
                self.handle(request);
            }
            match incoming.message().await {
                Ok(Some(message)) => requests = message.requests,
                // The peer disconnected. Requests already submitted are still processed.
                Ok(None) | Err(_) => return,
            }
        }
    }

    fn handle(&self, request: proto::ForwardRequest) {
        let (id, replies) = (request.id, self.replies.clone());
        match request.request {
            Some(forward_request::Request::Propose(command)) => {
                let responder = batcher::Responder::Stream { id, replies };
                // An undecodable entry would stop every node that applies it.
                if command.len() > MAX_COMMAND_BYTES
                    || run_blocking_if_large(command.len(), || ParsedCommand::read(&command).is_err())
                {
                    tracing::error!("failed to decode a forwarded command; check for a version mismatch");
                    responder.send(BatchOutcome::NotLeader(None));
                } else {
                    drop(self.batcher.submit(command, responder));
                }
            }
            Some(forward_request::Request::ReadIndex(_)) => {
                let read_indexes = self.read_indexes.clone();
                tokio::spawn(async move {
                    let reply = match read_indexes.index().await {
                        Ok(index) => Reply::ReadIndex(index),
                        Err(_) => Reply::NotLeader(proto::NotLeader { leader: 0 }),
                    };
                    // The peer may be gone.
                    let _ = replies.send(proto::ForwardReply { id, reply: Some(reply) }).await;
                });
            }
            Some(forward_request::Request::Clock(_)) => {
                // A dropped reply is harmless because the peer polls again.
                let reply = if self.clock.is_synced() {
                    Reply::Clock(self.clock.now().0)
                } else {
                    Reply::Unknown(true)
                };
                let _ = replies.try_send(proto::ForwardReply { id, reply: Some(reply) });
            }
            None => {
                let _ = replies.try_send(proto::ForwardReply { id, reply: Some(Reply::Unknown(true)) });
            }
        }
    }
}
