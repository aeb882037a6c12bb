//! `GET /admin/grouplist`: lists directory groups.

use tessera_api_http::call::Call;
use tessera_api_http::endpoint_doc::{Doc, Flag, Text, optional, value};
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{self, Reply};
use tessera_core::decide::rollout::group_list::ListGroups;
use tessera_core::resolver::roster::Freshness;
use tessera_proto as proto;

pub(crate) const LIST: Doc =
    Doc::new("Lists directory groups with their member counts.", &[value::<proto::GroupList>()])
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
    let groups = list.groups.iter().map(|listed| proto::DirectoryGroup {
        name: listed.group.name.to_string(),
        resolver: listed.group.resolver.to_string(),
        id: listed.group.id.to_string(),
        full_name: listed.full_name.to_string(),
        members: listed.members,
    });
    Ok(reply::value(proto::GroupList {
        groups: groups.collect(),
        unavailable_resolvers: list.unavailable_resolvers.iter().map(ToString::to_string).collect(),
        truncated_resolvers: list.truncated_resolvers.iter().map(ToString::to_string).collect(),
    }))
}
