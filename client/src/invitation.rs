//! `/admin/invite`: enrollment links that let users set up their own token.

use tessera_proto::TokenLink;

use crate::client::Client;
use crate::error::ClientError;
use crate::transport::present;
use crate::user::UserParameters as _;
use tessera_proto::Secret;
use tessera_proto::UserRef;

/// The parameters of an enrollment invitation.
#[derive(Debug, Clone, Default)]
pub struct InviteRequest {
    /// The user who will own the token.
    pub user: UserRef,
    /// The token type; `totp` if `None`.
    pub token_type: Option<String>,
    /// The token's initial PIN.
    pub pin: Option<Secret>,
    /// A free-form description for the token.
    pub description: Option<String>,
    /// Whether the server sends the link to the owner's address.
    pub send: bool,
}

impl Client {
    /// Creates a pending token and an enrollment link for its owner (`/admin/invite`, Tessera only).
    pub async fn invite_to_token(&self, request: &InviteRequest) -> Result<TokenLink, ClientError> {
        let optional = present(&[
            ("type", request.token_type.as_deref()),
            ("pin", request.pin.as_ref().map(Secret::expose)),
            ("description", request.description.as_deref()),
            ("send", Some(if request.send { "true" } else { "false" })),
        ]);
        let parameters = [request.user.parameters(), optional].concat();
        Ok(self.completed(self.post("/admin/invite", &parameters).await?.into_value()?))
    }

    /// A cluster without a public URL returns only the path.
    pub(crate) fn completed(&self, mut invitation: TokenLink) -> TokenLink {
        if let Some(url) = self.first_url().filter(|_| invitation.link.expose().starts_with('/')) {
            invitation.link =
                Secret::new(format!("{}{}", url.trim_end_matches('/'), invitation.link.expose()));
        }
        invitation
    }
}
