//! Looks up owner names with as few resolver queries as possible.
//!
//! Only the displayed fields are kept, because a resolver may return a kilobyte per user and a large list has hundreds
//! of thousands of owners.

use crate::decide::directory::user::{search_users, users_by_id};
use crate::decide::directory::{is_deleted, resolver_ref};
use crate::decide::person::departure;
use crate::decide::prelude::*;
use crate::decision::availability::Outage;
use crate::decision::facts::{LongList, SerialPage};
use crate::state::serials;

/// Maximum number of users per resolver to look up by ID. Above this, all users are listed in one query, which the
/// server may truncate.
pub(super) const ID_LOOKUPS_MAX: usize = 1000;
/// A SCIM server needs one request for each owner who is gone.
const SCIM_SAMPLE_SIZE: usize = 25;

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
    /// The tokens that are those of a former holder of the ID, each with that holder's login.
    pub(super) suspended: Box<[(Serial, Box<str>)]>,
}

impl OwnerInfo {
    fn new(cx: &mut Context<'_>, spec: &ResolverSpec, entry: &UserEntry, fields: &[String]) -> Self {
        let owned = cx.view.untracked_state().index(&IndexKey::TokensOfOwner(entry.account_in(spec))).1;
        let suspension =
            |serial| departure::find(cx, &serial, Some(entry)).map(|found| (serial, found.login));
        let attribute =
            |name: &str| entry.attributes.get(name).map(|text| &**text).unwrap_or_default().into();
        Self {
            login: entry.login.as_str().into(),
            description: attribute("description"),
            fields: fields.iter().map(|name| attribute(name)).collect(),
            suspended: serials(owned).filter_map(suspension).collect(),
        }
    }
}

#[derive(Clone, Copy)]
pub(super) enum OwnerName<'a> {
    Found(&'a OwnerInfo),
    Gone,
    Unknown(&'a Outage),
}

/// The owners that one resolver has returned.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct ResolverOwners {
    found: BTreeMap<UserId, OwnerInfo>,
    /// Set if the other owners may exist too.
    outage: Option<Outage>,
}

impl ResolverOwners {
    fn look_up(
        cx: &mut Context<'_>,
        (spec, ids): (&ResolverSpec, &BTreeSet<UserId>),
        fields: &[String],
        page: Option<&Arc<SerialPage>>,
    ) -> Result<Self, Stop> {
        let mut owners = Self::default();
        if is_deleted(cx, spec) {
            return Ok(owners);
        }
        let mut sample_size = ID_LOOKUPS_MAX;
        if ids.len() > ID_LOOKUPS_MAX {
            cx.acquire_permit(LongList::Users, page)?;
            let users = search_users(cx, spec, &[])?;
            owners.add(cx, users, (spec, ids), fields);
            let kind = resolver_ref(cx, spec).map(|resolver| resolver.definition.kind);
            let may_truncate =
                matches!(kind, Some(ResolverKind::Ldap | ResolverKind::Sql | ResolverKind::Scim));
            if !may_truncate || owners.outage.is_some() || owners.found.len() == ids.len() {
                return Ok(owners);
            }
            if kind == Some(ResolverKind::Scim) {
                sample_size = SCIM_SAMPLE_SIZE;
            }
        }
        // If too many owners are missing from a listing, a sample shows whether it was truncated.
        let listed = owners.found.len();
        let step = (ids.len() - listed).div_ceil(sample_size).max(1);
        let missing =
            ids.iter().filter(|id| !owners.found.contains_key(*id)).step_by(step).cloned().collect();
        let users = users_by_id(cx, spec, missing, page.cloned())?;
        owners.add(cx, users, (spec, ids), fields);
        if step > 1 && owners.found.len() > listed {
            let outage = Outage(format!("the user list of resolver {} is truncated", name_of(spec)));
            cx.outages.push(outage.clone());
            owners.outage = Some(outage);
        }
        Ok(owners)
    }

    fn add(
        &mut self,
        cx: &mut Context<'_>,
        users: Availability<Vec<Arc<UserEntry>>>,
        (spec, ids): (&ResolverSpec, &BTreeSet<UserId>),
        fields: &[String],
    ) {
        match users {
            Availability::Available(users) => {
                let requested = users.into_iter().filter(|entry| ids.contains(&entry.user_id));
                self.found.append(
                    &mut requested
                        .map(|entry| (entry.user_id.clone(), OwnerInfo::new(cx, spec, &entry, fields)))
                        .collect(),
                );
            }
            Availability::Unavailable(outage) => self.outage = Some(outage),
        }
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct OwnerNames(BTreeMap<ResolverSpec, ResolverOwners>);

impl OwnerNames {
    /// Looks up the owners. `page` is attached to the query so that it need not be recomputed.
    pub(super) fn look_up(
        cx: &mut Context<'_>,
        owners: &OwnerIds,
        fields: &[String],
        page: Option<&Arc<SerialPage>>,
    ) -> Result<Self, Stop> {
        // Ask concurrently, so that a slow resolver does not use up the time of the others.
        let by_id = owners
            .0
            .iter()
            .filter(|(spec, ids)| ids.len() <= ID_LOOKUPS_MAX && !is_local_admin_resolver(spec));
        let questions = by_id
            .filter_map(|(spec, ids)| {
                let user_ids = ids.iter().cloned().collect();
                Some(Question::UsersById { resolver: resolver_ref(cx, spec)?, user_ids, page: page.cloned() })
            })
            .collect();
        cx.ask_all(questions)?;
        let mut names = Self::default();
        for (spec, ids) in &owners.0 {
            names.0.insert(spec.clone(), ResolverOwners::look_up(cx, (spec, ids), fields, page)?);
        }
        Ok(names)
    }

    /// Returns true if the owners in this resolver have been looked up.
    pub(super) fn has_resolver(&self, resolver: &ResolverSpec) -> bool {
        self.0.contains_key(resolver)
    }

    pub(super) fn get(&self, resolver: &ResolverSpec, user_id: &UserId) -> OwnerName<'_> {
        match self.0.get(resolver).map(|owners| (owners.found.get(user_id), &owners.outage)) {
            Some((Some(info), _)) => OwnerName::Found(info),
            Some((None, Some(outage))) => OwnerName::Unknown(outage),
            Some((None, None)) | None => OwnerName::Gone,
        }
    }
}
