//! Changes to a selection of tokens, which can also affect a user who has none.

use serde::Deserialize;

use crate::client::Client;
use crate::error::ClientError;
use crate::token::TokenSelector;

/// What [`Client::change_tokens`] does.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TokenAction {
    /// `/admin/remove`
    Remove,
    /// `/admin/enable`
    Enable,
    /// `/admin/disable`
    Disable,
    /// `/admin/reset`
    Reset,
    /// `/admin/unassign`, which takes only a serial
    Unassign,
}

/// What a call has changed for a user who has no token in the realm. Tessera extension.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum UserChange {
    /// The user's forwarded logins are blocked.
    Blocked,
    /// The user's forwarded logins are no longer blocked.
    Unblocked,
    /// A former token no longer rules out the exemptions for users without a token.
    RequirementLifted,
    /// A change that this version of the client does not know.
    #[serde(other)]
    Other,
}

/// The result of [`Client::change_tokens`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ChangedTokens {
    /// The number of tokens affected.
    pub count: u64,
    /// Reported only if `count` is 0.
    pub user_change: Option<UserChange>,
}

impl Client {
    /// Removes, enables, disables, resets or unassigns tokens.
    pub async fn change_tokens(
        &self,
        action: TokenAction,
        selector: &TokenSelector,
    ) -> Result<ChangedTokens, ClientError> {
        let parameters = selector.parameters();
        let reply = match action {
            TokenAction::Remove => self.post_undoable("/admin/remove", &parameters).await?,
            TokenAction::Enable => self.post("/admin/enable", &parameters).await?,
            TokenAction::Disable => self.post_undoable("/admin/disable", &parameters).await?,
            TokenAction::Reset => self.post("/admin/reset", &parameters).await?,
            TokenAction::Unassign => {
                self.unassign_token(selector.serial.as_deref().unwrap_or_default()).await?;
                return Ok(ChangedTokens { count: 1, user_change: None });
            }
        };
        let reported = reply.detail.as_ref().and_then(|detail| detail.get("user_change"));
        let user_change = reported.and_then(|name| UserChange::deserialize(name).ok());
        Ok(ChangedTokens { count: reply.count()?, user_change })
    }

    /// Removes tokens (`/admin/remove`); returns the number of tokens affected.
    ///
    /// # Errors
    /// Code 1102 for an unknown serial.
    pub async fn remove_tokens(&self, selector: &TokenSelector) -> Result<u64, ClientError> {
        Ok(self.change_tokens(TokenAction::Remove, selector).await?.count)
    }

    /// Enables tokens (`/admin/enable`); returns the number of tokens affected.
    pub async fn enable_tokens(&self, selector: &TokenSelector) -> Result<u64, ClientError> {
        Ok(self.change_tokens(TokenAction::Enable, selector).await?.count)
    }

    /// Disables tokens (`/admin/disable`); returns the number of tokens affected.
    pub async fn disable_tokens(&self, selector: &TokenSelector) -> Result<u64, ClientError> {
        Ok(self.change_tokens(TokenAction::Disable, selector).await?.count)
    }

    /// Resets fail counters to 0 (`/admin/reset`); returns the number of tokens.
    pub async fn reset_tokens(&self, selector: &TokenSelector) -> Result<u64, ClientError> {
        Ok(self.change_tokens(TokenAction::Reset, selector).await?.count)
    }
}
