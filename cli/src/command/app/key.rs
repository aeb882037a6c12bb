//! `tessera app key` and `signing-keys`: rotate an application's key, and the keys that sign ID tokens.

use clap::{Args, Subcommand};
use serde_json::json;
use tessera_client::{
    AddApplicationKey, Client, ListSigningKeys, RevokeApplicationKey, RotateSigningKeys, Secret, SigningKey,
};

use super::show::format_time;
use crate::command::prompt::Confirmation;
use crate::command::radius::read_shared_secret;
use crate::output::{self, Format};

#[derive(Debug, Subcommand)]
pub(crate) enum Key {
    /// Add a key and print it; it is shown only once.
    ///
    /// An application can have two keys. The old one works until you revoke it.
    Add {
        #[command(flatten)]
        request: AddApplicationKey,
        /// File containing the key; `-` reads it from standard input [default: generate one]
        #[arg(long, value_name = "FILE")]
        secret_file: Option<String>,
    },
    /// Revoke a key, so that logins with it are rejected.
    Revoke {
        #[command(flatten)]
        request: RevokeApplicationKey,
        #[command(flatten)]
        confirmation: Confirmation,
    },
}

impl Key {
    pub(super) async fn run(self, client: &Client, format: Format) -> anyhow::Result<()> {
        match self {
            Self::Add { mut request, secret_file } => {
                request.secret = secret_file.as_deref().map(read_shared_secret).transpose()?;
                let (added, name) = (client.run(&request).await?, request.name);
                let key = added.key.as_ref().map(Secret::expose);
                let message = format!("key {} added to application {name}", added.id);
                if key.is_some() && format == Format::Text {
                    output::note(&format!("{message}; it is shown only once:"));
                }
                output::result(
                    format,
                    key.unwrap_or(&message),
                    &json!({ "name": name, "id": added.id, "secret": key }),
                )
            }
            Self::Revoke { request, confirmation } => {
                let RevokeApplicationKey { name, id } = &request;
                let key = id.as_ref().map_or_else(|| "the older key".to_owned(), |id| format!("key {id}"));
                confirmation
                    .confirm(&format!("Revoke {key} of {name}, and reject callers that still use it?"))?;
                let id = client.run(&request).await?.id;
                output::result(
                    format,
                    &format!("key {id} of application {name} revoked"),
                    &json!({ "name": name, "id": id }),
                )
            }
        }
    }
}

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
