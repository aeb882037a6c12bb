//! `tessera config set` and `delete`, which report what they changed.

use anyhow::ensure;
use clap::Args;
use serde_json::{Value, json};
use tessera_client::Client;
use tessera_core::decide::system::settings::is_known_key;
use tessera_core::settings::branding::LOGO_KEY;
use tessera_core::settings::{find, nearest_key, stored_key};

use crate::command::side_request::or_warn;
use crate::output::{self, Format};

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

pub(super) async fn delete(client: &Client, format: Format, key: &str) -> anyhow::Result<()> {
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
pub(super) fn unset_hint(key: &str) -> String {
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
