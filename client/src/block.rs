//! `/admin/block` and `/admin/unblock`: keeps a user out of a realm.

use tessera_proto::UserBlock;

use crate::client::Client;
use crate::error::ClientError;
use crate::user::UserRef;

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
