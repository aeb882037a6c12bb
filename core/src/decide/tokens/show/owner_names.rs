//! Looks up owner names with as few resolver queries as possible.
//!
//! Only the displayed fields are kept, because a resolver may return a kilobyte per user and a large list has hundreds
//! of thousands of owners.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::context::Context;
use crate::decide::directory::user::{search_users, users_by_id};
use crate::decision::Stop;
use crate::facts::{LongList, SerialPage};
use crate::user::{ResolverSpec, UserEntry, UserId};

/// Maximum number of users per resolver to look up by ID. Above this, all users are listed in one query, which the
/// server may truncate.
pub(super) const ID_LOOKUPS_MAX: usize = 1000;

#[derive(Debug, Default)]
pub(super) struct OwnerIds(pub(super) BTreeMap<ResolverSpec, BTreeSet<UserId>>);

impl OwnerIds {
    pub(super) fn add(&mut self, resolver: &str, user_id: &str) {
        // Most lists have one or two resolvers, and a linear search avoids copying the name for each owner.
        let known = self.0.iter_mut().find(|(spec, _)| spec.as_str() == resolver);
        let user_id = UserId::from(user_id);
        match known {
            Some((_, ids)) => {
                ids.insert(user_id);
            }
            None => {
                self.0.insert(resolver.into(), BTreeSet::from([user_id]));
            }
        }
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (&ResolverSpec, &UserId)> {
        self.0.iter().flat_map(|(spec, ids)| ids.iter().map(move |id| (spec, id)))
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct OwnerInfo {
    pub(super) login: Box<str>,
    pub(super) description: Box<str>,
    /// The requested attributes, in the order of the request.
    pub(super) fields: Box<[Box<str>]>,
}

impl OwnerInfo {
    fn new(entry: &UserEntry, fields: &[String]) -> Self {
        let attribute =
            |name: &str| entry.attributes.get(name).map(|text| &**text).unwrap_or_default().into();
        Self {
            login: entry.login.as_str().into(),
            description: attribute("description"),
            fields: fields.iter().map(|name| attribute(name)).collect(),
        }
    }
}

/// Lookup results by resolver and user ID. Unknown owners are omitted.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct OwnerNames(BTreeMap<ResolverSpec, BTreeMap<UserId, OwnerInfo>>);

impl OwnerNames {
    /// Looks up the owners. `page` is attached to the query so that it need not be recomputed.
    pub(super) fn look_up(
        cx: &mut Context<'_>,
        owners: &OwnerIds,
        fields: &[String],
        page: Option<&Arc<SerialPage>>,
    ) -> Result<Self, Stop> {
        let mut names = Self::default();
        for (spec, ids) in &owners.0 {
            let users = if ids.len() > ID_LOOKUPS_MAX {
                cx.acquire_permit(LongList::Users, page)?;
                search_users(cx, spec, &[])?
            } else {
                users_by_id(cx, spec, ids.iter().cloned().collect(), page.cloned())?
            };
            let requested =
                users.unwrap_or_default().into_iter().filter(|entry| ids.contains(&entry.user_id));
            let found =
                requested.map(|entry| (entry.user_id.clone(), OwnerInfo::new(&entry, fields))).collect();
            names.0.insert(spec.clone(), found);
        }
        Ok(names)
    }

    /// Returns true if the owners in this resolver have been looked up.
    pub(super) fn has_resolver(&self, resolver: &ResolverSpec) -> bool {
        self.0.contains_key(resolver)
    }

    pub(super) fn get(&self, resolver: &ResolverSpec, user_id: &UserId) -> Option<&OwnerInfo> {
        self.0.get(resolver)?.get(user_id)
    }
}
