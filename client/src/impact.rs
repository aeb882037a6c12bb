//! `/system/previewImpact`: what a change would do to the last week's logins (Tessera only).

use serde::{Deserialize, Serialize};

use crate::client::Client;
use crate::error::ClientError;
use crate::policy::Policy;

/// What a change would do to the last week's logins, assuming correct credentials.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Impact {
    /// One sentence in English.
    pub summary: String,
    /// The number of people whose logins were evaluated.
    pub evaluated: u64,
    /// False if there were no logins, or some were not evaluated. Empty `groups` then do not mean "no change".
    pub complete: bool,
    /// The most serious effects come first.
    pub groups: Vec<ImpactGroup>,
    /// Which logins were left out.
    pub notes: Vec<String>,
}

/// People whom a change affects in the same way.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ImpactGroup {
    /// `rejected`, `fewer_factors`, `admitted`, `forwarded`, `other_method`, `other_input` or `unknown`.
    pub effect: String,
    /// The application that they used.
    pub application: Option<String>,
    /// The RADIUS client that they used, if it belongs to no application.
    pub radius_client: Option<String>,
    /// One sentence in English.
    pub message: String,
    /// The number of people.
    pub count: u64,
    /// As `login@realm`. Empty for API keys.
    pub users: Vec<String>,
}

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
