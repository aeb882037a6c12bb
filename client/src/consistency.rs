//! Consistency checks: comparing the nodes' states and verifying a node's audit log (Tessera only).

use serde::{Deserialize, Serialize};

use crate::audit::AuditGap;
use crate::client::Client;
use crate::error::ClientError;
use crate::reply::Reply;
use crate::transport::{Payload, Request, Retry};

/// The reply to `/cluster/compare`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StateComparison {
    /// The node that ran the comparison.
    pub node: u64,
    /// Whether all responding nodes have the same state.
    pub equal: bool,
    /// Whether all nodes responded.
    pub complete: bool,
    /// The result for each node.
    pub nodes: Vec<ComparedState>,
}

/// One node's state at a checkpoint.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ComparedState {
    /// Node id.
    pub id: u64,
    /// Log index of the checkpoint; absent if the node did not answer in time.
    pub index: Option<u64>,
    /// Digest of the node's state at the checkpoint.
    pub digest: Option<String>,
    /// Whether the digest matches that of the node that ran the comparison.
    pub equal: bool,
}

/// A position in the audit log's hash chain.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChainPlace {
    /// The row number.
    pub row: u64,
    /// The hash over all rows up to and including this one.
    pub hash: String,
}

/// An audit log row that failed verification.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChainFault {
    /// The row number.
    pub row: u64,
    /// A description of the problem.
    pub text: String,
}

/// The reply to `/cluster/history`: how far one node has verified its audit log.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct HistoryCheck {
    /// Node id.
    pub node: u64,
    /// The last row deleted by the retention policy.
    pub anchor: ChainPlace,
    /// The newest row according to the replicated state.
    pub head: ChainPlace,
    /// The last row that passed verification.
    pub verified: ChainPlace,
    /// Number of valid signatures among the rows just verified.
    pub signatures: u64,
    /// The last row covered by a signature verified in this call, or 0 if none was verified.
    pub signed: u64,
    /// The problem found after the last verified row, if any.
    pub fault: Option<ChainFault>,
    /// Whether verification has reached the end of the log.
    pub complete: bool,
}

#[derive(Deserialize)]
struct CheckWithGaps {
    #[serde(flatten)]
    check: HistoryCheck,
    gaps: Vec<AuditGap>,
    fault_is_gap: bool,
}

impl Client {
    /// Compares the states of all nodes at a new checkpoint, waiting at most `limit_seconds`.
    ///
    /// # Errors
    /// Transport errors, a missing session, or status 404 from a LinOTP server.
    pub async fn compare_states(&self, limit_seconds: u64) -> Result<StateComparison, ClientError> {
        let path = "/cluster/compare";
        let limit = limit_seconds.to_string();
        let parameters = [("limit", limit.as_str())];
        // Safe to retry: at worst, an extra checkpoint is created.
        let request = Request { retry: Retry::Safe, ..Request::post(path, Payload::Parameters(&parameters)) };
        Reply::parse(path, &self.transport().send(&request).await?)?.ensure_ok()?.into_value()
    }

    /// Verifies the audit log on the node at `url`, starting at row `from`. Each call covers a few thousand
    /// rows. The URL must belong to the same cluster, because the session cookie is sent to it.
    /// The log's recorded gaps are returned separately, and are no fault.
    ///
    /// # Errors
    /// Same as [`Self::compare_states`].
    pub async fn verify_history_with_gaps(
        &self,
        url: &str,
        from: u64,
    ) -> Result<(HistoryCheck, Vec<AuditGap>), ClientError> {
        let CheckWithGaps { mut check, gaps, fault_is_gap } = self
            .send_to(url, &Request::get("/cluster/history", &[("from", &from.to_string())]))
            .await?
            .into_value()?;
        check.fault.take_if(|_| fault_is_gap);
        Ok((check, gaps))
    }

    /// Signs the latest audit log row, and waits until the node at `url` has the signature.
    ///
    /// # Errors
    /// Same as [`Self::compare_states`].
    pub async fn sign_history(&self, url: &str) -> Result<(), ClientError> {
        let path = "/cluster/history/sign";
        let request = Request { retry: Retry::Safe, ..Request::post(path, Payload::Parameters(&[])) };
        self.send_to(url, &request).await?.into_value::<bool>().map(drop)
    }

    /// Returns the hash of an audit log row on the node at `url`, or `None` if that node lacks the row.
    ///
    /// # Errors
    /// Same as [`Self::compare_states`].
    pub async fn history_hash(&self, url: &str, row: u64) -> Result<Option<String>, ClientError> {
        self.send_to(url, &Request::get("/cluster/history", &[("row", &row.to_string())]))
            .await?
            .member("hash")
    }

    async fn send_to(&self, url: &str, request: &Request<'_>) -> Result<Reply, ClientError> {
        Reply::parse(request.path, &self.transport().send_to(url.trim_end_matches('/'), request).await?)?
            .ensure_ok()
    }
}
