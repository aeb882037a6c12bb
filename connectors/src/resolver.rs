//! Resolvers, which look up users in LDAP directories, SQL databases, web APIs and passwd files.
//!
//! Every resolver implements [`UserIdResolver`] and knows only its own users. Realms, resolver order and caching are
//! handled elsewhere. "Not found" and "wrong password" are ordinary results; an error always means that the resolver
//! itself failed.
//!
//! # Adding a resolver
//!
//! 1. Implement [`UserIdResolver`] in `resolver/<kind>.rs`. Slow or blocking work goes to a blocking thread.
//! 2. Append its `ResolverKind` in `core/src/record/configuration.rs`. Add its class name to
//!    `core/src/resolver/resolver_name.rs`, and its parameters to `core/src/decide/users/resolver/parameters.rs`.
//! 3. Add its fields to `core/src/configuration/fields/resolver.rs`, from which the CLI's prompts and the web forms are
//!    built. Each new field needs a German label in `api/web/src/admin/field_translations.rs`.
//! 4. Open it in `connectors.rs`.
//! 5. Test it in `connectors/tests/it/<kind>.rs`. Start a private instance of the real server with `ServerProcess` and
//!    `free_ports`.

mod definition;
pub(crate) mod failed_servers;
mod failure_cause;
mod hedge;
pub(crate) mod http;
pub(crate) mod ldap;
mod managed;
pub(crate) mod passwd;
mod sql;

use std::error::Error;
use std::fmt;
use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;

pub(crate) use definition::Definition;
pub(crate) use http::{Entra, HttpResolver, Scim};
pub(crate) use ldap::LdapResolver;
pub(crate) use managed::ManagedResolver;
pub use passwd::{FILE_BYTES_MAX, FILE_CHECK_INTERVAL, LoadError, PasswdConfig, PasswdResolver};
pub(crate) use sql::SqlResolver;

use tessera_core::decision::facts::{ResolverTest, SearchTerm};
use tessera_core::resolver::failure::FailureCause;
use tessera_core::resolver::hash_problem::HashProblem;
use tessera_core::resolver::roster::Roster;
use tessera_core::secret::SecretText;
use tessera_core::text::wildcard::matches_ignore_case;
use tessera_core::user::account::AccountRestriction;
use tessera_core::user::group::{GroupGap, GroupKey, VisibleGroups};
use tessera_core::user::{AccountStatus, UserEntry, UserId};

use crate::password::{HashSource, PasswordVerdict};

/// The [`SearchTerm`] field name that matches any searchable field.
pub const ANY_FIELD: &str = "searchTerm";

/// Evaluates a search term, for resolvers that filter their users locally.
fn matches_term(entry: &UserEntry, term: &SearchTerm) -> bool {
    if term.field == ANY_FIELD {
        return entry.attributes.values().any(|text| matches_ignore_case(&term.pattern, text));
    }
    // Unknown fields do not restrict the search.
    let text = entry.attributes.get(&term.field.to_lowercase());
    text.is_none_or(|text| matches_ignore_case(&term.pattern, text))
}

/// A resolver failure. Never means "not found" or "wrong password".
#[derive(Debug, Clone, thiserror::Error)]
pub enum ResolverError {
    /// The resolver is temporarily unreachable; a retry may succeed.
    #[error("resolver {resolver} is unavailable")]
    Unavailable {
        resolver: String,
        cause: FailureCause,
        #[source]
        source: Arc<dyn Error + Send + Sync>,
    },
    /// The resolver is unusable until an administrator changes its configuration.
    #[error("resolver {resolver} is misconfigured")]
    Misconfigured {
        resolver: String,
        cause: FailureCause,
        #[source]
        source: Arc<dyn Error + Send + Sync>,
    },
}

impl ResolverError {
    #[must_use]
    pub const fn failure_cause(&self) -> &FailureCause {
        let (Self::Unavailable { cause, .. } | Self::Misconfigured { cause, .. }) = self;
        cause
    }
}

/// What a resolver knows about a submitted password.
#[derive(Debug)]
pub enum PasswordCheck {
    Decided(PasswordVerdict),
    /// The stored hash. The caller verifies it, because all hashes share the node's CPU.
    Hash(HashSource, SecretText),
}

impl PasswordCheck {
    fn against(source: HashSource, hash: SecretText) -> Self {
        if hash.expose().is_empty() {
            Self::Decided(PasswordVerdict::Mismatch)
        } else {
            Self::Hash(source, hash)
        }
    }
}

/// The future every method of [`UserIdResolver`] returns; boxed so that resolvers can be trait objects.
pub type ResolverFuture<'a, T> = Pin<Box<dyn Future<Output = Result<T, ResolverError>> + Send + 'a>>;

/// Indexes a listing. This is slow for a large directory, so the caller runs it on a blocking thread.
pub type RosterBuilder = Box<dyn FnOnce() -> Roster + Send>;

/// A source of users. Must be called within a tokio runtime.
pub trait UserIdResolver: fmt::Debug + Send + Sync {
    /// Returns the users with this login. More than one means that the login is ambiguous.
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
            Ok(user.map(|user| VisibleGroups { list: user.groups_from_field(), gap: None }))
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

    /// Verifies the password of user `uid`. An unknown user counts as a mismatch.
    fn check_password<'a>(
        &'a self,
        uid: &'a UserId,
        submitted: &'a SecretText,
    ) -> ResolverFuture<'a, PasswordCheck>;

    /// Explains why the user's password hash cannot be verified, for resolvers that verify hashes themselves.
    fn hash_problem<'a>(&'a self, _uid: &'a UserId) -> ResolverFuture<'a, Option<HashProblem>> {
        Box::pin(async { Ok(None) })
    }

    /// Returns a value that changes with the user's password: its hash or the time of the last change. Empty if
    /// neither is available.
    fn password_version<'a>(&'a self, uid: &'a UserId) -> ResolverFuture<'a, SecretText>;

    /// Returns the users that match all terms, in the resolver's order. An empty list of terms matches all users.
    fn search<'a>(&'a self, terms: &'a [SearchTerm]) -> ResolverFuture<'a, Vec<Arc<UserEntry>>>;

    /// Like [`Self::search`], but also returns whether the server withheld some of the matches.
    fn search_partial<'a>(
        &'a self,
        terms: &'a [SearchTerm],
    ) -> ResolverFuture<'a, (Vec<Arc<UserEntry>>, bool)> {
        Box::pin(async move { Ok((self.search(terms).await?, false)) })
    }

    /// Lists all users with their groups.
    fn list_all(&self) -> ResolverFuture<'_, RosterBuilder> {
        Box::pin(async move {
            let entries = self.search(&[]).await?;
            let builder: RosterBuilder = Box::new(move || Roster::from_entries(&entries));
            Ok(builder)
        })
    }

    /// Returns a hash of the user data, for resolvers that keep a separate copy of the data on each node. The hash is
    /// limited to 48 bits to fit in a metric.
    fn fingerprint(&self) -> Option<u64> {
        None
    }

    /// Tests the resolver, bypassing every cache.
    fn test(&self) -> ResolverFuture<'_, ResolverTest>;
}

/// Returns the status that a stored hash implies. A leading `!` locks the password, not the account; see shadow(5).
fn status_from_hash(hash: &str) -> AccountStatus {
    let is_locked = hash.starts_with('!') && !hash.trim_start_matches(['!', '*']).is_empty();
    AccountStatus { restriction: is_locked.then_some(AccountRestriction::Locked), ..AccountStatus::ENABLED }
}
