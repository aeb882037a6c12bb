//! Which resolvers hold the same people: those with one organization, and those of which one has replaced the other.

use super::resolver_history;
use crate::decide::prelude::*;
use crate::settings::Settings;
use crate::user::ResolverName;

#[derive(Debug)]
pub(crate) struct Links<'a> {
    settings: &'a Settings,
    replacements: BTreeSet<(ResolverName, ResolverName)>,
}

impl<'a> Links<'a> {
    pub(crate) fn load(cx: &Context<'_>, settings: &'a Settings) -> Self {
        Self { settings, replacements: resolver_history::replacements(cx) }
    }

    /// Returns true if one resolver has replaced the other, whatever their organizations are.
    pub(crate) fn is_replacement(&self, one: &ResolverSpec, other: &ResolverSpec) -> bool {
        let pair = |a: &ResolverSpec, b: &ResolverSpec| (a.resolver(), b.resolver());
        self.replacements.contains(&pair(one, other)) || self.replacements.contains(&pair(other, one))
    }

    /// Returns the other resolvers of the organization that are not in it by name.
    pub(crate) fn replacements_of(&self, resolver: &ResolverSpec) -> Vec<String> {
        let named = self.settings.organization_members(name_of(resolver));
        let others = self.organization_of(resolver).into_iter().filter(|name| *name != name_of(resolver));
        others.filter(|name| !named.contains(name)).map(str::to_owned).collect()
    }

    /// Returns true if `new` has taken the place of `old`, directly or through other resolvers.
    pub(super) fn has_replaced(&self, new: &ResolverSpec, old: &str) -> bool {
        let was_replaced = self.replacements.iter().any(|(one, other)| one.as_str() == old && one != other);
        was_replaced && name_of(new) != old && self.organization_of(new).contains(old)
    }

    /// Returns the resolvers in which a login means the same person as in `resolver`. That includes itself, unless it has
    /// neither an organization nor a link.
    pub(crate) fn organization_of(&self, resolver: &ResolverSpec) -> BTreeSet<&str> {
        let (mut found, mut open) = (BTreeSet::new(), vec![name_of(resolver)]);
        while let Some(name) = open.pop() {
            let pairs = self.replacements.iter().map(|(one, other)| (one.as_str(), other.as_str()));
            let partners =
                pairs.flat_map(|(one, other)| [(one, other), (other, one)]).filter(|(one, _)| *one == name);
            for other in partners.map(|(_, other)| other).chain(self.settings.organization_members(name)) {
                let is_ended = [name, name_of(resolver)]
                    .iter()
                    .any(|own| self.settings.organizations_differ(own, other));
                if !is_ended && found.insert(other) {
                    open.push(other);
                }
            }
        }
        found
    }
}
