//! `/gettoken`: upcoming OTPs of a token.

use serde::Deserialize;
use serde_json::Value;

use crate::client::Client;
use crate::error::ClientError;
use crate::lenient;
use tessera_proto::Secret;

/// An upcoming OTP, with the counter or time for which it is valid.
#[derive(Clone, Debug)]
pub struct DueOtp {
    /// The OTP's counter, time step or day (`YY-MM-DD`).
    pub due: String,
    /// Start of the time step as `YYYY-MM-DD HH:MM:SS` in UTC; empty for tokens without time steps.
    pub time: String,
    /// The OTP value, without a PIN.
    pub otp: Secret,
}

impl Client {
    /// Returns a token's next OTPs (`/gettoken/getmultiotp`). A policy may limit how many are returned.
    ///
    /// # Errors
    /// Status 404 if `/gettoken` is disabled on the server.
    pub async fn next_otps(&self, serial: &str, count: u32) -> Result<Vec<DueOtp>, ClientError> {
        #[derive(Deserialize)]
        struct Listing {
            #[serde(default)]
            otp: serde_json::Map<String, Value>,
        }
        let count = count.to_string();
        let reply = self.post("/gettoken/getmultiotp", &[("serial", serial), ("count", &count)]).await?;
        let Listing { otp } = reply.into_value()?;
        let mut values: Vec<DueOtp> = otp
            .into_iter()
            .map(|(due, value)| {
                let text = |name: &str| value.get(name).and_then(Value::as_str);
                let otp = value.as_str().or_else(|| text("otpval")).unwrap_or_default();
                DueOtp { due, time: text("time").unwrap_or_default().to_owned(), otp: Secret::from(otp) }
            })
            .collect();
        // JSON object members are unordered. Sort days as strings and everything else numerically.
        values
            .sort_by_key(|value| (lenient::to_integer(&Value::from(value.due.as_str())), value.due.clone()));
        Ok(values)
    }
}
