//! Dry runs of token and policy imports.

use serde::{Deserialize, Serialize};
use tessera_proto::PoliciesPreview;

use crate::client::Client;
use crate::error::ClientError;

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

impl Client {
    /// Previews [`Self::import_policies`] (`/system/importPolicy` with `preview`).
    ///
    /// # Errors
    /// Code -311 with the reason if one of the policies is rejected.
    pub async fn preview_policies(&self, text: &str) -> Result<PoliciesPreview, ClientError> {
        self.slow_call(reqwest::Method::POST, "/system/importPolicy", &self.checked(&[("preview", text)]))
            .await?
            .into_value()
    }
}
