//! Dry runs of token, user and policy imports.

use serde::{Deserialize, Serialize};

use crate::client::{Client, upload_body};
use crate::error::ClientError;
use crate::impact::Impact;
use crate::transport::{Payload, Request};
use crate::user::{ImportedUsers, UserRow};

/// A sample token from the start of an import file, as parsed by the server.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(default)]
#[non_exhaustive]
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

/// The changes that a user import would make.
#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct UsersPreview {
    /// The users, grouped by type of change.
    #[serde(flatten)]
    pub changes: ImportedUsers,
    /// The first few users as parsed by the server, for checking the column mapping.
    pub first: Vec<UserRow>,
    /// The columns that have values but were dismissed.
    pub ignored_columns: Vec<String>,
}

/// The changes that a policy import would make, by policy name.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(default)]
#[non_exhaustive]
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
    /// Previews [`Self::import_users`] with the same parameters (`/tools/import_users` with `dryrun`).
    pub async fn preview_users(
        &self,
        parameters: &[(&str, &str)],
        file_name: &str,
        content: &[u8],
    ) -> Result<UsersPreview, ClientError> {
        let mut parameters: Vec<(&str, &str)> =
            parameters.iter().filter(|(name, _)| *name != "dryrun").copied().collect();
        parameters.push(("dryrun", "true"));
        self.import_users_with_report(&parameters, file_name, content).await
    }

    /// Like [`Self::import_users`], but also returns the ignored columns.
    pub async fn import_users_with_report(
        &self,
        parameters: &[(&str, &str)],
        file_name: &str,
        content: &[u8],
    ) -> Result<UsersPreview, ClientError> {
        let (content_type, bytes) = upload_body(parameters, file_name, content)?;
        let payload = Payload::Body { content_type: &content_type, bytes: &bytes };
        self.send_slow(Request::post("/tools/import_users", payload)).await?.into_value()
    }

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
