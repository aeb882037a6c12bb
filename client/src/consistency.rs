//! Verifies the audit log of one node (Tessera only).

use tessera_proto::{AuditGap, AuditVerification, HistoryCheck};

use crate::client::Client;
use crate::error::ClientError;
use crate::reply::Reply;
use crate::transport::{Payload, Request, Retry};

impl Client {
    /// Verifies the audit log on the node at `url`, starting at row `from`. Each call covers a few thousand
    /// rows. The URL must belong to the same cluster, because the session cookie is sent to it.
    /// The log's recorded gaps are returned separately, and are no fault.
    pub async fn verify_history_with_gaps(
        &self,
        url: &str,
        from: u64,
    ) -> Result<(HistoryCheck, Vec<AuditGap>), ClientError> {
        let AuditVerification { mut check, gaps, fault_is_gap } = self
            .send_to(url, &Request::get("/cluster/history", &[("from", &from.to_string())]))
            .await?
            .into_value()?;
        check.fault.take_if(|_| fault_is_gap);
        Ok((check, gaps))
    }

    /// Signs the latest audit log row, and waits until the node at `url` has the signature.
    pub async fn sign_history(&self, url: &str) -> Result<(), ClientError> {
        let path = "/cluster/history/sign";
        let request = Request { retry: Retry::Safe, ..Request::post(path, Payload::Parameters(&[])) };
        self.send_to(url, &request).await?.into_value::<bool>().map(drop)
    }

    /// Returns the hash of an audit log row on the node at `url`, or `None` if that node lacks the row.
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
