//! The request that converts some records.

use std::collections::BTreeSet;

use crate::context::{Context, Request};
use crate::decision::Stop;
use crate::decision::facts::Question;
use crate::record::Key;
use crate::state::StateRead;
use crate::user::ResolverSpec;

/// Returns the keys of the records that may have to be converted.
pub type Find = fn(&dyn StateRead) -> Vec<Key>;

/// Converts the batch's records, and writes nothing for those that need no change. No write has the consequences that it
/// would have in another request, such as an entry in the configuration history.
pub type Convert = fn(&mut Context<'_>, &Batch) -> Result<(), Stop>;

#[derive(Clone, Debug)]
pub struct Batch {
    pub convert: Convert,
    pub keys: Vec<Key>,
    /// Resolvers that failed in an earlier batch. Asking them again would keep the cluster closed for too long.
    pub unavailable: BTreeSet<ResolverSpec>,
}

impl Batch {
    #[must_use]
    pub const fn new(convert: Convert, keys: Vec<Key>) -> Self {
        Self { convert, keys, unavailable: BTreeSet::new() }
    }
}

impl Request for Batch {
    /// The number of records written, and the resolvers that have failed so far.
    type Reply = (usize, BTreeSet<ResolverSpec>);
    const AUDITED: bool = false;
    const IS_CONVERSION: bool = true;
    const NEEDS_READ_BARRIER: bool = true;
    const NEEDS_LONG_TIMEOUT: bool = true;
    const QUESTIONS_MAX: usize = 4096;

    fn decide(&self, cx: &mut Context<'_>) -> Result<Self::Reply, Stop> {
        (self.convert)(cx, self)?;
        let mut unavailable = self.unavailable.clone();
        for (question, answer) in cx.facts.answers.iter() {
            if let Question::UsersById { resolver, .. } | Question::Roster { resolver, .. } = question
                && answer.resolver_failure().is_some()
            {
                unavailable.insert(resolver.spec.clone());
            }
        }
        Ok((cx.view.written_keys().count(), unavailable))
    }
}
