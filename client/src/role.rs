//! `/admins/roles`: administrator roles, and how policies affect the caller's own permissions (Tessera only).

use std::collections::BTreeMap;

use tessera_proto::{RoleAssignment, RoleHolder, TokenLink};

use crate::client::Client;
use crate::error::ClientError;
use crate::policy::Policy;
use tessera_proto::Secret;

/// A predefined set of administrative permissions.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Role {
    /// Has every permission.
    Owner,
    /// Manages tokens and reads the configuration.
    Administrator,
    /// Unlocks, replaces and enrolls tokens.
    HelpDesk,
    /// Has read-only access.
    Auditor,
}

impl Role {
    /// Returns the name used in the API.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Owner => "owner",
            Self::Administrator => "administrator",
            Self::HelpDesk => "helpdesk",
            Self::Auditor => "auditor",
        }
    }
}

fn holder_parameters(RoleHolder { username, group, resolver, api_key }: &RoleHolder) -> Vec<(&str, &str)> {
    let all = [("username", username), ("group", group), ("resolver", resolver), ("api_key", api_key)];
    all.into_iter().filter_map(|(name, value)| Some((name, value.as_deref()?))).collect()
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

fn realm_list(realms: &[&str]) -> String {
    if realms.is_empty() { "*".to_owned() } else { realms.join(",") }
}

impl Client {
    /// Creates a local administrator (`/admins/add`), and returns the link with which they enroll a token. An empty list of
    /// realms means all realms. `password_only` exempts a plugin's account from needing a token.
    pub async fn add_admin(
        &self,
        login: &str,
        password: &Secret,
        role: Option<(Role, &[&str])>,
        password_only: bool,
    ) -> Result<Option<TokenLink>, ClientError> {
        let role = role.map(|(role, realms)| (role.name(), realm_list(realms)));
        let mut parameters = vec![("username", login), ("password", password.expose())];
        parameters.extend(role.iter().flat_map(|(role, realms)| [("role", *role), ("realms", realms)]));
        parameters.extend(password_only.then_some(("password_only", "true")));
        self.take_link(&mut self.post("/admins/add", &parameters).await?)
    }

    /// Lists the assigned roles (`/admins/roles`).
    pub async fn list_roles(&self) -> Result<Vec<RoleAssignment>, ClientError> {
        self.get("/admins/roles", &[]).await?.into_value()
    }

    /// Assigns a role, replacing any previous one (`/admins/roles/set`). An empty list of realms means all realms.
    /// Also returns an enrollment link if the holder needs a token.
    pub async fn set_role(
        &self,
        holder: &RoleHolder,
        role: Role,
        realms: &[&str],
    ) -> Result<(RoleAssignment, Option<TokenLink>), ClientError> {
        let realms = realm_list(realms);
        let mut parameters = holder_parameters(holder);
        parameters.extend([("role", role.name()), ("realms", &realms)]);
        let mut reply = self.post("/admins/roles/set", &parameters).await?;
        let link = self.take_link(&mut reply)?;
        Ok((reply.into_value()?, link))
    }

    /// Removes a role (`/admins/roles/remove`). Returns false if the holder had none.
    pub async fn remove_role(&self, holder: &RoleHolder) -> Result<bool, ClientError> {
        self.post("/admins/roles/remove", &holder_parameters(holder)).await?.flag()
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
