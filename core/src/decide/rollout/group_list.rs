//! Lists the groups of the realms whose users the caller may see.

use super::user_list::UserFilter;
use crate::decide::directory::groups::{self, GroupList};
use crate::decide::prelude::*;
use crate::resolver::roster::Freshness;

/// `admin/grouplist`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ListGroups {
    /// Empty for all realms.
    pub realm: String,
    pub freshness: Freshness,
}

impl Request for ListGroups {
    type Reply = GroupList;

    const NEEDS_READ_BARRIER: bool = true;
    const NEEDS_LONG_TIMEOUT: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<GroupList, Stop> {
        let names = UserFilter { realm: self.realm.clone(), ..UserFilter::default() }.realms(cx)?;
        let configuration = cx.view.configuration();
        let realms = names.iter().filter_map(|name| configuration.realms.get(name));
        let specs: BTreeSet<_> = realms.flat_map(|realm| realm.resolvers.iter().cloned()).collect();
        let list = groups::list(cx, &Vec::from_iter(specs), self.freshness)?;
        cx.audit.success = true;
        Ok(list)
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
        ListGroups { realm: self.realm.clone(), freshness: Freshness::BestEffort }.decide(cx)
    }
}
