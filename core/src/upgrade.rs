//! Converts the data of earlier releases, so that no rule has to know them.
//!
//! A conversion is a series of ordinary transactions, so every node gets the same bytes, and old snapshots and logs
//! replay unchanged. It can be repeated, so a node may die at any point. [`Key::Upgrades`] lists the completed ones, and
//! a new cluster starts with all of them. The node's `upgrade` module takes these steps:
//!
//! 1. Data below [`PREVIOUS_LEVEL`] is raised to it. That shuts out the releases which cannot run beside this one.
//! 2. The conversions in [`BEFORE_SERVING`] run, while requests and the leader's jobs wait. They write only what the
//!    previous release reads in the same way, so its nodes keep serving, and this node can go back to it.
//! 3. Once all members run this release, the level rises to [`FORMAT_LEVEL`].
//! 4. The conversions in [`AFTER_RISE`] run while the nodes serve.
//!
//! # How the next release adds a record
//!
//! Suppose that it stores each user's language in a record of its own, which used to be a token's info.
//!
//! 1. The first change after a release raises [`FORMAT_LEVEL`] and empties both `is_new` methods in `record/level.rs`.
//!    It deletes the gates that call [`is_level_current`], and moves [`AFTER_RISE`] to the end of [`BEFORE_SERVING`].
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
//! [`is_level_current`]: crate::state::is_level_current

pub mod batch;
mod defaults;
pub mod exact_ids;
mod key_counters;
mod passkey_standing;
pub mod progress;
mod resolver_links;
pub mod token_realms;
mod trust;
mod url_passwords;

use self::batch::{Convert, Find};
use crate::context::Context;
use crate::decide::admins::session::SIGNING_KEY_NAME;
use crate::record::Key;
use crate::state::StateRead;

/// In the order in which they run.
pub const BEFORE_SERVING: [Conversion; 7] = [
    Conversion::records("url-passwords", url_passwords::find, url_passwords::convert),
    Conversion { name: "token-realms", work: Work::TokenRealms },
    Conversion::records("key-counters", key_counters::find, key_counters::convert),
    Conversion::records("resolver-links", resolver_links::find, resolver_links::convert),
    Conversion::records("trust", trust::find, trust::convert),
    Conversion::records("passkey-standing", passkey_standing::find, passkey_standing::convert),
    Conversion::records("defaults", defaults::find, defaults::convert),
];

/// The conversions whose results the previous release would misread.
pub const AFTER_RISE: [Conversion; 1] = [Conversion { name: "exact-ids", work: Work::ExactIds }];

#[derive(Clone, Copy, Debug)]
pub struct Conversion {
    pub name: &'static str,
    pub work: Work,
}

/// The last two also search the audit log, which only a node can do.
#[derive(Clone, Copy, Debug)]
pub enum Work {
    Records(Find, Convert),
    TokenRealms,
    ExactIds,
}

impl Conversion {
    const fn records(name: &'static str, find: Find, convert: Convert) -> Self {
        Self { name, work: Work::Records(find, convert) }
    }

    #[must_use]
    pub fn is_done(&self, state: &dyn StateRead) -> bool {
        progress::completed(state).is_some_and(|list| list.done.contains(self.name))
    }
}

/// Returns true if the rules would misread this state. One that has not been bootstrapped has nothing to convert.
#[must_use]
pub fn is_pending(state: &dyn StateRead) -> bool {
    let is_converted = progress::completed(state)
        .is_some_and(|list| BEFORE_SERVING.iter().all(|conversion| list.done.contains(conversion.name)));
    !is_converted && state.record(&Key::ClusterSecret(SIGNING_KEY_NAME.into())).is_some()
}

/// Marks all conversions as done, for a new cluster.
pub(crate) fn skip_all(cx: &mut Context<'_>) {
    progress::complete(cx, BEFORE_SERVING.iter().chain(&AFTER_RISE).map(|conversion| conversion.name));
}

#[cfg(test)]
mod tests;
