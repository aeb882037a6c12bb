//! Lists the groups of the realms whose users the caller may see.

use tessera_proto::{self as proto, ListGroups};

use super::user_list::UserFilter;
use crate::decide::directory::groups::{self, GroupList};
use crate::decide::prelude::*;
use crate::resolver::roster::Freshness;

/// `realm` is empty for all realms.
fn list(cx: &mut Context<'_>, realm: &str, freshness: Freshness) -> Result<GroupList, Stop> {
    let names = UserFilter { realm: realm.to_owned(), ..UserFilter::default() }.realms(cx)?;
    let configuration = cx.view.configuration();
    let realms = names.iter().filter_map(|name| configuration.realms.get(name));
    let specs: BTreeSet<_> = realms.flat_map(|realm| realm.resolvers.iter().cloned()).collect();
    let list = groups::list(cx, &Vec::from_iter(specs), freshness)?;
    cx.audit.success = true;
    Ok(list)
}

impl Request for ListGroups {
    type Reply = proto::GroupList;

    const NEEDS_READ_BARRIER: bool = true;
    const NEEDS_LONG_TIMEOUT: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<proto::GroupList, Stop> {
        let freshness = if self.refresh { Freshness::Current } else { Freshness::Cached };
        let list = list(cx, self.realm.as_deref().unwrap_or_default(), freshness)?;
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
}

/// Like [`ListGroups`], for forms that reload while they are edited. Does not wait for a slow directory.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SuggestGroups {
    pub realm: String,
}

impl Request for SuggestGroups {
    type Reply = GroupList;

    const AUDITED: bool = false;
    const NEEDS_READ_BARRIER: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<GroupList, Stop> {
        list(cx, &self.realm, Freshness::BestEffort)
    }
}
