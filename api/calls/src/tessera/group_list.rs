//! `GET /admin/grouplist`: lists directory groups.

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_core::decide::rollout::group_list::ListGroups;
use tessera_core::resolver::roster::Freshness;
use tessera_proto as proto;

pub(crate) async fn list(call: Call, request: proto::ListGroups) -> Result<proto::GroupList, Failure> {
    let realm = request.realm.unwrap_or_default();
    let freshness = if request.refresh { Freshness::Current } else { Freshness::Cached };
    let list = call.run(ListGroups { realm, freshness }).await?;
    let groups = list.groups.iter().map(|listed| proto::DirectoryGroup {
        name: listed.group.name.to_string(),
        resolver: listed.group.resolver.to_string(),
        id: listed.group.id.to_string(),
        full_name: listed.full_name.to_string(),
        members: listed.members,
    });
    Ok(proto::GroupList {
        groups: groups.collect(),
        unavailable_resolvers: list.unavailable_resolvers.iter().map(ToString::to_string).collect(),
        truncated_resolvers: list.truncated_resolvers.iter().map(ToString::to_string).collect(),
    })
}
