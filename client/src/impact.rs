//! Previews of a change: what it would do to the last week's logins, and to the caller's own permissions (Tessera only).

use std::collections::BTreeMap;

use tessera_proto::Impact;

use crate::client::Client;
use crate::error::ClientError;
use crate::policy::Policy;

/// A change for [`Client::preview_impact`].
#[derive(Debug, Clone, Copy)]
pub enum DraftChange<'a> {
    /// Creates or replaces a policy.
    SetPolicy(&'a Policy),
    /// Deletes the policies with these names.
    DeletePolicies(&'a [String]),
    /// Gives a realm the resolvers with these full specifications.
    SetRealm(&'a str, &'a [&'a str]),
    /// Deletes a realm.
    DeleteRealm(&'a str),
    /// Sets or clears the default realm.
    SetDefaultRealm(Option<&'a str>),
}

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
    /// Evaluates a change without storing it. `enforce` is as in [`Self::set_policy`].
    pub async fn preview_impact(
        &self,
        change: DraftChange<'_>,
        enforce: bool,
    ) -> Result<Impact, ClientError> {
        let list;
        let (call, mut parameters) = match change {
            DraftChange::SetPolicy(policy) => ("setPolicy", policy.parameters()),
            DraftChange::DeletePolicies(names) => {
                list = names.join(",");
                ("delPolicy", vec![("name", list.as_str())])
            }
            DraftChange::SetRealm(name, resolvers) => {
                list = resolvers.join(",");
                ("setRealm", vec![("realm", name), ("resolvers", list.as_str())])
            }
            DraftChange::DeleteRealm(name) => ("delRealm", vec![("realm", name)]),
            DraftChange::SetDefaultRealm(name) => {
                ("setDefaultRealm", vec![("realm", name.unwrap_or_default())])
            }
        };
        parameters.push(("change", call));
        parameters.extend(enforce.then_some(("enforce", "true")));
        self.slow_call(reqwest::Method::POST, "/system/previewImpact", &self.checked(&parameters))
            .await?
            .into_value()
    }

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
