//! How a change to the policies affects the caller's own permissions (Tessera only).

use std::collections::BTreeMap;

use crate::client::Client;
use crate::error::ClientError;
use crate::policy::Policy;

/// A planned change to the policies.
#[derive(Debug, Clone, Copy)]
pub enum PolicyChange<'a> {
    /// Creates or replaces a policy.
    Set(&'a Policy),
    /// Deletes the policies with these names.
    Delete(&'a [&'a str]),
    /// Imports a policy file with these contents.
    Import(&'a str),
}

impl Client {
    /// Returns the permissions that the caller would lose through a change, by scope (`/system/previewLostRights`).
    pub async fn preview_lost_rights(
        &self,
        change: PolicyChange<'_>,
    ) -> Result<BTreeMap<String, Vec<String>>, ClientError> {
        let deleted;
        let parameters = match change {
            PolicyChange::Set(policy) => policy.parameters(),
            PolicyChange::Import(text) => vec![("import", text)],
            PolicyChange::Delete(names) => {
                deleted = names.join(",");
                vec![("delete", deleted.as_str())]
            }
        };
        self.post("/system/previewLostRights", &parameters).await?.into_value()
    }
}
