//! `tessera token purge`: delete tokens so that they cannot be restored.

use std::collections::BTreeSet;
use tessera_client::PurgeToken;

use clap::Args;
use tessera_client::{Client, ClientError};

use super::batch_runner::{self, format_count};
use super::lifecycle::UNKNOWN_SERIAL;
use crate::command::prompt::Confirmation;
use crate::output::Format;

pub(super) const EXAMPLES: &str = "Example:
  tessera token purge OATH0001 OATH0002

Requires the `remove` permission. The audit action is `admin/purge`.

The encrypted seeds remain in existing backups and on stopped nodes. They remain in snapshots until each node has \
taken two more, about two hours on a cluster in use. They remain in the Raft log until a snapshot covers their whole \
16 MiB segment and 20,000 entries or 64 MiB follow it, which can take months on a quiet cluster.";

#[derive(Args, Debug)]
pub(crate) struct Purge {
    /// Serial numbers of existing or removed tokens, without wildcards
    #[arg(value_name = "SERIAL", required = true)]
    serials: Vec<String>,
    #[command(flatten)]
    confirmation: Confirmation,
}

impl Purge {
    pub(super) async fn run(self, client: &Client, format: Format) -> anyhow::Result<()> {
        let serials = BTreeSet::from_iter(self.serials);
        let total = serials.len();
        self.confirmation.confirm(&format!("Purge {}? This cannot be undone.", format_count(total)))?;
        let purge_one = |serial: String| {
            let client = client.clone();
            async move { purge(&client, &serial).await }
        };
        let failed = batch_runner::run_all(Vec::from_iter(serials), String::clone, purge_one).await;
        batch_runner::report(format, "purged", total, &failed)
    }
}

async fn purge(client: &Client, serial: &str) -> Result<(), ClientError> {
    batch_runner::with_retries(|attempt| async move {
        match client.run(&PurgeToken { serial: serial.to_owned() }).await {
            // The reply to an earlier attempt was lost.
            Err(ClientError::Api { code: UNKNOWN_SERIAL, .. }) if attempt > 1 => Ok(()),
            result => result.map(drop),
        }
    })
    .await
}
