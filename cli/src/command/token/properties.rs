//! `tessera token set`, `limit`, `set-realms`, `copy-pin`, `copy-owner`: properties of existing tokens.

use tessera_client::TokenSelector;

use super::batch_runner::print_changed;
use super::{OwnerOptions, changes};
use crate::command::prelude::*;
use crate::command::side_request;
use crate::command::timestamp::Timestamp;
use crate::exit::UsageError;

pub(super) const SET_EXAMPLES: &str = "Examples:
  tessera token set OATH0001 --description 'spare key' --fail-limit 5
  tessera token set --owner alice --realm demo --window 20";

pub(super) const LIMIT_EXAMPLES: &str = "Examples:
  tessera token limit OATH0001 --until '2026-12-31 23:59'
  tessera token limit OATH0001 OATH0002 --successes 5
  tessera token limit OATH0001 --until unlimited --successes unlimited

Times are in UTC.";

#[derive(Args, Debug)]
pub(crate) struct Set {
    /// Serial number; `*` is a wildcard
    #[arg(required_unless_present = "owner", conflicts_with = "owner")]
    serial: Option<String>,
    #[command(flatten)]
    owner: OwnerOptions,
    /// Description
    #[arg(long, value_name = "TEXT")]
    description: Option<String>,
    /// Number of failed logins that locks the token
    #[arg(long, value_name = "NUMBER")]
    fail_limit: Option<u32>,
    /// Look-ahead window for logins, in OTPs
    #[arg(long, value_name = "NUMBER")]
    window: Option<u32>,
    /// Look-ahead window for resynchronisation, in OTPs
    #[arg(long, value_name = "NUMBER")]
    sync_window: Option<u32>,
    /// OTP length
    #[arg(long, value_name = "NUMBER")]
    digits: Option<u32>,
    /// Hash algorithm: sha1, sha256 or sha512
    #[arg(long, value_name = "HASH")]
    hashlib: Option<String>,
    /// totp: time step in seconds
    #[arg(long, value_name = "SECONDS")]
    time_step: Option<u32>,
    /// totp: seconds by which the device's clock is ahead
    #[arg(long, value_name = "SECONDS", allow_negative_numbers = true)]
    time_shift: Option<i64>,
    /// Phone number
    #[arg(long, value_name = "NUMBER")]
    phone: Option<String>,
}

impl Set {
    pub(super) async fn run(self, client: &Client, format: Format) -> anyhow::Result<()> {
        let selector = TokenSelector { serial: self.serial, user: self.owner.user() };
        let number = |number: Option<u32>| number.map(|number| number.to_string());
        let all = [
            ("description", self.description),
            ("MaxFailCount", number(self.fail_limit)),
            ("CounterWindow", number(self.window)),
            ("SyncWindow", number(self.sync_window)),
            ("OtpLen", number(self.digits)),
            ("hashlib", self.hashlib),
            ("timeStep", number(self.time_step)),
            ("timeShift", self.time_shift.map(|seconds| seconds.to_string())),
            ("phone", self.phone),
        ];
        let settings: Vec<(&str, &str)> =
            all.iter().filter_map(|(name, value)| Some((*name, value.as_deref()?))).collect();
        if settings.is_empty() {
            return Err(usage("nothing to set: specify at least one property"));
        }
        let changed = changes::track(
            client,
            std::slice::from_ref(&selector),
            &[],
            client.set_tokens(&selector, &settings),
        )
        .await?;
        let tokens = changed.values().copied().max().unwrap_or(0);
        anyhow::ensure!(tokens > 0, "no tokens changed");
        changes::note_if_truncated(usize::try_from(tokens)?);
        print_changed(format, "changed", u64::try_from(tokens)?)
    }
}

#[derive(Args, Debug)]
pub(crate) struct Limit {
    /// Serial numbers
    #[arg(required = true, value_name = "SERIAL")]
    serials: Vec<String>,
    /// Start of the validity period, such as 2026-12-01 or '2026-12-01 08:00', or `unlimited`
    #[arg(long, value_name = "TIME")]
    from: Option<String>,
    /// Last day or minute of the validity period, or `unlimited`
    #[arg(long, value_name = "TIME")]
    until: Option<String>,
    /// Maximum number of login attempts, or `unlimited`
    #[arg(long, value_name = "NUMBER")]
    logins: Option<String>,
    /// Maximum number of successful logins, or `unlimited`
    #[arg(long, value_name = "NUMBER")]
    successes: Option<String>,
}

impl Limit {
    pub(super) async fn run(self, client: &Client, format: Format) -> anyhow::Result<()> {
        let time = |text: Option<String>, limit| text.map(|text| to_unix_seconds(&text, limit)).transpose();
        let all = [
            ("validityPeriodStart", time(self.from, Timestamp::seconds)?),
            ("validityPeriodEnd", time(self.until, Timestamp::last_minute)?),
            ("countAuthMax", self.logins),
            ("countAuthSuccessMax", self.successes),
        ];
        let limits: Vec<(&str, &str)> =
            all.iter().filter_map(|(name, value)| Some((*name, value.as_deref()?))).collect();
        if limits.is_empty() {
            return Err(usage("no limits given: pass --from, --until, --logins or --successes"));
        }
        let serials: Vec<&str> = self.serials.iter().map(String::as_str).collect();
        // Check that each serial exists. The server silently ignores unknown serials, so a typo would go unnoticed.
        for serial in &serials {
            let page = client.show_tokens(&super::list::show_request_for_serial(serial)).await?;
            anyhow::ensure!(!page.rows.is_empty(), "token {serial} not found");
        }
        let selectors: Vec<_> =
            self.serials.iter().map(|serial| TokenSelector::serial(serial.as_str())).collect();
        changes::track(client, &selectors, &[], client.limit_tokens(&serials, &limits)).await?;
        changes::note_if_truncated(serials.len());
        output::result(
            format,
            &format!("limits set for {}", serials.join(", ")),
            &json!({ "serials": serials }),
        )
    }
}

