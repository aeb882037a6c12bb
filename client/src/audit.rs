//! The audit log: queries (`/api/v2/auditlog/`), exports (`/audit`), and its verification on one node.

use serde::{Deserialize, Serialize};
use tessera_proto::{AuditGap, AuditVerification, HistoryCheck};

use crate::client::Client;
use crate::error::ClientError;
use crate::reply::Reply;
use crate::transport::{Download, Payload, Request, Retry};

/// Filters, sort order and pagination for an audit log query.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct AuditQuery {
    /// Columns (`user`, `serial`, `actionDetail` …) and the values they must match; `*` matches any text.
    pub filters: Vec<(String, String)>,
    /// Sort oldest first.
    pub ascending: bool,
    /// Zero-based page number.
    pub page: u64,
    /// Rows per page.
    pub page_size: u64,
}

/// A row of the audit log.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct AuditRecord {
    /// The row's sequence number.
    pub id: u64,
    /// Time of the request, in UTC.
    pub timestamp: String,
    /// Path of the request without the leading slash.
    pub action: String,
    /// Whether the request succeeded.
    pub success: bool,
    /// Serials of the affected tokens.
    pub serial: String,
    /// Types of the affected tokens.
    pub token_type: String,
    /// Login name of the affected user.
    pub user: String,
    /// The user's realm.
    pub realm: String,
    /// The administrator who made the request.
    pub administrator: String,
    /// Reason codes and changed fields.
    pub action_detail: String,
    /// Additional free-form information.
    pub info: String,
    /// The node that handled the request.
    pub linotp_server: String,
    /// The client's address.
    pub client: String,
    /// Whether the row passed the integrity check.
    pub signature_check: bool,
}

/// A page of the audit log.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct AuditPage {
    /// Number of matching rows across all pages.
    pub total_records: u64,
    /// The rows on this page.
    pub page_records: Vec<AuditRecord>,
}

impl Client {
    /// Queries the audit log (`/api/v2/auditlog/`).
    pub async fn audit_log(&self, query: &AuditQuery) -> Result<AuditPage, ClientError> {
        let (page, size) = (query.page.to_string(), query.page_size.to_string());
        let order = if query.ascending { "asc" } else { "desc" };
        let mut parameters = vec![("page", page.as_str()), ("pageSize", &size), ("sortOrder", order)];
        parameters.extend(query.filters.iter().map(|(name, pattern)| (name.as_str(), pattern.as_str())));
        self.get("/api/v2/auditlog/", &parameters).await?.into_lenient()
    }

    /// Exports the audit log from row `from` onwards, including hashes and signatures, as one JSON object per
    /// line (`/audit/trail`, Tessera only).
    pub async fn audit_trail(&self, from: u64) -> Result<Download, ClientError> {
        let from = from.to_string();
        self.download(&Request::get("/audit/trail", &[("from", &from)]), "application/x-ndjson").await
    }

    /// Exports the audit log as CSV with a header line (`/audit/search`). In filters, `%` is a wildcard.
    pub async fn audit_csv(&self, filters: &[(&str, &str)]) -> Result<Download, ClientError> {
        let parameters = [&[("outform", "csv"), ("headers", "true")], filters].concat();
        self.download(&Request::get("/audit/search", &parameters), "text/csv").await
    }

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
        Reply::parse(request.path, &self.transport.send_to(url.trim_end_matches('/'), request).await?)?
            .ensure_ok()
    }
}
