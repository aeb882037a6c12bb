//! A client for etcd's gRPC call `etcdserverpb.KV/Put`, the baseline for one replicated write.

use std::time::Duration;

use anyhow::Context as _;
use http::uri::PathAndQuery;
use tokio::time::timeout;
use tonic::client::Grpc;
use tonic::transport::{Channel, Endpoint};
use tonic_prost::ProstCodec;

use crate::plan::Outcome;
use crate::verdict::Verdict;

/// Connections per member, shared by all clients as in etcd's own benchmark.
const CONNECTIONS: usize = 8;
/// Roughly the number of bytes that a login writes.
const VALUE_BYTES: usize = 256;

#[derive(Clone, PartialEq, prost::Message)]
struct Put {
    #[prost(string, tag = "1")]
    key: String,
    #[prost(bytes = "vec", tag = "2")]
    value: Vec<u8>,
}

/// A connection to an etcd member.
#[derive(Clone)]
pub(crate) struct Member(Grpc<Channel>);

/// Opens [`CONNECTIONS`] sets of connections, each with one connection per member.
pub(crate) async fn connect(urls: &[String]) -> anyhow::Result<Vec<Vec<Member>>> {
    let mut sets = vec![Vec::new(); CONNECTIONS];
    for set in &mut sets {
        for url in urls {
            let channel = Endpoint::from_shared(url.clone())?.connect().await;
            set.push(Member(Grpc::new(channel.with_context(|| format!("failed to connect to {url}"))?)));
        }
    }
    Ok(sets)
}

impl Member {
    /// Writes one key. A successful put counts as an accepted login.
    pub(crate) async fn put(&mut self, key: String, limit: Duration) -> Outcome {
        if self.0.ready().await.is_err() {
            return Outcome::Unsent;
        }
        let put = tonic::Request::new(Put { key, value: vec![b'x'; VALUE_BYTES] });
        let path = PathAndQuery::from_static("/etcdserverpb.KV/Put");
        match timeout(limit, self.0.unary(put, path, ProstCodec::<Put, ()>::default())).await {
            Ok(Ok(_)) => Outcome::Verdict(Verdict::Accepted),
            Ok(Err(_)) | Err(_) => Outcome::Unknown,
        }
    }
}
