//! Finds the roles of a group, which may be listed under a former name or under its value in `memberOf`.

use super::params::find_resolver;
use super::store;
use crate::decide::directory::groups::find_existing;
use crate::decide::prelude::*;
use crate::policy::role::Holder;
use crate::record::GroupV1;
use crate::user::group::Group;

/// Returns the resolver's groups that have a role, selected by label and ID.
fn listed(
    cx: &mut Context<'_>,
    resolver: &str,
    select: impl Fn(&str, Option<&str>) -> bool,
) -> BTreeSet<Holder> {
    let is_selected = |holder: &&Holder| matches!(holder, Holder::Group { resolver: own, group, id } if own == resolver && select(group, id.as_deref()));
    cx.view
        .configuration()
        .policies
        .roles()
        .into_keys()
        .map(|role| &role.holder)
        .filter(is_selected)
        .cloned()
        .collect()
}

/// Looks up a group in the directory. Returns it with the holders under which it has a role now.
fn look_up(cx: &mut Context<'_>, resolver: &str, name: &str) -> Result<(GroupV1, BTreeSet<Holder>), Stop> {
    let spec = find_resolver(&cx.view.configuration(), resolver)?;
    let (stored, group) = find_existing(cx, &[spec], name)?;
    let holders = listed(cx, resolver, |label, id| {
        id.unwrap_or(label) == &*group.id || (id.is_none() && group.is_called(label))
    });
    Ok((GroupV1 { name: group.short_name().into(), ..stored }, holders))
}

/// Like [`look_up`], but returns the group as a holder.
pub(super) fn identify(
    cx: &mut Context<'_>,
    resolver: &str,
    name: &str,
) -> Result<(Holder, BTreeSet<Holder>), Stop> {
    let (group, former) = look_up(cx, resolver, name)?;
    let found =
        Holder::of_group(&group).ok_or_else(|| Refusal::invalid("group", text!(error_id_cannot_used_in)))?;
    Ok((found, former))
}

/// Returns the holder for a group's new role, and removes the roles that the group has under other names. A holder
/// that is named exactly as it is stored stays as it is, so that changing its role adds no members.
pub(super) fn make_room(cx: &mut Context<'_>, holder: Holder) -> Result<Holder, Stop> {
    let Holder::Group { resolver, group, id } = &holder else { return Ok(holder) };
    if cx.view.configuration().policies.role_of(&holder).is_some() {
        return Ok(holder);
    }
    let (found, former) = identify(cx, resolver, id.as_ref().unwrap_or(group))?;
    for name in former.iter().filter(|name| **name != found) {
        store::remove(cx, name)?;
    }
    Ok(found)
}

/// Returns the holders that a group's name, DN or ID selects. Asks the directory only if none is listed under it.
pub(super) fn names_of(cx: &mut Context<'_>, resolver: &str, name: &str) -> Result<BTreeSet<Holder>, Stop> {
    let mut named = listed(cx, resolver, |_, id| id == Some(name));
    if named.is_empty() {
        named = listed(cx, resolver, |label, _| Group::new(label, label).is_called(name));
    }
    if named.len() > 1 {
        let choices = named.iter().filter_map(|holder| {
            if let Holder::Group { group, id, .. } = holder {
                Some(id.as_deref().unwrap_or(group))
            } else {
                None
            }
        });
        let choices = choices.collect::<Vec<_>>().join(" or ");
        return Err(Refusal::invalid("group", text!(error_several_groups_called_name, name, choices)).into());
    }
    if named.is_empty() && !listed(cx, resolver, |_, id| id.is_some()).is_empty() {
        return look_up(cx, resolver, name).map(|(_, holders)| holders);
    }
    Ok(named)
}
