//! Consistency checks: whether all nodes hold the same state, and whether a node's audit trail is unaltered. Tessera's own
//! endpoints, unknown to an original LinOTP server.

use reqwest::Method;
use serde::{Deserialize, Serialize, de::DeserializeOwned};

use crate::client::Client;
use crate::error::ClientError;
use crate::reply::{self, Reply};
use crate::transport::{Access, Payload, RawReply, Repeat, Request};

/// The reply to `/cluster/compare`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StateComparison {
    /// The node that compared.
    pub node: u64,
    /// Whether all nodes that answered hold the same state.
    pub equal: bool,
    /// Whether all nodes answered.
    pub complete: bool,
    /// The nodes.
    pub nodes: Vec<ComparedState>,
}

/// One node's state at a checkpoint.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ComparedState {
    /// Node id.
    pub id: u64,
    /// Log index of the checkpoint; absent if the node did not answer in time.
    pub index: Option<u64>,
    /// Digest of its state at the checkpoint.
    pub digest: Option<String>,
    /// Whether it equals that of the node that compared.
    pub equal: bool,
}

/// An audit trail row and the hash over all rows up to it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChainPlace {
    /// Number of the row.
    pub row: u64,
    /// The hash.
    pub hash: String,
}

/// What is wrong with a row.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChainFault {
    /// Number of the row.
    pub row: u64,
    /// What is wrong, in words.
    pub text: String,
}

/// The reply to `/cluster/history`: how far one node has verified its audit trail.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct HistoryCheck {
    /// Node id.
    pub node: u64,
    /// The last row that retention removed.
    pub anchor: ChainPlace,
    /// The newest row according to the replicated state.
    pub head: ChainPlace,
    /// The last row found good.
    pub verified: ChainPlace,
    /// Number of valid signatures among the rows just verified.
    #[serde(default)]
    pub signatures: u64,
    /// The last row that one of them covers; 0 if there is none.
    #[serde(default)]
    pub signed: u64,
    /// What is wrong after the last good row.
    pub fault: Option<ChainFault>,
    /// Whether nothing is left to verify.
    pub complete: bool,
}

#[derive(Deserialize)]
struct Row {
    hash: Option<String>,
}

impl Client {
    /// Compares the states of all nodes at a new checkpoint, within this many seconds.
    ///
    /// # Errors
    /// Transport errors, missing session, and servers that are not a cluster (404).
    pub async fn compare_states(&self, limit_seconds: u64) -> Result<StateComparison, ClientError> {
        let path = "/cluster/compare";
        let limit = limit_seconds.to_string();
        let request = Request {
            method: Method::POST,
            path,
            payload: Payload::Parameters(&[("limit", &limit)]),
            access: Access::Session,
            // A second checkpoint does no harm.
            repeat: Repeat::Harmless,
            idempotency_key: None,
        };
        read(path, &self.transport().send(&request).await?)
    }

    /// Makes the node at `url` verify its audit trail from a row on, some thousand rows at a time. The URL must belong to the
    /// same cluster, because the session is sent there.
    ///
    /// # Errors
    /// Same as [`Self::compare_states`].
    pub async fn verify_history(&self, url: &str, from: u64) -> Result<HistoryCheck, ClientError> {
        self.history(url, "from", from).await
    }

    /// Has the cluster sign the newest row of its audit log, and waits until the node at `url` has the signature.
    ///
    /// # Errors
    /// Same as [`Self::compare_states`].
    pub async fn sign_history(&self, url: &str) -> Result<(), ClientError> {
        let path = "/cluster/history/sign";
        let request = Request {
            method: Method::POST,
            path,
            payload: Payload::Parameters(&[]),
            access: Access::Session,
            repeat: Repeat::Harmless,
            idempotency_key: None,
        };
        read::<bool>(path, &self.transport().attempt(url.trim_end_matches('/'), &request).await?).map(drop)
    }

    /// The hash that the node at `url` has for an audit trail row, if it has that row.
    ///
    /// # Errors
    /// Same as [`Self::compare_states`].
    pub async fn history_hash(&self, url: &str, row: u64) -> Result<Option<String>, ClientError> {
        let row: Row = self.history(url, "row", row).await?;
        Ok(row.hash)
    }

    async fn history<T: DeserializeOwned>(&self, url: &str, name: &str, row: u64) -> Result<T, ClientError> {
        let path = "/cluster/history";
        let row = row.to_string();
        let request = Request {
            method: Method::GET,
            path,
            payload: Payload::Parameters(&[(name, &row)]),
            access: Access::Session,
            repeat: Repeat::Harmless,
            idempotency_key: None,
        };
        read(path, &self.transport().attempt(url.trim_end_matches('/'), &request).await?)
    }
}

fn read<T: DeserializeOwned>(path: &str, raw: &RawReply) -> Result<T, ClientError> {
    reply::check_status(raw)?;
    Reply::parse(path, raw)?.checked()?.into_value()
}
