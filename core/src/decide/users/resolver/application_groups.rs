//! Updates the groups of applications when a resolver is renamed or replaced.

use crate::decide::directory::groups;
use crate::decide::prelude::*;
use crate::record::{ApplicationV1, GroupReplyV1, GroupV1};
use crate::resolver::roster::Freshness;
use crate::user::group::Group;
use crate::user::id_class::IdClass;
use crate::user::{ApplicationName, ResolverName};

pub(super) fn rename(cx: &mut Context<'_>, old: &ResolverName, new: &ResolverName) -> Result<(), Stop> {
    replace(cx, old, |_, _, group| Ok(vec![GroupV1 { resolver: new.clone(), ..group.clone() }])).map(drop)
}

/// Switches to the groups with the same ID, or else name. The old group stays if it has no counterpart, or if token
/// owners in the application's realm stay behind.
pub(super) fn migrate(
    cx: &mut Context<'_>,
    from: &ResolverSpec,
    to: &ResolverSpec,
    leaves_owners: bool,
) -> Result<(), Stop> {
    let configuration = cx.view.configuration();
    replace(cx, &from.resolver(), |cx, (_, record), group| {
        let new = counterpart(cx, to, &Group::new(&group.id, &group.name))?.map(|(new, _)| new);
        let is_in_realm =
            configuration.realms.get(&record.realm).is_some_and(|realm| realm.resolvers.contains(from));
        let old = (new.is_none() || (leaves_owners && is_in_realm)).then(|| group.clone());
        Ok(old.into_iter().chain(new).collect())
    })
    .map(drop)
}

/// Returns the only group of `to` with the same ID, or else DN, or else name.
pub(super) fn counterpart(
    cx: &mut Context<'_>,
    to: &ResolverSpec,
    old: &Group,
) -> Result<Option<(GroupV1, Arc<Group>)>, Stop> {
    // A short ID, such as a GID, may be another group's.
    let id = IdClass::of(&old.id).is_unique.then_some(&*old.id);
    for text in id.into_iter().chain([&*old.full_name, &*old.name]) {
        match groups::find_in(cx, std::slice::from_ref(to), text, Freshness::Current) {
            Err(Stop::Refuse(Refusal::InvalidParameter { .. })) => {}
            found => return found.map(Some),
        }
    }
    Ok(None)
}

/// Returns each changed application, as it was and as it is.
pub(super) fn replace(
    cx: &mut Context<'_>,
    resolver: &ResolverName,
    mut successors: impl FnMut(
        &mut Context<'_>,
        (&ApplicationName, &ApplicationV1),
        &GroupV1,
    ) -> Result<Vec<GroupV1>, Stop>,
) -> Result<Vec<(ApplicationName, ApplicationV1, ApplicationV1)>, Stop> {
    let mut changed = Vec::new();
    for (name, application) in &cx.view.configuration().applications {
        let stored = &*application.record;
        let mut record = ApplicationV1 { groups: Vec::new(), replies: Vec::new(), ..stored.clone() };
        let mut map = |group: &GroupV1| {
            if group.resolver == *resolver {
                successors(cx, (name, stored), group)
            } else {
                Ok(vec![group.clone()])
            }
        };
        for group in &stored.groups {
            record.groups.extend(map(group)?);
        }
        for reply in &stored.replies {
            let with_group =
                |group| GroupReplyV1 { group: Some(group), attributes: reply.attributes.clone() };
            match &reply.group {
                Some(group) => record.replies.extend(map(group)?.into_iter().map(with_group)),
                None => record.replies.push(reply.clone()),
            }
        }
        if let Some(claimed) =
            record.connection.oidc.as_mut().and_then(|client| client.options.claimed_groups.as_mut())
        {
            for group in std::mem::take(claimed) {
                claimed.extend(map(&group)?);
            }
            claimed.dedup();
        }
        // A repeated migration finds the same successors.
        record.groups.dedup();
        record.replies.dedup();
        if record != *stored {
            cx.view.put(Key::Application(name.clone()), Record::application(record.clone()));
            changed.push((name.clone(), stored.clone(), record));
        }
    }
    Ok(changed)
}
