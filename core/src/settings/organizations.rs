//! Says whose users each resolver holds, because a second directory of the same people looks like another tenant's.

use std::collections::BTreeSet;

use super::Settings;
use crate::resolver::resolver_name::{LOCAL_ADMIN_RESOLVER, name_of};
use crate::user::{Owner, ResolverSpec};

const PREFIX: &str = "resolver_organization.";
/// The number of organizations that a warning lists.
const LISTED_MAX: usize = 10;

#[must_use]
pub fn organization_key(resolver: &str) -> String {
    [PREFIX, resolver].concat()
}

/// Returns the resolver of an [`organization_key`]. Local administrators are never linked to other accounts.
#[must_use]
pub fn organization_resolver(key: &str) -> Option<&str> {
    key.strip_prefix(PREFIX).filter(|name| *name != LOCAL_ADMIN_RESOLVER)
}

impl Settings {
    /// Returns the name in lower case. It outlives the resolver, as the resolver's tokens do.
    pub(crate) fn organization(&self, resolver: &ResolverSpec) -> Option<&str> {
        self.organizations.get(name_of(resolver)).map(AsRef::as_ref)
    }

    /// Returns the resolvers that have this one's organization, including itself.
    pub(crate) fn organization_members(&self, resolver: &str) -> Vec<&str> {
        let own = self.organizations.get(resolver);
        self.organizations.iter().filter(|(_, other)| Some(*other) == own).map(|(name, _)| &**name).collect()
    }

    pub(crate) fn organizations_differ(&self, one: &str, other: &str) -> bool {
        self.organizations
            .get(one)
            .zip(self.organizations.get(other))
            .is_some_and(|(one, other)| one != other)
    }

    /// Returns `None` if either is not set. Treating that as different would let a newly added resolver bypass the old
    /// one's tokens.
    pub(crate) fn is_same_organization(&self, one: &ResolverSpec, other: &ResolverSpec) -> Option<bool> {
        Some(self.organization(one)? == self.organization(other)?)
    }

    /// Returns true if two accounts are known to be different people's. A shared ID suggests one directory, so it wins.
    pub(crate) fn separates(&self, one: &Owner, other: &Owner) -> bool {
        one.user_id != other.user_id
            && self.is_same_organization(&one.resolver, &other.resolver) == Some(false)
    }

    /// Lists the other organizations if a resolver has left its `previous` one or started a new one, as a typo would do.
    #[must_use]
    pub fn separated_organizations(&self, resolver: &str, previous: &str) -> Option<String> {
        let (own, previous) = (self.organizations.get(resolver)?, previous.trim().to_lowercase());
        let of_others = self.organizations.iter().filter(|(name, _)| ***name != *resolver);
        let mut others: BTreeSet<&str> = of_others.map(|(_, organization)| &**organization).collect();
        let is_joining = others.remove(&**own) && previous.is_empty();
        if is_joining || **own == *previous || others.is_empty() {
            return None;
        }
        let rest = (others.len() > LISTED_MAX).then_some("…");
        Some(others.into_iter().take(LISTED_MAX).chain(rest).collect::<Vec<_>>().join(", "))
    }

    pub(super) fn cache_organization(&mut self, key: &str) {
        let Some(resolver) = organization_resolver(key) else { return };
        match self.effective(key).map(|name| name.trim().to_lowercase()).filter(|name| !name.is_empty()) {
            Some(name) => self.organizations.insert(resolver.into(), name.into()),
            None => self.organizations.remove(resolver),
        };
    }
}
