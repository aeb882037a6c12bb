//! `tessera config`: LinOTP's system configuration, shared by all nodes.

mod branding;
mod file;
mod history;

use anyhow::ensure;
use tessera_client::GetConfigHistory;
use tessera_core::decide::system::settings::is_known_key;
use tessera_core::settings::branding::LOGO_KEY;
use tessera_core::settings::{find, nearest_key, stored_key};

use crate::command::prelude::*;
use crate::command::side_request::or_warn;

#[derive(Debug, Subcommand)]
pub(crate) enum Config {
    /// Show one configuration entry, or all of them.
    #[command(after_help = "Examples:\n  tessera config get\n  tessera config get DefaultMaxFailCount")]
    Get {
        /// Configuration key [default: all keys]
        key: Option<String>,
    },
    /// Set a configuration entry.
    ///
    /// Prints the old and new values on standard error. Unknown keys and invalid values are rejected.
    #[command(after_help = "Example:\n  tessera config set DefaultMaxFailCount 5")]
    Set(Set),
    /// Delete a configuration entry, restoring its default.
    Delete {
        /// Configuration key
        key: String,
    },
    /// List changes to settings, policies, realms and the rest of the configuration.
    ///
    /// The history keeps the latest 1,000 changes or 8 MiB, whichever is less. Old values are encrypted with the
    /// cluster key and included in key rotations and backups. Saving an unchanged item creates no version.
    ///
    /// You need `system` read access, and access to the audit log to see who made a change.
    #[command(after_help = "Examples:\n  tessera config history\n  tessera config history policies.vpn")]
    History(GetConfigHistory),
    /// Show one change, or compare two versions.
    ///
    /// Secrets are masked, so if both sides of a field look equal, its secret changed. A change whose values exceed 1
    /// MiB is recorded without them, and you cannot compare or roll back across it.
    #[command(
        after_help = "Examples:\n  tessera config diff 12\n  tessera config diff 8 12\n  tessera config diff --since 8"
    )]
    Diff(history::Diff),
    /// Restore an earlier version, or undo one change.
    ///
    /// The tokens of a renamed resolver follow it back to the old name. The subscription, pairing keys and
    /// retention settings are kept, and no exemption from an administrator's token is restored.
    /// The rollback fails if it would change a managed provider, so change that provider with its password
    /// first.
    ///
    /// You need `system` write access, and the Owner role wherever the same change by hand needs it. The audit action
    /// is `config/rollback`, or `config/preview` for a dry run.
    #[command(
        after_help = "Examples:\n  tessera config rollback 8 --dry-run\n  tessera config rollback --undo 12"
    )]
    Rollback(history::Rollback),
    /// Print what differs from the defaults as TOML, with secrets masked.
    ///
    /// `--json` prints the whole configuration instead, with the API's names, and with roles as policies.
    #[command(after_help = "Example:\n  tessera config export > tessera.toml")]
    Export,
    /// Apply a configuration file in one transaction.
    ///
    /// Each changed item is validated as by its own API call, with the permissions that you had before the change. A
    /// dry run needs the same permissions. Unless you are an Owner, leave secrets masked, because a supplied secret
    /// counts as a write.
    ///
    /// The limits are 2 MiB, 10,000 items and 200 changed resolvers. The audit action is `config/apply`.
    #[command(
        after_help = "Examples:\n  tessera config apply tessera.toml --dry-run\n  tessera config apply tessera.toml --prune"
    )]
    Apply(file::Apply),
    /// Set the logo of the web pages.
    ///
    /// The logo is shown 32 pixels high on a white background.
    #[command(
        after_help = "Examples:\n  tessera config logo logo.svg\n  tessera config delete branding.logo"
    )]
    Logo(branding::SetLogo),
    /// Preview or change an email template.
    ///
    /// All templates can use `${organization}`, `${username}` and `${realm}`. Invitations and reminders also have
    /// `${link}`, `${validity}`, `${name}` and `${givenname}`; a missing name is replaced by the username. Notices
    /// have `${event}`, `${serial}`, `${client}` and `${time}`.
    ///
    /// Templates are stored in the settings `branding.EMAIL.subject` and `branding.EMAIL.body`. The setting
    /// `selfservice.language` selects the language of the default templates, `${validity}` and `${event}`.
    #[command(
        after_help = "Examples:\n  tessera config mail invitation\n  tessera config mail reminder --body-file reminder.txt"
    )]
    Mail(branding::EditMail),
    /// Show the status of the security module that encrypts secrets.
    #[command(name = "security-module")]
    SecurityModule,
}

