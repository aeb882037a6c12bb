//! `tessera protection`: list and unblock the sources of password spraying.

use anyhow::ensure;
use tessera_client::{BlockedSources, ListBlockedSources, UnblockSource};

use super::timestamp::format_seconds;
use crate::command::prelude::*;

#[derive(Debug, Subcommand)]
pub(crate) enum Protection {
    /// List the blocked sources.
    ///
    /// Requires read access in scope `system`. The audit log records each block as `protection/block`, and the logins
    /// that it rejects with the reason `source_blocked`.
    ///
    /// At most 10,000 sources are blocked at once; further ones are not blocked until a block ends. The cluster watches
    /// up to 8,192 failing sources, and makes room by forgetting those with the fewest failures.
    List,
    /// Lift the block on a source.
    ///
    /// Requires write access in scope `system`, and is audited as `protection/unblock`.
    #[command(after_help = "Example:\n  tessera protection unblock 203.0.113.66")]
    Unblock(UnblockSource),
}

impl Protection {
    pub(super) async fn run(self, client: &Client, format: Format) -> anyhow::Result<()> {
        match self {
            Self::List => output::show(format, &client.run(&ListBlockedSources).await?, print),
            Self::Unblock(request) => {
                let source = &request.source;
                ensure!(client.run(&request).await?, "{source} is not blocked");
                output::result(format, &format!("unblocked {source}"), &json!({ "unblocked": source }))
            }
        }
    }
}

fn print(list: &BlockedSources) {
    if list.sources.is_empty() {
        output::line("no source is blocked");
    } else {
        let rows = list.sources.iter().map(|block| {
            let (since, until) = (format_seconds(&block.blocked_at), format_seconds(&block.blocked_until));
            vec![block.source.clone(), block.users.to_string(), since, until]
        });
        output::table(&["SOURCE", "USERS", "SINCE (UTC)", "UNTIL (UTC)"], rows);
    }
}
