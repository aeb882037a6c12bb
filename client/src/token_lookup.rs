//! `/admin` and `/gettoken`: queries about tokens, copying a PIN or owner between tokens, and validity limits.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::Value;
use tessera_proto::Secret;

use crate::client::Client;
use crate::error::ClientError;
use crate::lenient;
use crate::transport::present;

/// The token that generates a given OTP, and its owner.
#[derive(Debug, Clone, PartialEq, Eq, Default, Deserialize)]
#[serde(default)]
pub struct OtpOwner {
    /// The token's serial; empty if no token matches.
    pub serial: String,
    /// The owner's login name, or empty.
    #[serde(rename = "user_login")]
    pub login: String,
    /// Specification of the owner's resolver, or empty.
    #[serde(rename = "user_resolver")]
    pub resolver: String,
}

/// The time step in which a time-based token generated an OTP.
#[derive(Debug, Clone, PartialEq, Eq, Default, Deserialize)]
#[serde(default)]
pub struct OtpMoment {
    /// The time step counter.
    pub counter: i64,
    /// Start of the time step (ISO 8601, UTC).
    pub time: String,
    /// Length of the time step, in seconds.
    pub span: i64,
}

/// A challenge issued for a token.
#[derive(Debug, Clone, PartialEq, Default, Deserialize)]
#[serde(default)]
pub struct TokenChallenge {
    /// The transaction id to send with the response.
    #[serde(rename = "transid")]
    pub transaction_id: String,
    /// The serial of the challenged token.
    #[serde(rename = "tokenserial")]
    pub serial: String,
    /// The message that was sent to the client.
    #[serde(rename = "challenge")]
    pub message: String,
    /// Creation time, as `YYYY-MM-DD HH:MM:SS`.
    pub timestamp: String,
    /// True if a response was received.
    #[serde(rename = "received_tan")]
    pub received: bool,
    /// True if the last response was correct.
    #[serde(rename = "valid_tan")]
    pub valid: bool,
    /// The challenge's state; its `status` field is `open` or `closed`.
    pub session: Value,
}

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
    /// Finds the token whose upcoming OTPs include this one (`/admin/getSerialByOtp`).
    ///
    /// # Errors
    /// Code 1200 if several tokens match.
    pub async fn token_by_otp(
        &self,
        otp: &str,
        token_type: Option<&str>,
        realm: Option<&str>,
    ) -> Result<Option<OtpOwner>, ClientError> {
        let parameters = present(&[("otp", Some(otp)), ("type", token_type), ("realm", realm)]);
        let found: OtpOwner = self.post("/admin/getSerialByOtp", &parameters).await?.into_lenient()?;
        Ok((!found.serial.is_empty()).then_some(found))
    }

    /// Finds the time at which a time-based token generated this OTP (`/admin/totp_lookup`), or `None` if
    /// there is no match.
    ///
    /// # Errors
    /// Code 1102 for an unknown serial.
    pub async fn otp_moment(
        &self,
        serial: &str,
        otp: &str,
        window: Option<&str>,
    ) -> Result<Option<OtpMoment>, ClientError> {
        let mut parameters = vec![("serial", serial), ("otp", otp)];
        parameters.extend(window.map(|window| ("window", window)));
        let reply = self.post("/admin/totp_lookup", &parameters).await?;
        if !reply.flag()? {
            return Ok(None);
        }
        let detail = reply.detail.clone().unwrap_or_default();
        lenient::read(detail).map(Some).map_err(|_| reply.invalid("unexpected `detail`"))
    }

    /// Returns the resolver's attributes for a token's owner (`/admin/getTokenOwner`); empty if the token is
    /// unassigned.
    ///
    /// # Errors
    /// Code 1102 for an unknown serial.
    pub async fn token_owner(&self, serial: &str) -> Result<BTreeMap<String, String>, ClientError> {
        self.get("/admin/getTokenOwner", &[("serial", serial)]).await?.into_lenient()
    }

    /// Lists a token's challenges, newest first (`/admin/checkstatus`). Set `closed` to include those that
    /// can no longer be answered.
    pub async fn token_challenges(
        &self,
        serial: &str,
        closed: bool,
    ) -> Result<Vec<TokenChallenge>, ClientError> {
        #[derive(Deserialize)]
        struct StatusReply {
            #[serde(default)]
            values: BTreeMap<String, TokenChallenges>,
        }
        #[derive(Deserialize)]
        struct TokenChallenges {
            #[serde(default)]
            challenges: BTreeMap<String, TokenChallenge>,
        }
        let open = if closed { "true" } else { "false" };
        let found: StatusReply =
            self.get("/admin/checkstatus", &[("serial", serial), ("open", open)]).await?.into_lenient()?;
        let mut all: Vec<TokenChallenge> =
            found.values.into_values().flat_map(|token| token.challenges.into_values()).collect();
        all.sort_by(|a, b| b.timestamp.cmp(&a.timestamp));
        Ok(all)
    }

    /// Copies the PIN of one token to another (`/admin/copyTokenPin`).
    ///
    /// # Errors
    /// Code 1102 for an unknown serial.
    pub async fn copy_token_pin(&self, from: &str, to: &str) -> Result<(), ClientError> {
        self.post("/admin/copyTokenPin", &[("from", from), ("to", to)]).await.map(|_| ())
    }

    /// Copies the owner and realms of one token to another (`/admin/copyTokenUser`).
    ///
    /// # Errors
    /// Code 1102 for an unknown serial.
    pub async fn copy_token_owner(&self, from: &str, to: &str) -> Result<(), ClientError> {
        self.post("/admin/copyTokenUser", &[("from", from), ("to", to)]).await.map(|_| ())
    }

    /// Sets usage limits on tokens, such as `validityPeriodEnd` or `countAuthMax` (`/admin/setValidity`). Unknown
    /// serials are skipped.
    pub async fn limit_tokens(&self, serials: &[&str], limits: &[(&str, &str)]) -> Result<(), ClientError> {
        let mut parameters: Vec<(&str, &str)> = serials.iter().map(|serial| ("tokens[]", *serial)).collect();
        parameters.extend_from_slice(limits);
        self.post("/admin/setValidity", &parameters).await.map(|_| ())
    }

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
