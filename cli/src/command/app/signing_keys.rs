//! `tessera app signing-keys`: list and rotate the keys that sign ID tokens.

use clap::Args;
use tessera_client::{Client, SigningKey};
use tessera_client::{ListSigningKeys, RotateSigningKeys};

use super::show::format_time;
use crate::command::prompt::Confirmation;
use crate::output::{self, Format};

#[derive(Debug, Args)]
pub(crate) struct SigningKeys {
    /// Publish new keys, unless some are already pending; they start to sign a day later
    #[arg(long)]
    rotate: bool,
    #[command(flatten)]
    rotation: RotateSigningKeys,
    #[command(flatten)]
    confirmation: Confirmation,
}

impl SigningKeys {
    pub(super) async fn run(self, client: &Client, format: Format) -> anyhow::Result<()> {
        if self.rotation.now {
            self.confirmation
                .confirm("Withdraw all signing keys, and invalidate the ID tokens that they signed?")?;
        }
        let keys = if self.rotate {
            client.run(&self.rotation).await?
        } else {
            client.run(&ListSigningKeys).await?
        };
        if format != Format::Text {
            return output::json(&keys);
        }
        if keys.is_empty() {
            output::note(
                "no signing keys yet; they are created when an OpenID Connect client first needs them",
            );
            return Ok(());
        }
        let row = |key: SigningKey| {
            let until = key.published_until.map_or_else(|| "-".to_owned(), format_time);
            vec![key.id, key.algorithm, key.state, format_time(key.signs_from), until]
        };
        output::table(
            &["ID", "ALGORITHM", "STATE", "SIGNS-FROM", "PUBLISHED-UNTIL"],
            keys.into_iter().map(row),
        );
        if self.rotation.now {
            output::note("applications trust the withdrawn keys until they reload the key set");
        }
        Ok(())
    }
}
