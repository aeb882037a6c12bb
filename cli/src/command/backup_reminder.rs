//! Tells an operator who removes or replaces a node that its machine takes backups.

use tessera_client::{Client, ListApiKeys};
use tessera_core::decide::cluster::backup_jobs::BackupJob;

use super::side_request;
use super::timestamp::now;
use crate::output;

/// Prints nothing if the caller may not list API keys; `tessera doctor` reports a lost job too.
pub(super) async fn remind(client: &Client, node: u64) {
    let purpose = format!("check whether node {node} takes the scheduled backups");
    let Some(keys) = side_request::or_warn(&purpose, client.run(&ListApiKeys).await) else { return };
    let keys = keys.iter().filter(|key| !key.invalidated);
    for key in keys.filter(|key| key.expires.is_none_or(|end| now().seconds() < end)) {
        let subject = match BackupJob::from_key_name(&key.name) {
            Some(BackupJob { node: Some(id) }) if id == node => {
                format!("The scheduled backups on node {node}")
            }
            Some(BackupJob { node: None }) => format!("Any scheduled backups on node {node}"),
            _ => continue,
        };
        output::note(&format!(
            "{subject} stop with it. To move them, run `sudo tessera backup enable --backup-key FILE` on another \
             node, and revoke the API key {}.",
            key.name
        ));
    }
}
