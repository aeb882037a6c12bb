//! User stores: where logins, names and addresses come from.
//!
//! Every store implements [`UserIdResolver`] and answers questions about its own users only; realms, the order of resolvers
//! and caching are decided elsewhere. "Not found" and "wrong password" are values; an error always means that the store
//! could not answer.

mod cause;
mod definition;
mod in_turn;
mod ldap;
mod managed;
mod passwd;
mod sql;

use std::error::Error;
use std::fmt;
use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;

pub(crate) use definition::Definition;
pub(crate) use ldap::LdapResolver;
pub(crate) use managed::ManagedResolver;
pub use passwd::{FILE_BYTES_MAX, FILE_CHECK_INTERVAL, LoadError, PasswdConfig, PasswdResolver};
pub(crate) use sql::SqlResolver;

use tessera_core::facts::{ResolverTest, SearchTerm};
use tessera_core::resolver_failure::FailureCause;
use tessera_core::secret::SecretText;
use tessera_core::user::{UserEntry, UserId};

use crate::password::PasswordVerdict;

/// Field name of a [`SearchTerm`] that at least one searchable field must match.
pub const ANY_FIELD: &str = "searchTerm";

/// Why a store could not answer. Never means "not found" or "wrong password".
#[derive(Debug, Clone, thiserror::Error)]
pub enum ResolverError {
    /// The store is temporarily unreachable; asking again later may help.
    #[error("user store {resolver} is unavailable")]
    Unavailable {
        /// Name of the resolver.
        resolver: String,
        /// The category of the failure.
        cause: FailureCause,
        /// What went wrong.
        #[source]
        source: Arc<dyn Error + Send + Sync>,
    },
    /// The store is unusable until an administrator changes its configuration.
    #[error("user store {resolver} is misconfigured")]
    Misconfigured {
        /// Name of the resolver.
        resolver: String,
        /// The category of the failure.
        cause: FailureCause,
        /// What is wrong.
        #[source]
        source: Arc<dyn Error + Send + Sync>,
    },
}

impl ResolverError {
    /// The category of the failure.
    #[must_use]
    pub const fn failure_cause(&self) -> &FailureCause {
        let (Self::Unavailable { cause, .. } | Self::Misconfigured { cause, .. }) = self;
        cause
    }
}

/// The future every method of [`UserIdResolver`] returns; boxed so that resolvers can be trait objects.
pub type Answer<'a, T> = Pin<Box<dyn Future<Output = Result<T, ResolverError>> + Send + 'a>>;

/// A user store. Must be called within a tokio runtime.
///
/// Every method fails with [`ResolverError`] when the store cannot answer.
pub trait UserIdResolver: fmt::Debug + Send + Sync {
    /// The users with this login name: more than one only if the store gives it to several, who cannot be told apart.
    fn find_by_login<'a>(&'a self, login: &'a str) -> Answer<'a, Vec<Arc<UserEntry>>>;

    /// The user with this identifier.
    fn find_by_uid<'a>(&'a self, uid: &'a UserId) -> Answer<'a, Option<Arc<UserEntry>>>;

    /// As [`Self::find_by_uid`], for a list. Attributes that only policies use may be missing.
    fn show_by_uid<'a>(&'a self, uid: &'a UserId) -> Answer<'a, Option<Arc<UserEntry>>> {
        self.find_by_uid(uid)
    }

    /// Compares a submitted password with that of the user `uid`; an unknown user is a mismatch.
    fn check_password<'a>(
        &'a self,
        uid: &'a UserId,
        submitted: &'a SecretText,
    ) -> Answer<'a, PasswordVerdict>;

    /// A value that changes with the password of the user `uid`: its hash, or the time of the change. Empty if the store has
    /// or shows neither.
    fn password_mark<'a>(&'a self, uid: &'a UserId) -> Answer<'a, SecretText>;

    /// The users that match all terms, in the order of the store; no terms match everybody.
    fn search<'a>(&'a self, terms: &'a [SearchTerm]) -> Answer<'a, Vec<Arc<UserEntry>>>;

    /// All users, in the order of the store.
    fn list(&self) -> Answer<'_, Vec<Arc<UserEntry>>> {
        Box::pin(async { self.search(&[]).await })
    }

    /// A fingerprint of all users, for stores of which each node has its own copy. Below 2^48, so that it fits a metric.
    fn fingerprint(&self) -> Option<u64> {
        None
    }

    /// Tests the store itself, bypassing every cache.
    fn test(&self) -> Answer<'_, ResolverTest>;
}
