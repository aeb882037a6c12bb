//! Resolvers, which look up users in LDAP directories, SQL databases, web APIs and passwd files.
//!
//! Every resolver implements [`UserIdResolver`] and knows only its own users. Realms, resolver order and caching are
//! handled elsewhere.
//!
//! # The contract
//!
//! * **Only a successful, complete answer says that a user does not exist**, because policies may admit unknown users,
//!   and their sessions and tokens are ended. An error, a referral, a truncated result or an unreadable record that may
//!   be the user's is a [`ResolverError`]. A server that is busy or unavailable is replaced by the next.
//! * **An ID is read without loss and belongs to one login**, because tokens are stored under it. If logins share an ID,
//!   at most one of them can log in, and listings show each of them or fail. Only SQL has aliases, which a common password
//!   hash proves. A login with several IDs is ambiguous.
//! * **A user has one list of groups.** An entry's complete list, [`UserIdResolver::user_groups`] and the roster agree.
//!   A resolver without group objects returns the complete list with every entry.
//! * A resolver with a field mapping applies `account_enabled` and `account_disabled`.
//!
//! `proof.rs` checks this on a site's data, and `connectors/tests/it/resolver_contract.rs` for every kind of resolver.
//!
//! # Adding a resolver
//!
//! 1. Implement [`UserIdResolver`] in `resolver/<kind>.rs`. Slow or blocking work goes to a blocking thread.
//! 2. Append its `ResolverKind` in `core/src/record/configuration.rs`. Add its class name to
//!    `core/src/resolver/resolver_name.rs`, and its parameters to `core/src/decide/users/resolver/parameters.rs`.
//! 3. Add its fields to `core/src/configuration/fields/resolver.rs`, from which the CLI's prompts and the web forms are
//!    built.
//! 4. Open it in `connectors.rs`.
//! 5. Add it to the contract's tests, with a private instance of the real server (`ServerProcess`, `free_ports`).

mod account;
mod definition;
pub(crate) mod failed_servers;
mod failure_cause;
mod hedge;
pub(crate) mod http;
pub(crate) mod ldap;
mod managed;
pub(crate) mod passwd;
mod proof;
mod sql;

use std::collections::BTreeMap;
use std::error::Error;
use std::fmt;
use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;

pub(crate) use definition::{Definition, file_path};
pub(crate) use http::{Entra, HttpResolver, Scim};
pub(crate) use ldap::LdapResolver;
pub(crate) use managed::ManagedResolver;
pub use passwd::{FILE_BYTES_MAX, PasswdResolver};
pub use proof::Inspection;
pub(crate) use proof::prove;
pub(crate) use sql::SqlResolver;

use tessera_core::decision::facts::SearchTerm;
use tessera_core::resolver::failure::{FailureCause, ResolverFailure};
use tessera_core::resolver::roster::{Roster, RosterUser};
use tessera_core::secret::SecretText;
use tessera_core::text::wildcard::matches_ignore_case;
use tessera_core::user::account::AccountRestriction;
use tessera_core::user::group::{GroupGap, GroupKey, KnownGroups, VisibleGroups};
use tessera_core::user::{AccountStatus, UserEntry, UserId};

use crate::password::{HashSource, PasswordVerdict};

/// The [`SearchTerm`] field name that matches any searchable field.
pub const ANY_FIELD: &str = "searchTerm";

/// Evaluates a search term, for resolvers that filter their users locally.
fn matches_term<'a>(mut attributes: impl Iterator<Item = (&'a str, &'a str)>, term: &SearchTerm) -> bool {
    if term.field == ANY_FIELD {
        return attributes.any(|(_, text)| matches_ignore_case(&term.pattern, text));
    }
    // Unknown fields do not restrict the search.
    let field = term.field.to_lowercase();
    attributes
        .find(|(name, _)| *name == field)
        .is_none_or(|(_, text)| matches_ignore_case(&term.pattern, text))
}

/// A resolver failure. Never means "not found" or "wrong password".
#[derive(Debug, Clone, thiserror::Error)]
#[error("resolver {resolver} is {}", if self.is_misconfigured { "misconfigured" } else { "unavailable" })]
pub struct ResolverError {
    resolver: String,
    /// Whether an administrator has to change the configuration. Otherwise, a retry may succeed.
    pub is_misconfigured: bool,
    pub cause: FailureCause,
    source: Arc<dyn Error + Send + Sync>,
}

impl ResolverError {
    pub(crate) fn unavailable(
        resolver: &str,
        cause: FailureCause,
        source: impl Error + Send + Sync + 'static,
    ) -> Self {
        Self { resolver: resolver.to_owned(), is_misconfigured: false, cause, source: Arc::new(source) }
    }

    /// The resolver has answered, but with data that breaks the contract.
    fn invalid_data(resolver: &str, problem: String) -> Self {
        Self {
            is_misconfigured: true,
            ..Self::unavailable(resolver, FailureCause::Other, ResolverFailure::other(problem))
        }
    }
}

/// Returns the user among the entries with one ID. Fails if they have different logins.
fn only_user(
    resolver: &str,
    mut users: Vec<Arc<UserEntry>>,
) -> Result<Option<Arc<UserEntry>>, ResolverError> {
    let Some(user) = users.pop() else { return Ok(None) };
    let Some(other) = users.iter().find(|other| other.login != user.login) else { return Ok(Some(user)) };
    let problem = format!("{} and {} share the ID {}", other.login, user.login, user.user_id);
    Err(ResolverError::invalid_data(resolver, problem))
}

