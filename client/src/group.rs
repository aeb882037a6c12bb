//! `/admin/grouplist`: directory groups (Tessera only).

use reqwest::Method;
use serde::{Deserialize, Serialize};

use crate::client::Client;
use crate::error::ClientError;

/// A group in a directory.
#[derive(Debug, Clone, Deserialize, Serialize)]
pub struct DirectoryGroup {
    /// The current name.
    pub name: String,
    /// The resolver that lists the group.
    pub resolver: String,
    /// Survives a rename if the directory has stable IDs.
    pub id: String,
    /// In LDAP, the DN.
    pub full_name: String,
    /// The number of members, including those of nested groups.
    pub members: u64,
}

/// The reply of [`Client::groups`].
#[derive(Debug, Clone, Deserialize, Serialize)]
pub struct GroupList {
    /// The groups, sorted by name.
    pub groups: Vec<DirectoryGroup>,
    /// The resolvers whose groups are missing.
    pub unavailable_resolvers: Vec<String>,
    /// The resolvers that listed only some users or groups.
    pub truncated_resolvers: Vec<String>,
}

impl Client {
    /// Reads the groups of one realm, or of all permitted realms, from their directories.
    pub async fn groups(&self, realm: Option<&str>) -> Result<GroupList, ClientError> {
        let parameters = [("realm", realm.unwrap_or_default()), ("refresh", "true")];
        self.slow_call(Method::GET, "/admin/grouplist", &parameters).await?.into_value()
    }
}
