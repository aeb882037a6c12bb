//! `/system/previewImpact`: what a change would do to the last week's logins (Tessera only).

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
}
