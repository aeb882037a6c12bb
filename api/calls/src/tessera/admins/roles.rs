//! `/admins/roles`: the roles of administrators, directory groups and API keys.

use serde::Serialize;
use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{self, Reply};
use tessera_core::decide::admins::roles::{
    HolderStatus, ListRoles, RoleEntry, RoleHolder, RoleParams, SetRole,
};
use tessera_core::decide::rollout::invite_admin::InviteAdmin;
use tessera_proto as proto;

use crate::linotp::admin::init::token_link;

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

pub(crate) async fn list(call: Call, _: proto::ListRoles) -> Result<Vec<proto::RoleAssignment>, Failure> {
    let entries = call.run(ListRoles).await?;
    Ok(entries.into_iter().map(assignment).collect())
}

pub(crate) async fn set(call: Call, request: proto::SetRole) -> Result<Reply, Failure> {
    let role = RoleParams { name: Some(request.role.name().to_owned()), realms: request.realms };
    let entry = call.run(SetRole { holder: request.holder, role }).await?;
    let holder = RoleHolder::from(&entry.holder);
    reply_with_link(&call, assignment(entry), holder).await
}

/// Adds the enrollment link for a new administrator who needs one.
pub(super) async fn reply_with_link(
    call: &Call,
    value: impl Serialize,
    holder: RoleHolder,
) -> Result<Reply, Failure> {
    let invitation = call.run_as_action("admin/invite", InviteAdmin(holder)).await?;
    Ok(reply::success(value, 1, invitation.as_ref().map(token_link)))
}
