//! `/admins`: local administrators, API keys and roles. LinOTP manages local administrators only on the command line.
//!
//! Requires a session with permission to read or write the system configuration. API keys are not accepted.

use tessera_core::decide::admins::api_key::ListApiKeys;
use tessera_core::decide::admins::local_accounts::{AddAdmin, AddAdminWithRole};
use tessera_core::decide::admins::roles::{
    HolderStatus, ListRoles, RoleEntry, RoleHolder, RoleParams, SetRole,
};
use tessera_core::decide::rollout::invite_admin::InviteAdmin;
use tessera_core::time::UnixMillis;
use tessera_proto as proto;

use crate::linotp::admin::init::token_link;
use crate::prelude::*;

pub(crate) async fn add(call: Call, request: proto::AddAdmin) -> Result<Reply, Failure> {
    let proto::AddAdmin { username, password, role, realms, password_only } = request;
    let holder = RoleHolder { username: Some(username.clone()), ..RoleHolder::default() };
    // A script with an unset variable must get an error, instead of an account without a role.
    let name = role.map(proto::RoleName::name).or(call.params.text("role")).map(str::to_owned);
    let account = AddAdmin { login: Some(username), password: Some(password) };
    call.run(AddAdminWithRole { account, role: RoleParams { name, realms }, password_only }).await?;
    reply_with_link(&call, true, holder).await
}

fn assignment(entry: RoleEntry) -> proto::RoleAssignment {
    let mut holder = RoleHolder::from(&entry.holder);
    let (holder_status, renamed_to) = match entry.status {
        HolderStatus::Present => ("present", None),
        HolderStatus::Renamed(login) => ("renamed", Some(login)),
        HolderStatus::Gone => ("gone", None),
        HolderStatus::Unknown => ("unknown", None),
    };
    holder.group = holder.group.map(|_| entry.holder.name().to_owned());
    proto::RoleAssignment {
        holder_status: holder_status.to_owned(),
        renamed_to,
        holder,
        role: entry.role.name().to_owned(),
        realms: entry.realms.iter().map(ToString::to_string).collect(),
        modified: entry.is_modified,
        other_policies: entry.other_policies.iter().map(ToString::to_string).collect(),
    }
}

pub(crate) async fn list_roles(call: Call, _: ListRoles) -> Result<Vec<proto::RoleAssignment>, Failure> {
    let entries = call.run(ListRoles).await?;
    Ok(entries.into_iter().map(assignment).collect())
}

pub(crate) async fn set_role(call: Call, request: proto::SetRole) -> Result<Reply, Failure> {
    let role = RoleParams { name: Some(request.role.name().to_owned()), realms: request.realms };
    let entry = call.run(SetRole { holder: request.holder, role }).await?;
    let holder = RoleHolder::from(&entry.holder);
    reply_with_link(&call, assignment(entry), holder).await
}

/// Adds the enrollment link for a new administrator who needs one.
async fn reply_with_link(call: &Call, value: impl Serialize, holder: RoleHolder) -> Result<Reply, Failure> {
    let invitation = call.run_as_action("admin/invite", InviteAdmin(holder)).await?;
    Ok(reply::success(value, 1, invitation.as_ref().map(token_link)))
}

pub(crate) async fn list_keys(call: Call, _: ListApiKeys) -> Result<Vec<proto::ApiKey>, Failure> {
    let keys = call.run(ListApiKeys).await?;
    let summaries = keys.iter().map(|(name, key)| proto::ApiKey {
        name: name.to_string(),
        scopes: key.scopes.iter().map(ToString::to_string).collect(),
        created: key.created_at.seconds(),
        created_by: key.created_by.to_string(),
        expires: key.expires_at.map(UnixMillis::seconds),
        invalidated: key.is_invalidated(),
    });
    Ok(summaries.collect())
}

pub(crate) async fn revoke_key(call: Call, request: proto::RevokeApiKey) -> Result<Reply, Failure> {
    let is_found = call.run(request).await?;
    Ok(reply::value(is_found).not_found_unless(is_found, "API key", "name"))
}
