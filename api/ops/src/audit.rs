//! Audit log search.

pub mod filter;
pub mod labels;
pub mod login_filter;
pub mod recent;
pub mod search_form;
pub mod user_activity;

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_core::audit::search::{Column, Pattern, Query};
use tessera_core::decide::admins::audit_access::ViewAudit;
use tessera_core::decision::Refusal;
use tessera_core::record::AuditGapV1;
use tessera_core::user::user_input::unicode_forms;
use tessera_node::ListPermits;
use tessera_node::audit::{AuditLogReader, SearchError, SearchResult};
use tessera_proto as proto;

/// Strips the quotes that the audit log displays around administrator names.
fn strip_quotes(pattern: &str) -> &str {
    pattern.strip_prefix('\'').and_then(|inner| inner.strip_suffix('\'')).unwrap_or(pattern)
}

/// Builds a pattern for each spelling of `text`. Usernames are stored normalised, but old rows hold them as typed.
pub fn patterns(column: Column, text: &str, pattern: fn(&str) -> Pattern) -> Vec<Pattern> {
    let text = if column == Column::Administrator { strip_quotes(text) } else { text };
    unicode_forms(text).iter().map(|text| pattern(text)).collect()
}

/// Searches the audit log. Permissions are checked after the search, so that a single audit row can record both the
/// request and its outcome.
pub async fn find(call: &Call, query: Query) -> Result<(AuditLogReader, SearchResult, ListPermits), Failure> {
    let audit_log = call.shared.node.audit_log().await.map_err(search_failure)?;
    let ((found, permits), problem) = match audit_log.list(query).await {
        Ok(found) => (found, None),
        Err(SearchError::AuditLog(error)) => {
            tracing::warn!(error = %error, "failed to search the audit log");
            (Default::default(), Some(error.to_string()))
        }
        Err(other) => return Err(search_failure(other)),
    };
    match call.run(ViewAudit { problem }).await {
        Ok(()) => Ok((audit_log, found, permits)),
        Err(failure @ Failure::Refused { refusal: Refusal::AuditSearchFailed(_), .. }) => {
            Err(failure.with_zero_id())
        }
        Err(failure) => Err(failure),
    }
}

pub fn search_failure(error: SearchError) -> Failure {
    match error {
        SearchError::Run(error) => Failure::Run(error),
        SearchError::Incomplete | SearchError::Unwritable => Failure::unavailable_here(error.to_string()),
        SearchError::AuditLog(error) => {
            Failure::Refused { refusal: Refusal::AuditSearchFailed(error.to_string()), id: 0 }
        }
    }
}

#[must_use]
pub fn gap_reply(gap: &AuditGapV1) -> proto::AuditGap {
    proto::AuditGap {
        first: gap.first,
        last: gap.last,
        unsigned_from: gap.unsigned_from,
        text: gap.to_string(),
    }
}
