//! `tessera token find`, `when`, `owner`, `challenges` and `otp`: token lookups.

use tessera_client::DueOtp;

use super::list::show_request_for_serial;
use super::{Serial, TYPES};
use crate::command::prelude::*;
use crate::command::timestamp::{format_for_output, format_seconds};

#[derive(Args, Debug)]
pub(crate) struct Find {
    /// A current or upcoming OTP of the token; it is not consumed
    otp: String,
    /// Filter by token type
    #[arg(long = "type", value_name = "TYPE", value_parser = TYPES, hide_possible_values = true)]
    token_type: Option<String>,
    /// Filter by realm
    #[arg(long, value_name = "REALM")]
    realm: Option<String>,
}

impl Find {
    pub(super) async fn run(self, client: &Client, format: Format) -> anyhow::Result<()> {
        let found = client.token_by_otp(&self.otp, self.token_type.as_deref(), self.realm.as_deref()).await?;
        let Some(found) = found else { anyhow::bail!("no token matches this OTP") };
        let owner = if found.login.is_empty() { "nobody" } else { &found.login };
        let value = json!({ "serial": found.serial, "owner": found.login, "resolver": found.resolver });
        output::result(format, &format!("{} assigned to {owner}", found.serial), &value)
    }
}

#[derive(Args, Debug)]
pub(crate) struct OtpTimeArgs {
    /// Serial number of a time-based token
    serial: String,
    /// OTP to look up
    otp: String,
    /// How far back to search, such as 2h or 7d [default: 1d]
    #[arg(long, value_name = "DURATION")]
    window: Option<String>,
}

impl OtpTimeArgs {
    pub(super) async fn run(self, client: &Client, format: Format) -> anyhow::Result<()> {
        let timestamp = client.otp_moment(&self.serial, &self.otp, self.window.as_deref()).await?;
        let Some(timestamp) = timestamp else {
            anyhow::bail!("{} did not generate this OTP within the search window", self.serial)
        };
        let value = json!({ "serial": self.serial, "time": timestamp.time, "seconds": timestamp.span });
        let time = format_for_output(&timestamp.time, format_seconds);
        output::result(format, &format!("{time} UTC, valid for {} seconds", timestamp.span), &value)
    }
}

pub(super) async fn owner(client: &Client, format: Format, serial: &str) -> anyhow::Result<()> {
    let attributes = client.token_owner(serial).await?;
    anyhow::ensure!(!attributes.is_empty(), "{serial} is not assigned to a user");
    let rows = attributes.clone().into_iter().filter(|(_, value)| !value.is_empty());
    output::list(format, &attributes, &["FIELD", "VALUE"], rows.map(|(name, value)| vec![name, value]))
}

#[derive(Args, Debug)]
pub(crate) struct Challenges {
    #[command(flatten)]
    serial: Serial,
    /// Include challenges that can no longer be answered
    #[arg(long)]
    all: bool,
}

impl Challenges {
    pub(super) async fn run(self, client: &Client, format: Format) -> anyhow::Result<()> {
        let serial = &self.serial.serial;
        let challenges = client.token_challenges(serial, self.all).await?;
        if challenges.is_empty()
            && client.show_tokens(&show_request_for_serial(serial)).await?.rows.is_empty()
        {
            output::not_found(format, &format!("token {serial} not found"))?;
        }
        let status =
            |session: &Value| session.get("status").and_then(Value::as_str).unwrap_or_default().to_owned();
        let value = challenges.iter().map(|challenge| {
            json!({
                "transaction_id": challenge.transaction_id,
                "time": challenge.timestamp,
                "status": status(&challenge.session),
                "answered": challenge.received,
                "valid": challenge.valid,
                "message": challenge.message,
            })
        });
        let yes_no = |flag: bool| if flag { "yes" } else { "no" }.to_owned();
        let rows = challenges.iter().map(|challenge| {
            vec![
                challenge.transaction_id.clone(),
                format_for_output(&challenge.timestamp, format_seconds),
                status(&challenge.session),
                yes_no(challenge.received),
                yes_no(challenge.valid),
                challenge.message.clone(),
            ]
        });
        let head = ["TRANSACTION", "TIME", "STATUS", "ANSWERED", "VALID", "MESSAGE"];
        output::list(format, &Value::from_iter(value), &head, rows)
    }
}

#[derive(Args, Debug)]
pub(crate) struct NextOtpsArgs {
    /// Serial number
    serial: String,
    /// Number of OTPs to show; a policy may set a lower limit
    #[arg(long, short = 'n', value_name = "NUMBER", default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..))]
    count: u32,
}

impl NextOtpsArgs {
    pub(super) async fn run(self, client: &Client, format: Format) -> anyhow::Result<()> {
        let values = match client.next_otps(&self.serial, self.count).await {
            Err(ClientError::Status { code: 404 }) => anyhow::bail!(
                "OTP retrieval is disabled: `gettoken` is in the servers' http.disabled_controllers; \
                 see docs/reference/tokens.md"
            ),
            result => result?,
        };
        anyhow::ensure!(
            !values.is_empty(),
            "no policy in the gettoken scope allows you to retrieve OTPs for this token"
        );
        let as_json = |next: &DueOtp| json!({ "due": next.due, "time": next.time, "otp": next.otp.expose() });
        let row = |next: &DueOtp| vec![next.due.clone(), next.time.clone(), next.otp.expose().to_owned()];
        let value = Value::from_iter(values.iter().map(as_json));
        output::list(format, &value, &["DUE", "FROM (UTC)", "OTP"], values.iter().map(row))
    }
}
