//! `tessera config`: LinOTP's system configuration, shared by all nodes.

mod branding;
mod changes;
mod file;
mod history;

use clap::{Args, Subcommand};
use serde_json::json;
use tessera_client::Client;

use crate::output::{self, Format};

#[derive(Debug, Subcommand)]
pub(crate) enum Config {
    /// Show one configuration entry, or all of them.
    #[command(after_help = "Examples:\n  tessera config get\n  tessera config get DefaultMaxFailCount")]
    Get(Get),
    /// Set a configuration entry.
    #[command(after_help = "Example:\n  tessera config set DefaultMaxFailCount 5")]
    Set(Set),
    /// Delete a configuration entry, restoring its default.
    Delete(Delete),
    /// List changes to settings, policies, realms and the rest of the configuration.
    #[command(after_help = "Examples:\n  tessera config history\n  tessera config history policies.vpn")]
    History(history::History),
    /// Show one change, or compare two versions.
    #[command(
        after_help = "Examples:\n  tessera config diff 12\n  tessera config diff 8 12\n  tessera config diff --since 8"
    )]
    Diff(history::Diff),
    /// Restore an earlier version, or undo one change.
    #[command(
        after_help = "Examples:\n  tessera config rollback 8 --dry-run\n  tessera config rollback --undo 12"
    )]
    Rollback(history::Rollback),
    /// Print the whole configuration as TOML, with secrets masked.
    #[command(after_help = "Example:\n  tessera config export > tessera.toml")]
    Export,
    /// Apply a configuration file in one transaction.
    #[command(
        after_help = "Examples:\n  tessera config apply tessera.toml --dry-run\n  tessera config apply tessera.toml --prune"
    )]
    Apply(file::Apply),
    /// Set the logo of the web pages.
    #[command(
        after_help = "Examples:\n  tessera config logo logo.svg\n  tessera config delete branding.logo"
    )]
    Logo(branding::SetLogo),
    /// Preview or change an email template.
    #[command(
        after_help = "Examples:\n  tessera config mail invitation\n  tessera config mail reminder --body-file reminder.txt"
    )]
    Mail(branding::EditMail),
    /// Show the status of the security module that encrypts secrets.
    #[command(name = "security-module")]
    SecurityModule,
}

#[derive(Args, Debug)]
pub(crate) struct Get {
    /// Configuration key [default: all keys]
    key: Option<String>,
}

#[derive(Args, Debug)]
pub(crate) struct Set {
    /// Configuration key
    key: String,
    /// New value
    value: String,
    /// Store the value encrypted and never display it
    #[arg(long)]
    secret: bool,
}

#[derive(Args, Debug)]
pub(crate) struct Delete {
    /// Configuration key
    key: String,
}

impl Config {
    pub(super) async fn run(self, client: &Client, format: Format) -> anyhow::Result<()> {
        match self {
            Self::Get(Get { key: Some(key) }) => {
                let Some(value) = client.config_entry(&key).await? else { anyhow::bail!("{key} is not set") };
                // Keys and certificates span multiple lines.
                output::print_results(format, value.split('\n'), &json!({ key: value }))?;
            }
            Self::Get(Get { key: None }) => {
                let entries = client.config().await?;
                match format {
                    Format::Json => output::json(&entries)?,
                    Format::Text => {
                        // Use the table layout for long text, because values can be certificates or ciphertexts.
                        output::table_with_long_text(
                            &["KEY", "VALUE"],
                            entries.into_iter().map(|(key, value)| vec![key, value]),
                        );
                    }
                }
            }
            Self::Set(set) if set.key == "policy_time_zone" => {
                let clock = client.set_policy_time_zone(&set.value).await?;
                let suffix = clock
                    .as_ref()
                    .map_or(String::new(), |clock| format!("; the current time in this zone is {clock}"));
                let value = json!({ "set": set.key, "policy_clock": clock });
                output::result(format, &format!("{} set{suffix}", set.key), &value)?;
            }
            Self::Set(set) => {
                client.set_config(&set.key, &set.value, set.secret.then_some("password")).await?;
                output::result(format, &format!("{} set", set.key), &json!({ "set": set.key }))?;
            }
            Self::Delete(Delete { key }) => {
                client.delete_config(&key).await?;
                output::result(format, &format!("{key} deleted"), &json!({ "deleted": key }))?;
            }
            Self::History(command) => command.run(client, format).await?,
            Self::Diff(command) => command.run(client, format).await?,
            Self::Rollback(command) => command.run(client, format).await?,
            Self::Apply(command) => command.run(client, format).await?,
            Self::Export => file::export(client, format).await?,
            Self::Logo(command) => command.run(client, format).await?,
            Self::Mail(command) => command.run(client, format).await?,
            Self::SecurityModule => {
                let (name, ready) = client.security_module().await?;
                let state = if ready { "ready" } else { "not ready" };
                let value = json!({ "module": name, "ready": ready });
                output::result(format, &format!("security module {name}: {state}"), &value)?;
            }
        }
        Ok(())
    }
}
