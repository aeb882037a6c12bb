//! The operations that each web API implements.

use std::collections::BTreeMap;
use std::fmt::Debug;

use tessera_core::secret::SecretText;
use tessera_core::user::UserEntry;
use tokio::time::Instant;

use super::client::{Result, invalid_reply};
use crate::password::PasswordVerdict;

/// Maximum number of groups of one user.
pub(super) const GROUPS_MAX: usize = 5000;
/// Maximum number of groups, or members of one group, in a roster.
pub(super) const LISTED_MAX: usize = 200_000;

/// Maps group IDs to display names, where known.
pub(super) type Groups = BTreeMap<String, Option<String>>;

#[derive(Debug)]
pub(crate) struct User {
    pub(super) entry: UserEntry,
    pub(super) password_version: String,
    /// The groups known so far, which may not be all.
    pub(super) groups: Groups,
}

pub(crate) struct Listed<T> {
    pub(super) items: Vec<T>,
    /// Whether the server may have withheld some.
    pub(super) is_doubtful: bool,
}

/// A web API with users. The caller enforces each `deadline`; implementations use it to decide whether to retry.
pub(crate) trait Directory: Debug + Send + Sync {
    /// Whether policies may identify groups by their display names.
    const TRUSTS_DISPLAY_NAMES: bool;
    /// The warning to give if the connection test cannot show that password checks work.
    const UNTESTED_PASSWORDS: Option<&'static str> = None;
    /// Whether the IDs are the service's own keys. Otherwise, each login checks that its ID is not another user's.
    const HAS_UNIQUE_IDS: bool;

    /// Returns the server's name for a submitted login.
    fn full_login(&self, login: &str) -> String {
        login.to_owned()
    }

    fn find_by_login(&self, login: &str, deadline: Instant)
    -> impl Future<Output = Result<Vec<User>>> + Send;

    /// Returns `None` if the server says that the user does not exist, subject to [`Self::confirm_absence`].
    fn find_by_id(&self, id: &str, deadline: Instant) -> impl Future<Output = Result<Option<User>>> + Send;

    /// Fails if the server would also report an existing user as missing.
    fn confirm_absence(&self, _deadline: Instant) -> impl Future<Output = Result<()>> + Send {
        async { Ok(()) }
    }

    /// Returns how many of these IDs fit in one request.
    fn ids_per_search(ids: &[String]) -> usize;

    /// Sends one request for several users. The result may lack some of them, and may contain others.
    fn search_by_ids(
        &self,
        ids: &[String],
        deadline: Instant,
    ) -> impl Future<Output = Result<Vec<User>>> + Send;

    /// Lists users, and stops once there are more than `limit`.
    fn list(&self, limit: usize, deadline: Instant) -> impl Future<Output = Result<Listed<User>>> + Send;

    /// Returns all of the user's groups or fails, because a partial list could lift a policy's restriction.
    fn groups_of(&self, user: &User, deadline: Instant) -> impl Future<Output = Result<Groups>> + Send;

    fn has_group(&self, id: &str, deadline: Instant) -> impl Future<Output = Result<bool>> + Send;

    /// Fills in the groups for a roster, including at least those in `named_ids`. Returns false if the server
    /// does not list all memberships.
    fn add_groups(
        &self,
        users: &mut [User],
        named_ids: &[String],
        deadline: Instant,
    ) -> impl Future<Output = Result<bool>> + Send;

    /// Sends the password at most once, because servers count wrong passwords.
    fn check_password(
        &self,
        user: &UserEntry,
        password: &SecretText,
    ) -> impl Future<Output = Result<PasswordVerdict>> + Send;

    /// Checks the access that a successful listing does not prove.
    fn test_access(
        &self,
        checks_passwords: bool,
        deadline: Instant,
    ) -> impl Future<Output = Result<()>> + Send;

    /// Fails if the list of all users or groups may be incomplete.
    fn test_paging(&self, _deadline: Instant) -> impl Future<Output = Result<()>> + Send {
        async { Ok(()) }
    }

    /// Looks for mistakes that would make a group appear empty.
    fn test_groups(&self, named_ids: &[String], deadline: Instant)
    -> impl Future<Output = Result<()>> + Send;
}

pub(super) fn within_limit<T>(items: Vec<T>, limit: usize, noun: &str) -> Result<Vec<T>> {
    if items.len() > limit { Err(invalid_reply(&format!("more than {limit} {noun}"))) } else { Ok(items) }
}
