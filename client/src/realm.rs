//! `/system`: realms.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::client::Client;
use crate::error::ClientError;
use crate::lenient;
use crate::reply::Reply;

/// A named group of resolvers.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Realm {
    /// The realm name, in lowercase.
    #[serde(rename(deserialize = "realmname"))]
    pub name: String,
    /// Full specifications of the realm's resolvers, in search order.
    #[serde(rename(deserialize = "useridresolver"), deserialize_with = "lenient::strings")]
    pub resolvers: Vec<String>,
    /// True for the default realm.
    #[serde(rename = "default")]
    pub is_default: bool,
    /// True for the administrators' realm.
    #[serde(rename = "admin")]
    pub is_admin: bool,
    /// The realm's other names. LinOTP reports none.
    pub aliases: Vec<String>,
}

impl Client {
    /// Lists the realms, sorted by name (`/system/getRealms`).
    pub async fn list_realms(&self) -> Result<Vec<Realm>, ClientError> {
        realms(self.get("/system/getRealms", &[]).await?)
    }

    /// Creates or replaces a realm (`/system/setRealm`), given full resolver specifications.
    ///
    /// # Errors
    /// Code -311 for unknown resolvers.
    pub async fn set_realm(&self, name: &str, resolvers: &[&str]) -> Result<(), ClientError> {
        let resolvers = resolvers.join(",");
        let reply = self
            .post("/system/setRealm", &self.checked(&[("realm", name), ("resolvers", &resolvers)]))
            .await?;
        reply.expect_true()
    }

    /// Adds and removes aliases (`/system/changeRealmAliases`, Tessera only). Returns the realm's aliases.
    pub async fn change_realm_aliases(
        &self,
        name: &str,
        add: &[&str],
        remove: &[&str],
    ) -> Result<Vec<String>, ClientError> {
        let (add, remove) = (add.join(","), remove.join(","));
        self.post("/system/changeRealmAliases", &[("realm", name), ("add", &add), ("remove", &remove)])
            .await?
            .into_value()
    }

    /// Deletes a realm (`/system/delRealm`). Returns false if it does not exist.
    pub async fn delete_realm(&self, name: &str) -> Result<bool, ClientError> {
        let reply = self.post("/system/delRealm", &[("realm", name)]).await?;
        let result = reply.value.pointer("/delRealm/result").map(lenient::to_flag);
        result.ok_or_else(|| reply.invalid("missing `delRealm.result`"))
    }

    /// Makes a realm the default (`/system/setDefaultRealm`). Returns false if it does not exist.
    pub async fn set_default_realm(&self, name: &str) -> Result<bool, ClientError> {
        self.post("/system/setDefaultRealm", &[("realm", name)]).await?.flag()
    }

    /// Clears the default realm. Requests must then specify the user's realm.
    pub async fn clear_default_realm(&self) -> Result<(), ClientError> {
        self.post("/system/setDefaultRealm", &[]).await.map(|_| ())
    }

    /// Returns the default realm (`/system/getDefaultRealm`).
    pub async fn default_realm(&self) -> Result<Option<Realm>, ClientError> {
        // If there is no default realm, the server returns all realms, so check each realm's default flag.
        let realms = realms(self.get("/system/getDefaultRealm", &[]).await?)?;
        Ok(realms.into_iter().find(|realm| realm.is_default))
    }
}

fn realms(reply: Reply) -> Result<Vec<Realm>, ClientError> {
    let by_name: BTreeMap<String, Realm> = reply.into_lenient()?;
    Ok(by_name.into_iter().map(|(name, realm)| Realm { name, ..realm }).collect())
}
