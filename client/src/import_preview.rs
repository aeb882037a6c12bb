//! Dry runs of token and policy imports.

use serde::{Deserialize, Serialize};

use crate::client::Client;
use crate::error::ClientError;
use crate::impact::Impact;

/// A sample token from the start of an import file, as parsed by the server.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(default)]
pub struct PreviewedToken {
    /// One-based line number in the file.
    pub line: u64,
    /// The token's serial number.
    pub serial: String,
    /// The token type, such as `totp`.
    #[serde(rename = "type")]
    pub token_type: String,
    /// Number of digits in an OTP.
    pub digits: Option<u64>,
    /// The hash function.
    pub hash: String,
    /// Length of a time step, in seconds.
    pub time_step: Option<u64>,
    /// The OCRA suite, for `ocra2` tokens.
    pub suite: String,
    /// The initial counter.
    pub counter: Option<u64>,
    /// The user that the token would be assigned to.
    pub user: String,
    /// Whether the file specifies a PIN for the token.
    pub has_pin: bool,
}

/// The changes that a policy import would make, by policy name.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct PoliciesPreview {
    /// Policies that would be created.
    pub created: Vec<String>,
    /// Policies that would be changed.
    pub changed: Vec<String>,
    /// Policies that already match the file.
    pub unchanged: Vec<String>,
    /// Only if the import changes something.
    pub impact: Option<Impact>,
}

impl Client {
    /// Previews [`Self::import_policies`] (`/system/importPolicy` with `preview`).
    ///
    /// # Errors
    /// Transport and API errors; -311 with the reason if one of the policies is rejected.
    pub async fn preview_policies(&self, text: &str) -> Result<PoliciesPreview, ClientError> {
        self.slow_call(reqwest::Method::POST, "/system/importPolicy", &self.checked(&[("preview", text)]))
            .await?
            .into_value()
    }
}
