//! `/admin/invite`: links by which people set up a token.

use serde::Deserialize;

use crate::client::Client;
use crate::error::ClientError;
use crate::secret::Secret;
use crate::user::UserRef;

/// A token that somebody is to set up.
#[derive(Debug, Clone, Default)]
pub struct InviteRequest {
    /// Its owner.
    pub user: UserRef,
    /// `totp` if `None`.
    pub token_type: Option<String>,
    /// Its PIN.
    pub pin: Option<Secret>,
    /// Its description.
    pub description: Option<String>,
    /// Whether the server sends the link to the owner's address.
    pub send: bool,
}

/// A link that works once.
#[derive(Debug, Clone, Deserialize)]
pub struct TokenLink {
    /// The token that waits.
    pub serial: String,
    /// The link.
    #[serde(deserialize_with = "crate::secret::plain::deserialize")]
    pub link: Secret,
    /// When it ends, in ISO 8601.
    pub expires: String,
    /// Where it was sent; `None` if it was not.
    pub sent_to: Option<String>,
}

impl Client {
    /// Prepares a token, and makes the link by which its owner sets it up. LinOTP does not have this call.
    ///
    /// # Errors
    /// Transport and API errors.
    pub async fn invite_to_token(&self, request: &InviteRequest) -> Result<TokenLink, ClientError> {
        let optional = [
            ("type", request.token_type.as_deref()),
            ("pin", request.pin.as_ref().map(Secret::expose)),
            ("description", request.description.as_deref()),
            ("send", Some(if request.send { "true" } else { "false" })),
        ];
        let given = optional.into_iter().filter_map(|(name, value)| Some((name, value?)));
        let parameters: Vec<(&str, &str)> = request.user.parameters().chain(given).collect();
        self.post("/admin/invite", &parameters).await?.into_value()
    }
}
