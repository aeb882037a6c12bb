//! The audit log: queries (`/api/v2/auditlog/`) and exports (`/audit`).

use serde::{Deserialize, Serialize};

use crate::backup::Download;
use crate::client::Client;
use crate::error::ClientError;
use crate::transport::Request;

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
}