impl Config {
    pub(super) async fn run(self, client: &Client, format: Format) -> anyhow::Result<()> {
        match self {
            Self::Get { key: Some(key) } => {
                let Some(value) = client.config_entry(&key).await? else {
                    anyhow::bail!("{key} is not set{}", unset_hint(&key))
                };
                // Keys and certificates span multiple lines.
                output::print_results(format, value.split('\n'), &json!({ key: value }))?;
            }
            Self::Get { key: None } => {
                let entries = client.config().await?;
                if format == Format::Json {
                    return output::json(&entries);
                }
                // Use the table layout for long text, because values can be certificates or ciphertexts.
                let rows = entries.into_iter().map(|(key, value)| vec![key, value]);
                output::table_with_long_text(&["KEY", "VALUE"], rows);
            }
            Self::Set(command) => command.run(client, format).await?,
            Self::Delete { key } => delete(client, format, &key).await?,
            Self::History(request) => history::list(&request, client, format).await?,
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

const MASK: &str = "********";
/// The server shows an encrypted value as `NONCE:CIPHERTEXT` in hex.
const NONCE_DIGITS: usize = 24;

#[derive(Args, Debug)]
pub(crate) struct Set {
    /// Configuration key
    key: String,
    /// New value
    #[arg(allow_negative_numbers = true)]
    value: String,
    /// Store the value encrypted; `config get` then shows only the ciphertext
    #[arg(long)]
    secret: bool,
}

impl Set {
    pub(super) async fn run(self, client: &Client, format: Format) -> anyhow::Result<()> {
        let Self { key, value, secret } = self;
        // An administrator may have write access only.
        let before = or_warn("read the value", client.config_entry(&key).await);
        let (text, result) = if key == "policy_time_zone" {
            let clock = client.set_policy_time_zone(&value).await?;
            let suffix = clock.as_ref().map(|clock| format!("; the current time in this zone is {clock}"));
            (format!("{key} set{}", suffix.unwrap_or_default()), json!({ "set": key, "policy_clock": clock }))
        } else {
            client.strict().set_config(&key, &value, secret.then_some("password")).await?;
            (format!("{key} set"), json!({ "set": key }))
        };
        // The server normalizes and masks the value. The change is made, even if reading it back fails.
        let after =
            if before.is_some() { or_warn("read the value", client.config_entry(&key).await) } else { None };
        report(format, &key, &text, result, before.zip(after))
    }
}

async fn delete(client: &Client, format: Format, key: &str) -> anyhow::Result<()> {
    let before = or_warn("read the value", client.config_entry(key).await);
    ensure!(
        before != Some(None) || is_known_key(stored_key(key)),
        "{key} is not a Tessera setting{}",
        unset_hint(key)
    );
    client.delete_config(key).await?;
    report(format, key, &format!("{key} deleted"), json!({ "deleted": key }), before.zip(Some(None)))
}

/// Names the default of an unset key, or the key that was probably meant.
fn unset_hint(key: &str) -> String {
    let hint = match find(key) {
        Some(spec) => (!spec.default.is_empty()).then(|| format!("; the default is {}", spec.default)),
        None => nearest_key(key)
            .filter(|known| *known != stored_key(key))
            .map(|known| format!("; did you mean {known}?")),
    };
    hint.unwrap_or_default()
}

fn is_ciphertext(value: &str) -> bool {
    value.find(':') == Some(NONCE_DIGITS) && value.chars().all(|c| c == ':' || c.is_ascii_hexdigit())
}

/// Prints the result, and the old and new values if they are known.
fn report(
    format: Format,
    key: &str,
    text: &str,
    mut result: Value,
    values: Option<(Option<String>, Option<String>)>,
) -> anyhow::Result<()> {
    let Some((old, new)) = values else { return output::result(format, text, &result) };
    let is_secret = old.iter().chain(&new).any(|value| is_ciphertext(value));
    let placeholder = if is_secret { Some(MASK) } else { (stored_key(key) == LOGO_KEY).then_some("(image)") };
    let [old, new] = [old, new].map(|value| value.map(|value| placeholder.map_or(value, str::to_owned)));
    output::add_field(&mut result, "old", &old);
    output::add_field(&mut result, "new", &new);
    output::result(format, text, &result)?;
    if matches!(format, Format::Text) {
        let hint = if new.is_none() { unset_hint(key) } else { String::new() };
        let [old, new] = [&old, &new].map(|value| match value.as_deref() {
            None => "(not set)",
            Some("") => "(empty)",
            Some(value) => value,
        });
        output::note(&format!("{key}: {old} -> {new}{hint}"));
    }
    Ok(())
}