/// What a resolver knows about a submitted password.
#[derive(Debug)]
pub enum PasswordCheck {
    Decided(PasswordVerdict),
    /// The stored hash. The caller verifies it, because all hashes share the node's CPU.
    Hash(HashSource, SecretText),
}

/// The future every method of [`UserIdResolver`] returns; boxed so that resolvers can be trait objects.
pub type ResolverFuture<'a, T> = Pin<Box<dyn Future<Output = Result<T, ResolverError>> + Send + 'a>>;

/// Indexes a listing. This is slow for a large directory, so the caller runs it on a blocking thread.
pub type RosterBuilder = Box<dyn FnOnce() -> Roster + Send>;

/// A source of users. Must be called within a tokio runtime.
pub trait UserIdResolver: fmt::Debug + Send + Sync {
    /// Returns the users with this login. More than one means that the login is ambiguous or shares its ID.
    fn find_by_login<'a>(&'a self, login: &'a str) -> ResolverFuture<'a, Vec<Arc<UserEntry>>>;

    fn find_by_uid<'a>(&'a self, uid: &'a UserId) -> ResolverFuture<'a, Option<Arc<UserEntry>>>;

    /// Returns those of the users who exist, in any order, or fails as a whole. The entries are those of
    /// [`Self::find_by_uid`], but may omit attributes that only policies use.
    ///
    /// Resolvers with a server override this, to look up many users in one request.
    fn find_by_uids<'a>(&'a self, uids: &'a [UserId]) -> ResolverFuture<'a, Vec<Arc<UserEntry>>> {
        Box::pin(async move {
            let mut users = Vec::with_capacity(uids.len());
            for uid in uids {
                users.extend(self.find_by_uid(uid).await?);
            }
            Ok(users)
        })
    }

    /// Returns all groups of a user, reports a gap or fails, because a partial list could lift a restriction.
    /// Returns `None` if the user no longer exists.
    fn user_groups<'a>(&'a self, uid: &'a UserId) -> ResolverFuture<'a, Option<VisibleGroups>> {
        Box::pin(async move {
            let user = self.find_by_uid(uid).await?;
            Ok(user.map(|user| VisibleGroups { list: user.groups.list.clone(), gap: None }))
        })
    }

    /// Returns false if [`Self::user_groups`] may omit this group, because it is gone or hidden.
    fn can_read_group<'a>(&'a self, _id: &'a str) -> ResolverFuture<'a, bool> {
        Box::pin(async { Ok(true) })
    }

    /// Returns true if the gap may hide a membership in the group.
    fn hides_group<'a>(&'a self, _group: &'a GroupKey, _gap: GroupGap) -> ResolverFuture<'a, bool> {
        Box::pin(async { Ok(false) })
    }

    /// Returns where the hashes are from, if [`Self::password_version`] returns them. Otherwise, a server checks the
    /// passwords, and the resolver overrides [`Self::check_password`].
    fn hash_source(&self) -> Option<HashSource> {
        None
    }

    /// Verifies the password of user `uid`. An unknown user counts as a mismatch.
    fn check_password<'a>(&'a self, uid: &'a UserId, _: &'a SecretText) -> ResolverFuture<'a, PasswordCheck> {
        Box::pin(async move {
            Ok(match (self.hash_source(), self.password_version(uid).await?) {
                (Some(source), hash) if !hash.expose().is_empty() => PasswordCheck::Hash(source, hash),
                _ => PasswordCheck::Decided(PasswordVerdict::Mismatch),
            })
        })
    }

    /// Returns a value that changes with the user's password: its hash or the time of the last change. Empty if
    /// neither is available.
    fn password_version<'a>(&'a self, uid: &'a UserId) -> ResolverFuture<'a, SecretText>;

    /// Returns the users that match all terms, in the resolver's order, and whether some may be missing. An empty list of
    /// terms matches all users.
    fn search<'a>(&'a self, terms: &'a [SearchTerm]) -> ResolverFuture<'a, (Vec<Arc<UserEntry>>, bool)>;

    /// Lists all users with their groups.
    fn list_all(&self) -> ResolverFuture<'_, RosterBuilder> {
        Box::pin(async move {
            let (entries, is_partial) = self.search(&[]).await?;
            let builder: RosterBuilder = Box::new(move || {
                Roster::new(entries.iter().map(|entry| RosterUser::new(entry)).collect(), is_partial)
            });
            Ok(builder)
        })
    }

    /// Returns a hash of the user data, for resolvers that keep a separate copy of the data on each node. The hash is
    /// limited to 48 bits to fit in a metric.
    fn fingerprint(&self) -> Option<u64> {
        None
    }

    /// Lists users for `resolver test`, bypassing every cache, and makes the checks that apply only to this kind.
    fn inspect(&self) -> ResolverFuture<'_, Inspection>;
}

/// Builds the entry of a user who has a hash and no groups. A leading `!` locks only the password; see shadow(5).
fn local_user(id: &str, login: &str, hash: &str, attributes: BTreeMap<String, String>) -> UserEntry {
    let is_locked = hash.starts_with('!') && !hash.trim_start_matches(['!', '*']).is_empty();
    UserEntry {
        account: AccountStatus {
            restriction: is_locked.then_some(AccountRestriction::Locked),
            ..AccountStatus::ENABLED
        },
        groups: KnownGroups { is_complete: true, ..KnownGroups::default() },
        ..UserEntry::new(id.into(), login.to_owned(), attributes)
    }
}
