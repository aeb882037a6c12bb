//! Searches of the audit log.

pub mod filter;
pub mod history;
pub mod labels;
pub mod last_login;
pub mod search;

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_core::audit::search::{Column, Pattern, Query};
use tessera_core::decide::admins::audit::ViewAudit;
use tessera_core::decision::Refusal;
use tessera_core::typed::spellings;
use tessera_node::Turns;
use tessera_node::audit::{SearchError, SearchResult, Trail};

/// A pattern for administrators, with or without the quotation marks they are shown in.
fn unquoted(pattern: &str) -> &str {
    pattern.strip_prefix('\'').and_then(|inner| inner.strip_suffix('\'')).unwrap_or(pattern)
}

/// What a column is compared with. Users with two spellings are stored under one, but in old rows as typed.
pub fn patterns(column: Column, text: &str, pattern: fn(&str) -> Pattern) -> Vec<Pattern> {
    let text = if column == Column::Administrator { unquoted(text) } else { text };
    spellings(text).iter().map(|text| pattern(text)).collect()
}

/// Searches the current audit trail and records the search in it. Missing rights are refused after the search, so that a single
/// row says how it ended.
pub async fn find(call: &Call, query: Query) -> Result<(Trail, SearchResult, Turns), Failure> {
    let trail = call.shared.node.trail().await?;
    let ((found, turns), problem) = match trail.list(query).await {
        Ok(found) => (found, None),
        Err(SearchError::Run(error)) => return Err(Failure::Run(error)),
        Err(SearchError::History(error)) => {
            tracing::warn!(error = %error, "the audit trail cannot be searched");
            (Default::default(), Some(format!("audit/search failed: {error}")))
        }
    };
    match call.run(ViewAudit { problem }).await {
        Ok(()) => Ok((trail, found, turns)),
        Err(Failure::Refused { refusal: refusal @ Refusal::Other(_), .. }) => {
            Err(Failure::Refused { refusal, id: 0 })
        }
        Err(failure) => Err(failure),
    }
}

pub fn unreadable(error: SearchError) -> Failure {
    match error {
        SearchError::Run(error) => Failure::Run(error),
        SearchError::History(error) => {
            let refusal = Refusal::Other(format!("audit/search failed: {error}"));
            Failure::Refused { refusal, id: 0 }
        }
    }
}
