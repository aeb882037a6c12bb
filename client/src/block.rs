//! `/admin/block` and `/admin/unblock`: keeps a user out of a realm.

use serde::{Deserialize, Serialize};

use crate::client::Client;
use crate::error::ClientError;
use crate::user::UserRef;

/// The result of [`Client::block_user`] or [`Client::unblock_user`].
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, Serialize)]
pub struct UserBlock {
    /// The login, as the resolver spells it.
    pub user: String,
    /// The realm in which the change applies.
    pub realm: String,
    /// The other realms that were changed too, because the request named none.
    #[serde(default)]
    pub also_realms: Vec<String>,
    /// False if the user was in that state already.
    pub changed: bool,
    /// The user's other realms, in which the opposite applies.
    pub other_realms: Vec<String>,
    /// The suspended tokens that work again.
    pub resumed_tokens: Vec<String>,
    /// The tokens that stay suspended, because they belong to an earlier holder of the user's ID.
    pub suspended_tokens: Vec<String>,
}

impl Client {
    /// Blocks a user in the named realm or in all, with or without tokens (Tessera only).
    pub async fn block_user(&self, user: &UserRef) -> Result<UserBlock, ClientError> {
        self.post("/admin/block", &user.parameters()).await?.into_value()
    }

    /// Lifts a block, and resumes the tokens that the user had under the login `same_as` (Tessera only).
    pub async fn unblock_user(
        &self,
        user: &UserRef,
        same_as: Option<&str>,
    ) -> Result<UserBlock, ClientError> {
        let mut parameters = user.parameters();
        parameters.extend(same_as.map(|login| ("same_as", login)));
        self.post("/admin/unblock", &parameters).await?.into_value()
    }
}