/// Converts a time limit into the Unix timestamp that the server expects. `unlimited` is passed through.
fn to_unix_seconds(text: &str, limit: fn(&Timestamp) -> u64) -> Result<String, UsageError> {
    if text == "unlimited" {
        return Ok(text.to_owned());
    }
    let timestamp =
        Timestamp::parse(text).map_err(|UsageError(text)| UsageError(format!("{text}, or 'unlimited'")))?;
    Ok(limit(&timestamp).to_string())
}

#[derive(Args, Debug)]
pub(crate) struct SetRealms {
    /// Serial number
    serial: String,
    /// New realms, replacing the current ones; omit to remove the token from all realms
    #[arg(value_name = "REALM", value_delimiter = ',')]
    realms: Vec<String>,
}

impl SetRealms {
    pub(super) async fn run(self, client: &Client, format: Format) -> anyhow::Result<()> {
        let realms: Vec<&str> = self.realms.iter().map(String::as_str).collect();
        // The server ignores unknown realms, so a typo would remove the token from all its realms. The check
        // is skipped for administrators who may not list realms.
        if let Some(known) = side_request::if_offered(client.list_realms().await)? {
            for realm in &realms {
                let name = realm.trim().to_lowercase();
                anyhow::ensure!(known.iter().any(|known| known.name == name), "realm {realm} not found");
            }
        }
        changes::track(
            client,
            &[TokenSelector::serial(&self.serial)],
            &[],
            client.set_token_realms(&self.serial, &realms),
        )
        .await?;
        let realm_list = if realms.is_empty() {
            "no realm, so it is valid in all of its owner's realms".to_owned()
        } else {
            realms.join(", ")
        };
        let value = json!({ "serial": self.serial, "realms": realms });
        output::result(format, &format!("{} is now in {realm_list}", self.serial), &value)
    }
}

#[derive(Args, Debug)]
pub(crate) struct CopyArgs {
    /// Serial number of the source token
    from: String,
    /// Serial number of the target token
    to: String,
}

impl CopyArgs {
    pub(super) async fn copy_pin(self, client: &Client, format: Format) -> anyhow::Result<()> {
        client.copy_token_pin(&self.from, &self.to).await?;
        self.print_copied(format, "PIN")
    }

    pub(super) async fn copy_owner(self, client: &Client, format: Format) -> anyhow::Result<()> {
        changes::track(
            client,
            &[TokenSelector::serial(&self.to)],
            &[],
            client.copy_token_owner(&self.from, &self.to),
        )
        .await?;
        self.print_copied(format, "owner")
    }

    fn print_copied(&self, format: Format, description: &str) -> anyhow::Result<()> {
        let text = format!("{} now has the same {description} as {}", self.to, self.from);
        output::result(format, &text, &json!({ "from": self.from, "to": self.to }))
    }
}

/// Arguments shared by `set-pin` and `set-device-pin`.
#[derive(Args, Debug)]
pub(crate) struct SetPin {
    /// Serial number
    serial: String,
    /// New PIN
    pin: String,
}

impl SetPin {
    /// Sets the PIN that is entered before the OTP.
    pub(super) async fn run_set_otp_pin(self, client: &Client, format: Format) -> anyhow::Result<()> {
        let changed = client.set_tokens(&TokenSelector::serial(&self.serial), &[("pin", &self.pin)]).await?;
        anyhow::ensure!(
            changed.values().any(|count| *count > 0),
            "the PIN for {} was not changed",
            self.serial
        );
        output::result(format, &format!("PIN set for {}", self.serial), &json!({ "serial": self.serial }))
    }

    /// Sets the PIN that is entered on the device.
    pub(super) async fn set_device_pin(self, client: &Client, format: Format) -> anyhow::Result<()> {
        client.set_user_pin(&self.serial, &self.pin).await?;
        output::result(
            format,
            &format!("device PIN set for {}", self.serial),
            &json!({ "serial": self.serial }),
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_are_sent_as_seconds() {
        // The expected timestamp comes from `date -u -d '2026-12-01 23:59' +%s`.
        for text in ["2026-12-01 23:59", "2026-12-01T23:59", "2026-12-01"] {
            assert_eq!(to_unix_seconds(text, Timestamp::last_minute).unwrap(), "1796169540");
        }
        assert_eq!(to_unix_seconds("unlimited", Timestamp::seconds).unwrap(), "unlimited");
        for text in ["2026-13-01 10:00", "never", ""] {
            assert!(to_unix_seconds(text, Timestamp::seconds).is_err(), "{text}");
        }
    }
}
