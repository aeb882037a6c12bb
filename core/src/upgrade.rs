//! Converts the data of earlier releases, so that no rule has to know them.
//!
//! A conversion is a series of ordinary transactions, so every node gets the same bytes, and old snapshots and logs
//! replay unchanged. It can be repeated, so a node may die at any point. [`Key::Upgrades`] lists the completed ones, and
//! a new cluster starts with all of them. The node's `upgrade` module takes these steps:
//!
//! 1. Data below [`PREVIOUS_LEVEL`] is raised to it. That shuts out the releases which cannot run beside this one.
//! 2. The conversions in [`BEFORE_SERVING`] run, while requests and the leader's jobs wait. They write only what the
//!    previous release reads in the same way, so its nodes keep serving, and this node can go back to it. A
//!    [recurring](Conversion::recurs) one runs again whenever those nodes have written something for it.
//! 3. Once all members run this release, the level rises to [`FORMAT_LEVEL`].
//! 4. The conversions in [`AFTER_RISE`] run while the nodes serve.
//!
//! # How the next release adds a record
//!
//! Suppose that it stores each user's language in a record of its own, which used to be a token's info.
//!
//! 1. The first change after a release raises [`FORMAT_LEVEL`] and empties both `is_new` methods in `record/level.rs`.
//!    It deletes the gates that call [`is_level_current`], `is_misread` and `with_exception`, repeats no conversion any longer, and moves
//!    [`AFTER_RISE`] to the end of [`BEFORE_SERVING`].
//! 2. Append `Key::Language` and `Record::Language`, as [`crate::record`] describes, and declare the key as new:
//!
//!    ```text
//!    pub(crate) const fn is_new(&self) -> bool {
//!        matches!(self, Self::Language(_))
//!    }
//!    ```
//!
//!    Rules now use the record without a gate. During a rolling upgrade it reads as absent, and a request that writes it
//!    is refused. Only a login, which must work meanwhile, may skip the write unless [`is_level_current`].
//! 3. Write `upgrade/languages.rs`, whose `find` returns the tokens that still have that info, and whose `convert` moves
//!    it for one batch. It writes a new record, so it goes at the end of [`AFTER_RISE`]:
//!
//!    ```text
//!    Conversion::records("languages", languages::find, languages::convert),
//!    ```
//!
//! Names are stored, so never change or reuse one.
//!
//! [`Key::Upgrades`]: crate::record::Key::Upgrades
//! [`PREVIOUS_LEVEL`]: crate::record::PREVIOUS_LEVEL
//! [`FORMAT_LEVEL`]: crate::record::FORMAT_LEVEL

pub mod admin_tokens;
mod administrators;
pub mod batch;
pub mod callers;
pub mod connections;
mod defaults;
pub mod exact_ids;
mod key_counters;
mod owner_logins;
mod pairings;
mod passkey_standing;
pub mod progress;
mod resolver_links;
mod switches;
pub mod token_realms;
mod url_passwords;
mod userservice;

use self::batch::{Convert, Find};
pub(crate) use self::defaults::is_misread;
use crate::configuration::earlier_callers;
use crate::context::Context;
use crate::record::{FORMAT_LEVEL, Key, key};
use crate::secret::SIGNING_KEY_NAME;
use crate::state::{StateRead, is_level_current};

/// In the order in which they run.
pub const BEFORE_SERVING: [Conversion; 13] = [
    Conversion::records("url-passwords", url_passwords::find, url_passwords::convert),
    Conversion::records("connections", connections::find, connections::convert),
    Conversion::new("token-realms", Work::TokenRealms),
    Conversion::records("key-counters", key_counters::find, key_counters::convert),
    Conversion::records("resolver-links", resolver_links::find, resolver_links::convert),
    Conversion::records("owner-logins", owner_logins::find, owner_logins::convert),
    Conversion::records(admin_tokens::NAME, admin_tokens::find, admin_tokens::convert),
    Conversion::records("passkey-standing", passkey_standing::find, passkey_standing::convert),
    Conversion::records("pairings", pairings::find, pairings::convert),
    Conversion::records("password-sign-in", userservice::find_policies, userservice::keep_passwords),
    Conversion::records("userservice", userservice::find, userservice::convert),
    Conversion::records("administrators", administrators::find, administrators::convert),
    Conversion { recurs: true, ..Conversion::records("defaults", defaults::find, defaults::convert) },
];

/// The conversions whose results the previous release would misread.
pub const AFTER_RISE: [Conversion; 3] = [
    // First, because the next one waits for databases.
    Conversion::new(earlier_callers::CONVERSION, Work::Callers),
    Conversion::new("exact-ids", Work::ExactIds),
    // Last, because the others read the settings that it deletes.
    Conversion::records(switches::NAME, switches::find, switches::convert),
];

#[derive(Clone, Copy, Debug)]
pub struct Conversion {
    pub name: &'static str,
    pub work: Work,
    /// Whether nodes of the previous release keep writing what it converts. Until the level rises, every request then
    /// calls its `find`, which must be quick and return only what needs a change.
    pub recurs: bool,
}

/// All but the first also search the audit log, which only a node can do.
#[derive(Clone, Copy, Debug)]
pub enum Work {
    Records(Find, Convert),
    TokenRealms,
    ExactIds,
    Callers,
}

impl Conversion {
    const fn new(name: &'static str, work: Work) -> Self {
        Self { name, work, recurs: false }
    }

    const fn records(name: &'static str, find: Find, convert: Convert) -> Self {
        Self::new(name, Work::Records(find, convert))
    }

    #[must_use]
    pub fn is_done(&self, state: &dyn StateRead) -> bool {
        progress::is_complete(state, self.name) && !self.has_recurred(state)
    }

    fn has_recurred(&self, state: &dyn StateRead) -> bool {
        self.recurs
            && !is_level_current(state)
            && matches!(self.work, Work::Records(find, _) if !find(state).is_empty())
    }
}

/// Returns true if the rules would misread this state. One that has not been bootstrapped has nothing to convert.
#[must_use]
pub fn is_pending(state: &dyn StateRead) -> bool {
    (!has_been_converted(state) || BEFORE_SERVING.iter().any(|conversion| conversion.has_recurred(state)))
        && state.record(&Key::ClusterSecret(SIGNING_KEY_NAME.into())).is_some()
}

/// Returns true once every conversion has run. One that recurs takes only a moment, for which requests wait, so it must
/// not make all nodes unready at once.
#[must_use]
pub fn has_been_converted(state: &dyn StateRead) -> bool {
    progress::completed(state)
        .is_some_and(|list| BEFORE_SERVING.iter().all(|conversion| list.done.contains(conversion.name)))
}

/// Marks all conversions as done, for a new cluster. One that a test starts at the previous level can store no
/// application for its callers yet, so it keeps their conversion.
pub(crate) fn skip_all(cx: &mut Context<'_>) {
    let is_current = cx.view.get(&key::FormatLevel) == Some(FORMAT_LEVEL);
    let names = BEFORE_SERVING.iter().chain(&AFTER_RISE).map(|conversion| conversion.name);
    progress::complete(cx, names.filter(|name| is_current || *name != earlier_callers::CONVERSION));
}

#[cfg(test)]
mod tests;
