//! `/admins/roles`: the roles of administrators, directory groups and API keys.

use serde::Serialize;
use tessera_api_http::call::Call;
use tessera_api_http::endpoint_doc::{
    Doc, List, OneOf, Param, ParamType, Text, optional, required, value, value_with_detail,
};
use tessera_api_http::error::Failure;
use tessera_api_http::params::Params;
use tessera_api_http::reply::{self, Reply};
use tessera_api_ops::role_params::holder;
use tessera_core::decide::admins::roles::{
    HolderParams, HolderStatus, ListRoles, RemoveRole, RoleEntry, RoleParams, SetRole,
};
use tessera_core::decide::rollout::invite_admin::InviteAdmin;
use tessera_proto as proto;

use crate::linotp::admin::invite::token_link;
pub(super) const ROLE_NAMES: ParamType = OneOf(&["owner", "administrator", "helpdesk", "auditor"]);
pub(super) const REALMS: Param =
    optional("realms", List, "the realms that the role is limited to; omit for all");
const HOLDER: &[Param] = &[
    optional(
        "username",
        Text,
        "a local administrator; with `resolver`, one of its users, or `*` for all of them",
    ),
    optional("group", Text, "the name, DN or ID of a directory group; requires `resolver`"),
    optional("resolver", Text, "the resolver of the user or group"),
    optional("api_key", Text, "the name of an API key"),
];

fn assignment(entry: RoleEntry) -> proto::RoleAssignment {
    let HolderParams { username, group, resolver, api_key } = HolderParams::from(&entry.holder);
    let (holder_status, renamed_to) = match entry.status {
        HolderStatus::Present => ("present", None),
        HolderStatus::Renamed(login) => ("renamed", Some(login)),
        HolderStatus::Gone => ("gone", None),
        HolderStatus::Unknown => ("unknown", None),
    };
    let group = group.map(|_| entry.holder.name().to_owned());
    proto::RoleAssignment {
        holder_status: holder_status.to_owned(),
        renamed_to,
        holder: proto::RoleHolder { username, group, resolver, api_key },
        role: entry.role.name().to_owned(),
        realms: entry.realms.iter().map(ToString::to_string).collect(),
        modified: entry.is_modified,
        other_policies: entry.other_policies.iter().map(ToString::to_string).collect(),
    }
}

/// Keeps empty parameters, so that a script with an unset variable gets an error instead of granting everything.
pub(super) fn role_params(params: &Params) -> RoleParams {
    RoleParams {
        name: params.has("role").then(|| params.text("role").unwrap_or_default().to_owned()),
        realms: params.has("realms").then(|| params.list("realms")),
    }
}

pub(crate) const LIST: Doc = Doc::new("Lists the assigned roles.", &[value::<Vec<proto::RoleAssignment>>()]);

pub(crate) async fn list(call: Call) -> Result<Reply, Failure> {
    let entries = call.run(ListRoles).await?;
    Ok(reply::value(entries.into_iter().map(assignment).collect::<Vec<_>>()))
}

pub(crate) const SET: Doc = Doc::new(
    "Assigns a role, replacing the holder's previous role.",
    &[value_with_detail::<proto::RoleAssignment, proto::TokenLink>()],
)
.with_params(&[HOLDER, &[required("role", ROLE_NAMES, "the role"), REALMS]])
.notes("Other administrators keep their permissions. The resolver is added to the admin realm if necessary. For an account that needs a token and has none, `detail` has an enrollment link.");

pub(crate) async fn set(call: Call) -> Result<Reply, Failure> {
    let entry = call.run(SetRole { holder: holder(&call.params), role: role_params(&call.params) }).await?;
    let holder = HolderParams::from(&entry.holder);
    reply_with_link(&call, assignment(entry), holder).await
}

/// Adds the enrollment link for a new administrator who needs one.
pub(super) async fn reply_with_link(
    call: &Call,
    value: impl Serialize,
    holder: HolderParams,
) -> Result<Reply, Failure> {
    let invitation = call.run_as_action("admin/invite", InviteAdmin(holder)).await?;
    Ok(reply::success(value, 1, invitation.as_ref().map(token_link)))
}

pub(crate) const REMOVE: Doc =
    Doc::new("Removes a role. Returns false if the holder had none.", &[value::<bool>()])
        .with_params(&[HOLDER]);

pub(crate) async fn remove(call: Call) -> Result<Reply, Failure> {
    Ok(reply::value(call.run(RemoveRole(holder(&call.params))).await?))
}
