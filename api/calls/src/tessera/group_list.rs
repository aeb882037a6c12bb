//! `GET /admin/grouplist`: lists directory groups.

use schemars::JsonSchema;
use serde::Serialize;
use tessera_api_http::call::Call;
use tessera_api_http::endpoint_doc::{Doc, Flag, Text, optional, value};
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{self, Reply};
use tessera_core::decide::rollout::group_list::ListGroups;
use tessera_core::resolver::roster::Freshness;
use tessera_core::user::ResolverName;

#[derive(Serialize, JsonSchema)]
struct DirectoryGroupList<'a> {
    groups: Vec<DirectoryGroup<'a>>,
    unavailable_resolvers: Vec<&'a str>,
    /// The resolvers that listed only some users or groups. Their member counts are lower bounds.
    truncated_resolvers: Vec<&'a str>,
}

#[derive(Serialize, JsonSchema)]
struct DirectoryGroup<'a> {
    name: &'a str,
    resolver: &'a str,
    /// Survives a rename if the directory has stable IDs.
    id: &'a str,
    /// In LDAP, the DN.
    full_name: &'a str,
    /// Includes the members of nested groups.
    members: usize,
}

pub(crate) const LIST: Doc =
    Doc::new("Lists directory groups with their member counts.", &[value::<DirectoryGroupList<'_>>()])
        .notes("Requires the `userlist` permission. Tessera extension.")
        .with_params(&[&[
            optional("realm", Text, "omit for all permitted realms"),
            optional("refresh", Flag, "reload the groups from the resolvers first"),
        ]])
        .listing();

pub(crate) async fn list(call: Call) -> Result<Reply, Failure> {
    let realm = call.params.text("realm").unwrap_or_default().to_owned();
    let freshness =
        if call.params.flag("refresh")? == Some(true) { Freshness::Current } else { Freshness::Cached };
    let list = call.run(ListGroups { realm, freshness }).await?;
    let groups = list.groups.iter().map(|listed| DirectoryGroup {
        name: &listed.group.name,
        resolver: listed.group.resolver.as_str(),
        id: &listed.group.id,
        full_name: &listed.full_name,
        members: listed.members,
    });
    Ok(reply::value(DirectoryGroupList {
        groups: groups.collect(),
        unavailable_resolvers: list.unavailable_resolvers.iter().map(ResolverName::as_str).collect(),
        truncated_resolvers: list.truncated_resolvers.iter().map(ResolverName::as_str).collect(),
    }))
}
