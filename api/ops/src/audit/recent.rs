//! The newest rows about a user or a token.

use tessera_core::audit::search::{Filter, Query};
use tessera_node::Node;
use tessera_node::audit::CheckedAuditRow;

/// Why it is unknown what the audit log says.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Unread {
    Denied,
    /// Holds the cause.
    Unavailable(String),
}

/// Returns up to `count` rows, newest first. `visible` selects what the caller may see, and is `None` if that is nothing.
pub async fn newest_rows(
    node: &Node,
    visible: Option<Filter>,
    count: u64,
) -> Result<Vec<CheckedAuditRow>, Unread> {
    let query =
        Query { filter: visible.ok_or(Unread::Denied)?, descending: true, take: count, ..Query::default() };
    let read = async {
        let audit_log = node.audit_log().await?;
        audit_log.rows(audit_log.search(query).await?.row_numbers).await
    };
    read.await.map_err(|error| Unread::Unavailable(error.to_string()))
}
