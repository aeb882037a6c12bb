//! `/admins`: local administrators and API keys (Tessera only).

use tessera_proto::{Administrator, ApiKey, NewApiKey};

use crate::client::Client;
use crate::error::ClientError;
use tessera_proto::Secret;

impl Client {
    /// Lists the login names of the local administrators (`/admins/list`).
    pub async fn list_admins(&self) -> Result<Vec<String>, ClientError> {
        let admins: Vec<Administrator> = self.get("/admins/list", &[]).await?.into_value()?;
        Ok(admins.into_iter().map(|admin| admin.username).collect())
    }

    /// Sets a local administrator's password, which ends their sessions (`/admins/password`).
    pub async fn set_admin_password(&self, login: &str, password: &Secret) -> Result<(), ClientError> {
        let parameters = [("username", login), ("password", password.expose())];
        self.post("/admins/password", &parameters).await.map(|_| ())
    }

    /// Changes the password of the logged-in local administrator, which ends their sessions (`/tools/setPassword`).
    pub async fn change_own_password(&self, current: &Secret, new: &Secret) -> Result<(), ClientError> {
        let parameters = [("old_password", current.expose()), ("new_password", new.expose())];
        self.post("/tools/setPassword", &parameters).await.map(|_| ())
    }

    /// Removes a local administrator, unless they are the last one (`/admins/remove`).
    pub async fn remove_admin(&self, login: &str) -> Result<(), ClientError> {
        self.post("/admins/remove", &[("username", login)]).await.map(|_| ())
    }

    /// Lists the API keys, including those that a restore has ended (`/admins/keys`).
    pub async fn list_api_keys(&self) -> Result<Vec<ApiKey>, ClientError> {
        self.get("/admins/keys", &[]).await?.into_value()
    }

    /// Creates an API key (`/admins/keys/create`). It expires after `lifetime` seconds, or never if `None`.
    pub async fn create_api_key(
        &self,
        name: &str,
        scopes: &[String],
        lifetime: Option<u64>,
    ) -> Result<NewApiKey, ClientError> {
        let (scopes, lifetime) = (scopes.join(","), lifetime.map(|lifetime| lifetime.to_string()));
        let mut parameters = vec![("name", name), ("scope", &*scopes)];
        parameters.extend(lifetime.as_deref().map(|lifetime| ("lifetime", lifetime)));
        self.post("/admins/keys/create", &parameters).await?.into_value()
    }

    /// Revokes an API key (`/admins/keys/revoke`). Returns false if no key has this name.
    pub async fn revoke_api_key(&self, name: &str) -> Result<bool, ClientError> {
        self.post("/admins/keys/revoke", &[("name", name)]).await?.flag()
    }
}
