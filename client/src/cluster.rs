//! Cluster health, status and membership (Tessera only).

use serde::{Deserialize, Serialize, Serializer};

use crate::client::Client;
use crate::error::ClientError;
use crate::lenient;
use crate::transport::{Access, Request};

/// One node's response to `/readyz`.
#[derive(Debug)]
pub struct NodeHealth {
    /// The base URL of the node.
    pub url: String,
    /// True if the node returned status 200.
    pub healthy: bool,
    /// The response body, or empty if there was no response.
    pub message: String,
    /// The error, if there was no response.
    pub error: Option<ClientError>,
}

/// The reply to `/cluster/status`.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct ClusterStatus {
    /// The id of the responding node.
    #[serde(deserialize_with = "lenient::optional_integer", skip_serializing)]
    pub node: Option<i64>,
    /// The id of the leader, if known.
    #[serde(deserialize_with = "lenient::optional_integer")]
    pub leader: Option<i64>,
    /// How many more voters can fail without losing quorum; `None` if quorum is already lost.
    #[serde(deserialize_with = "lenient::optional_integer")]
    pub tolerates: Option<i64>,
    /// Initial nodes of the cluster that have not joined yet.
    pub expected: Vec<u64>,
    /// Nodes that have a join token and have not joined yet.
    pub invited: Vec<u64>,
    /// All nodes known to the responding node.
    pub nodes: Vec<NodeStatus>,
    /// The data format version that the cluster currently writes.
    #[serde(deserialize_with = "lenient::optional_integer")]
    pub format_level: Option<i64>,
    /// Issues such as low disk space, clock skew, or a zone with a majority of the voters.
    pub warnings: Vec<String>,
}

/// One cluster node, as seen by the responding node.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct NodeStatus {
    /// Node id.
    #[serde(deserialize_with = "lenient::string", serialize_with = "number_if_possible")]
    pub id: String,
    /// `leader`, `follower`, `learner`, ...
    #[serde(deserialize_with = "lenient::string")]
    pub role: String,
    /// Whether the node is a voter.
    #[serde(deserialize_with = "lenient::flag")]
    pub voter: bool,
    /// `settled`, `joining` or `leaving`.
    #[serde(deserialize_with = "lenient::string")]
    pub condition: String,
    /// The reason why a leaving node cannot be removed yet.
    #[serde(deserialize_with = "lenient::string")]
    pub hindrance: String,
    /// The `host:port` at which other nodes reach this node.
    #[serde(deserialize_with = "lenient::string")]
    pub raft_addr: String,
    /// Base URL of the node's web API.
    #[serde(deserialize_with = "lenient::string")]
    pub api_url: String,
    /// Raft term.
    #[serde(deserialize_with = "lenient::optional_integer")]
    pub term: Option<i64>,
    /// Index of the last log entry.
    #[serde(deserialize_with = "lenient::optional_integer")]
    pub last: Option<i64>,
    /// Index of the last applied log entry.
    #[serde(deserialize_with = "lenient::optional_integer")]
    pub applied: Option<i64>,
    /// Index of the last snapshot.
    #[serde(deserialize_with = "lenient::optional_integer")]
    pub snapshot: Option<i64>,
    /// Number of log entries by which the node trails the leader.
    #[serde(deserialize_with = "lenient::optional_integer")]
    pub lag: Option<i64>,
    /// The node's software version.
    #[serde(deserialize_with = "lenient::string")]
    pub version: String,
    /// True if the node responds.
    #[serde(deserialize_with = "lenient::flag")]
    pub reachable: bool,
    /// The highest format level that the node supports.
    #[serde(deserialize_with = "lenient::optional_integer", rename(serialize = "level"))]
    pub supported_level: Option<i64>,
    /// Log index of the latest checkpoint for which the node has a digest.
    #[serde(deserialize_with = "lenient::optional_integer")]
    pub checkpoint: Option<i64>,
    /// Nodes whose state differed from this node's in the last comparison. Any entry indicates a serious
    /// problem.
    pub diverged_from: Vec<u64>,
    /// Whether the node is quarantined, or differs from another and no majority confirms its state.
    pub diverged: bool,
    /// Whether the node is out of service, because its state differed from the majority's.
    pub quarantined: bool,
    /// The node's name.
    pub name: String,
    /// The node's zone, if it has one and is reachable.
    pub zone: Option<String>,
}

fn number_if_possible<S: Serializer>(id: &str, serializer: S) -> Result<S::Ok, S::Error> {
    match id.parse() {
        Ok(number) => serializer.serialize_u64(number),
        Err(_) => serializer.serialize_str(id),
    }
}

impl Client {
    /// Checks whether each node is ready to serve requests.
    pub async fn readyz(&self) -> Vec<NodeHealth> {
        let mut results = Vec::new();
        for url in self.transport().urls() {
            let request = Request { access: Access::Public, ..Request::get("/readyz", &[]) };
            results.push(match self.transport().attempt(url, &request).await {
                Ok(raw) => NodeHealth {
                    url: url.to_owned(),
                    healthy: raw.status == 200,
                    message: String::from_utf8_lossy(&raw.body).trim().to_owned(),
                    error: None,
                },
                Err(error) => NodeHealth {
                    url: url.to_owned(),
                    healthy: false,
                    message: String::new(),
                    error: Some(error),
                },
            });
        }
        results
    }

    /// Returns the cluster status as seen by one node. Needs an administrator session.
    pub async fn cluster_status(&self) -> Result<ClusterStatus, ClientError> {
        self.get("/cluster/status", &[]).await?.into_value()
    }
}
