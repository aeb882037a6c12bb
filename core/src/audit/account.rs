//! Whom a row is about. A login name can change or pass to someone else, so rows also hold the resolver and user ID.

use std::ops::Deref;

use smol_str::SmolStr;

use super::AuditRowV1;
use super::search::{Column, Filter, Pattern};
use crate::resolver_name::name_of;
use crate::user::{Owner, ResolverSpec};

/// Returns the value for a row's `account`.
pub(crate) fn account_of(owner: &Owner) -> SmolStr {
    [name_of(&owner.resolver), ":", owner.user_id.as_str()].concat().into()
}

/// One person's accounts. Empty if the person could not be identified.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Accounts(Vec<SmolStr>);

impl Accounts {
    pub(crate) fn new(owners: impl Iterator<Item: Deref<Target = Owner>>) -> Self {
        Self(owners.map(|owner| account_of(&owner)).collect())
    }

    /// Returns true unless the row is known to be about this person.
    #[must_use]
    pub fn is_uncertain(&self, row: &AuditRowV1) -> bool {
        !self.0.contains(&row.account)
    }

    /// Selects this person's rows, and the rows of `guess` that are not about someone else in one of `resolvers`.
    /// An account elsewhere proves nothing, because its resolver may have been renamed or replaced.
    pub(crate) fn filter(&self, resolvers: &[ResolverSpec], guess: Filter) -> Filter {
        let own = self.0.iter().map(|account| Pattern::verbatim(account)).collect();
        let identified =
            resolvers.iter().map(|spec| Pattern::glob(&format!("{}:*", name_of(spec)))).collect();
        Filter::Any(vec![
            Filter::matching(Column::Account, own),
            Filter::All(vec![guess, Filter::negate(Filter::matching(Column::Account, identified))]),
        ])
    }
}
