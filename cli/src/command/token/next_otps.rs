//! `tessera token otp`: upcoming OTPs of a token.

use clap::Args;
use serde_json::{Value, json};
use tessera_client::{Client, ClientError, DueOtp};

use crate::output::{self, Format};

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
