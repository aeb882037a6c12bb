//! Whom a row is about. A login name can change or pass to someone else, so rows also hold the resolver and user ID.
//!
//! A row without them has the short encoding (`encoding.rs`), is matched by name or token, and is shown as uncertain.

use std::ops::Deref;

use smol_str::SmolStr;

use super::AuditRowV1;
use super::search::{Column, Filter, Pattern};
use crate::resolver::resolver_name::name_of;
use crate::user::{Owner, ResolverSpec};

/// Returns the value for a row's `account`.
pub(crate) fn account_of(owner: &Owner) -> SmolStr {
    [name_of(&owner.resolver), ":", owner.user_id.as_str()].concat().into()
}

/// One person's accounts. Empty if the person could not be identified.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Accounts(Vec<Owner>);

impl Accounts {
    pub(crate) fn new(owners: impl Iterator<Item: Deref<Target = Owner>>) -> Self {
        Self(owners.map(|owner| Owner::clone(&owner)).collect())
    }

    /// Returns true unless the row is known to be about this person.
    #[must_use]
    pub fn is_uncertain(&self, row: &AuditRowV1) -> bool {
        !self.0.iter().any(|owner| account_of(owner) == row.account)
    }

    /// Selects this person's rows, and those that may be theirs by user ID or by `guess`. Only an account in one of
    /// `resolvers` is conclusive: another resolver may have been renamed or replaced, or may be unrelated.
    pub(crate) fn filter(&self, resolvers: &[ResolverSpec], guess: Filter, reader: Reader) -> Filter {
        let accounts = |patterns| Filter::matching(Column::Account, patterns);
        let own = self.0.iter().map(|owner| Pattern::verbatim(&account_of(owner))).collect();
        let identified =
            resolvers.iter().map(|spec| Pattern::glob(&format!("{}:*", name_of(spec)))).collect();
        let same_id = self.0.iter().map(|owner| Pattern::ending_with(&format!(":{}", owner.user_id)));
        let possible = match reader {
            Reader::Administrator => Filter::Any(vec![guess, accounts(same_id.collect())]),
            Reader::User => {
                Filter::All(vec![guess, accounts(same_id.chain([Pattern::exactly("")]).collect())])
            }
        };
        Filter::Any(vec![accounts(own), Filter::All(vec![possible, Filter::negate(accounts(identified))])])
    }
}

/// Who reads a person's rows.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Reader {
    /// Must not miss a row that could explain a problem.
    Administrator,
    /// Must not see a row whose name or user ID points to someone else.
    User,
}
