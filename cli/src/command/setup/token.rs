//! `tessera setup token`.

use tessera_client::IssueSetupToken;
use tessera_core::decide::cluster::node_registry::TOKEN_LIFETIME_SECONDS;

use crate::command::backup_reminder;
use crate::command::prelude::*;

pub(crate) const WARNING: &str =
    "Keep setup tokens secret: each gives access to the cluster's keys and all its data.";

#[derive(Args, Debug)]
pub(super) struct Token {
    /// Lifetime of the token in seconds, at most a day
    #[arg(long, value_name = "SECONDS", default_value_t = TOKEN_LIFETIME_SECONDS)]
    lifetime: u64,
    /// Node to remove once the new one has caught up
    #[arg(long, value_name = "ID")]
    replace: Option<u64>,
}

impl Token {
    pub(super) async fn run(self, client: &Client, format: Format) -> anyhow::Result<()> {
        let Self { lifetime, replace: replaces } = self;
        let invitation = client.run(&IssueSetupToken { replaces, lifetime: Some(lifetime) }).await?;
        if let Some(old) = replaces {
            backup_reminder::remind(client, old).await;
        }
        if format == Format::Text {
            output::note(WARNING);
            output::note(&format!(
                "Run this on the machine for node {} within {lifetime} s:",
                invitation.node
            ));
        }
        output::result(format, &invitation.command(), &invitation)
    }
}
