//! Resolvers that read users from a web API. This file has what SCIM and Entra ID share: timeouts, the check that the
//! server returned the requested user, and the connection test.

mod attributes;
mod by_id;
mod client;
mod directory;
mod entra;
#[cfg(any(test, feature = "fuzzing"))]
pub(crate) mod fuzz;
mod group_names;
pub(crate) mod scim;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use tessera_core::configuration::fields::resolver::CHECK_PASSWORDS;
use tessera_core::decision::facts::SearchTerm;
use tessera_core::resolver::failure::ResolverFailure;
use tessera_core::resolver::roster::{Roster, RosterUser};
use tessera_core::secret::SecretText;
use tessera_core::user::group::{Group, KnownGroups, VisibleGroups};
use tessera_core::user::user_input::to_nfc;
use tessera_core::user::{UserEntry, UserId};
use tokio::time::{Instant, timeout_at};

use self::client::{HttpClient, Result, invalid_reply};
use self::directory::{Directory, Listed, User};
pub(crate) use self::entra::Entra;
use self::group_names::GroupNames;
pub(crate) use self::scim::Scim;
use super::definition::{Definition, DefinitionError};
use super::{
    Inspection, PasswordCheck, ResolverError, ResolverFuture, RosterBuilder, UserIdResolver, matches_term,
};
use crate::password::PasswordVerdict;

/// Timeout for a whole lookup. Shorter than the node's request timeout.
const LOOKUP_TIMEOUT: Duration = Duration::from_millis(3600);
/// Timeout for a search or test. Shorter than the node's timeout for long lists.
const SEARCH_TIMEOUT: Duration = Duration::from_secs(50);
/// Timeout for a roster, which is loaded in the background.
const ROSTER_TIMEOUT: Duration = Duration::from_secs(280);
/// The single lookups of a list leave half of the connections to logins.
const CONCURRENT_LOOKUPS: usize = 32;
const USERS_MAX: usize = 200_000;
const TEST_USERS_MAX: usize = 500;
/// Longer logins and IDs are not sent to the server.
const NAME_BYTES_MAX: usize = 512;

#[derive(Debug)]
pub(crate) struct HttpResolver<D> {
    name: String,
    directory: D,
    group_names: GroupNames,
    checks_passwords: bool,
}

impl<D: Directory> HttpResolver<D> {
    /// Reads the definition without connecting.
    pub(crate) async fn open(
        definition: &Definition<'_>,
        directory: fn(&Definition<'_>, HttpClient) -> Result<D, DefinitionError>,
    ) -> Result<Self, ResolverError> {
        let misconfigured = |error| definition.misconfigured(error);
        let client = HttpClient::new(definition).await.map_err(misconfigured)?;
        Ok(Self {
            name: definition.name().to_owned(),
            directory: directory(definition, client).map_err(misconfigured)?,
            group_names: GroupNames::read(definition, D::TRUSTS_DISPLAY_NAMES).map_err(misconfigured)?,
            checks_passwords: definition.flag(CHECK_PASSWORDS.key),
        })
    }

    /// Runs `work` with a deadline.
    fn run<'a, T, F>(&'a self, timeout: Duration, work: impl FnOnce(Instant) -> F) -> ResolverFuture<'a, T>
    where
        F: Future<Output = Result<T>> + Send + 'a,
    {
        let deadline = Instant::now() + timeout;
        let work = Box::pin(work(deadline));
        Box::pin(async move {
            let timed_out = |_| Err(ResolverFailure::no_response("the request timed out"));
            let result = timeout_at(deadline, work).await.unwrap_or_else(timed_out);
            result.map_err(|failure| ResolverError::unavailable(&self.name, failure.cause.clone(), failure))
        })
    }

    /// Runs a lookup that a login may be waiting for.
    fn lookup<'a, T: 'a, F>(&'a self, work: impl FnOnce(Instant) -> F) -> ResolverFuture<'a, T>
    where
        F: Future<Output = Result<T>> + Send + 'a,
    {
        self.run(LOOKUP_TIMEOUT, work)
    }

    async fn by_login(&self, login: &str, deadline: Instant) -> Result<Vec<User>> {
        if !is_plausible(login) {
            return Ok(Vec::new());
        }
        let login = self.directory.full_login(login);
        let users = self.directory.find_by_login(&login, deadline).await?;
        let fold = |login: &str| to_nfc(login).to_lowercase();
        if users.iter().any(|user| fold(&user.entry.login) != fold(&login)) {
            return Err(invalid_reply("a user who does not match the filter"));
        }
        Ok(users)
    }

    async fn by_id(&self, id: &UserId, deadline: Instant) -> Result<Option<User>> {
        if !is_plausible(id.as_str()) {
            return Ok(None);
        }
        Ok(by_id::find_each(&self.directory, &[id.as_str().to_owned()], deadline).await?.pop())
    }

    /// Fails unless the ID leads back to the user, who would otherwise get another user's tokens.
    async fn confirm_id(&self, user: &UserEntry, deadline: Instant) -> Result<()> {
        if D::HAS_UNIQUE_IDS {
            return Ok(());
        }
        let UserEntry { login, user_id, .. } = user;
        match self.by_id(user_id, deadline).await?.map(|owner| owner.entry.login) {
            Some(owner) if owner == *login => Ok(()),
            Some(owner) => Err(invalid_reply(&format!("the ID {user_id} for both {owner} and {login}"))),
            None => Err(invalid_reply(&format!("no user for the ID {user_id} of {login}"))),
        }
    }

    /// Adds the user's groups if a policy refers to groups.
    async fn with_groups(&self, mut user: User, deadline: Instant) -> Result<Arc<UserEntry>> {
        if self.group_names.are_needed() {
            let groups = self.directory.groups_of(&user, deadline).await?;
            self.group_names.add_to(&mut user.entry, &groups)?;
            user.entry.groups = KnownGroups {
                list: self.group_names.describe(&groups),
                is_complete: true,
                ..KnownGroups::default()
            };
        }
        Ok(Arc::new(user.entry))
    }

    async fn all_users(&self, deadline: Instant) -> Result<Listed<User>> {
        let Listed { items, is_doubtful } = self.directory.list(USERS_MAX, deadline).await?;
        Ok(Listed { items: directory::within_limit(items, USERS_MAX, "users")?, is_doubtful })
    }
}

/// Returns false for text that cannot be a login or ID. In a URL's path, dot segments would select another resource.
fn is_plausible(name: &str) -> bool {
    !matches!(name, "" | "." | "..") && name.len() <= NAME_BYTES_MAX && !name.contains(char::is_control)
}

impl<D: Directory> UserIdResolver for HttpResolver<D> {
    fn find_by_login<'a>(&'a self, login: &'a str) -> ResolverFuture<'a, Vec<Arc<UserEntry>>> {
        self.lookup(move |deadline| async move {
            let mut entries = Vec::new();
            for user in self.by_login(login, deadline).await? {
                self.confirm_id(&user.entry, deadline).await?;
                entries.push(self.with_groups(user, deadline).await?);
            }
            Ok(entries)
        })
    }

    fn find_by_uid<'a>(&'a self, uid: &'a UserId) -> ResolverFuture<'a, Option<Arc<UserEntry>>> {
        self.lookup(move |deadline| async move {
            let Some(user) = self.by_id(uid, deadline).await? else { return Ok(None) };
            self.with_groups(user, deadline).await.map(Some)
        })
    }

    fn find_by_uids<'a>(&'a self, uids: &'a [UserId]) -> ResolverFuture<'a, Vec<Arc<UserEntry>>> {
        let mut missing: BTreeSet<_> =
            uids.iter().map(UserId::as_str).filter(|id| is_plausible(id)).map(str::to_owned).collect();
        Box::pin(async move {
            let mut users = Vec::new();
            if missing.len() > 1 {
                users = by_id::search(&self.directory, &mut missing).await;
            }
            let missing = Vec::from_iter(missing);
            // A server that has returned no user yet may be failing, so it gets one request first.
            let (first, rest) = missing.split_at(usize::from(users.is_empty()).min(missing.len()));
            // Each round finishes before the next starts, so that new requests cannot starve throttled ones.
            for round in first.chunks(1).chain(rest.chunks(CONCURRENT_LOOKUPS)) {
                let lookups = self.lookup(|deadline| by_id::find_each(&self.directory, round, deadline));
                users.extend(lookups.await?);
            }
            Ok(users.into_iter().map(|user| Arc::new(user.entry)).collect())
        })
    }

    fn user_groups<'a>(&'a self, uid: &'a UserId) -> ResolverFuture<'a, Option<VisibleGroups>> {
        self.lookup(move |deadline| async move {
            let Some(user) = self.by_id(uid, deadline).await? else { return Ok(None) };
            let list = self.group_names.describe(&self.directory.groups_of(&user, deadline).await?);
            Ok(Some(VisibleGroups { list, gap: None }))
        })
    }

    fn can_read_group<'a>(&'a self, id: &'a str) -> ResolverFuture<'a, bool> {
        self.lookup(move |deadline| async move {
            Ok(is_plausible(id) && self.directory.has_group(id, deadline).await?)
        })
    }

    fn check_password<'a>(
        &'a self,
        uid: &'a UserId,
        submitted: &'a SecretText,
    ) -> ResolverFuture<'a, PasswordCheck> {
        if !self.checks_passwords || submitted.expose().trim().is_empty() {
            return Box::pin(async { Ok(PasswordCheck::Decided(PasswordVerdict::Mismatch)) });
        }
        self.lookup(move |deadline| async move {
            match self.by_id(uid, deadline).await? {
                Some(user) if !user.entry.account.is_disabled && !user.entry.account.is_excluded_guest => {
                    self.directory.check_password(&user.entry, submitted).await.map(PasswordCheck::Decided)
                }
                Some(_) | None => Ok(PasswordCheck::Decided(PasswordVerdict::Mismatch)),
            }
        })
    }

    fn password_version<'a>(&'a self, uid: &'a UserId) -> ResolverFuture<'a, SecretText> {
        self.lookup(move |deadline| async move {
            let user = self.by_id(uid, deadline).await?;
            Ok(SecretText::new(user.map(|user| user.password_version).unwrap_or_default()))
        })
    }

    fn search<'a>(&'a self, terms: &'a [SearchTerm]) -> ResolverFuture<'a, (Vec<Arc<UserEntry>>, bool)> {
        // Servers differ too much in the filters they support, so patterns are matched here.
        let exact = terms.iter().find(|term| term.field == "username" && !term.pattern.contains('*'));
        let timeout = if exact.is_some() { LOOKUP_TIMEOUT } else { SEARCH_TIMEOUT };
        self.run(timeout, move |deadline| async move {
            let Listed { items: users, is_doubtful } = match exact {
                Some(term) => {
                    Listed { items: self.by_login(&term.pattern, deadline).await?, is_doubtful: false }
                }
                None => self.all_users(deadline).await?,
            };
            let matches = |entry: &UserEntry| {
                let attributes = entry.attributes.iter().map(|(name, text)| (name.as_str(), text.as_str()));
                terms.iter().all(|term| exact == Some(term) || matches_term(attributes.clone(), term))
            };
            Ok((
                users.into_iter().map(|user| user.entry).filter(matches).map(Arc::new).collect(),
                is_doubtful,
            ))
        })
    }

    fn list_all(&self) -> ResolverFuture<'_, RosterBuilder> {
        self.run(ROSTER_TIMEOUT, move |deadline| async move {
            let Listed { items: mut users, is_doubtful } = self.all_users(deadline).await?;
            let has_all_groups =
                self.directory.add_groups(&mut users, &self.group_names.named_ids(), deadline).await?;
            let mut listed = Vec::with_capacity(users.len());
            let mut shared = BTreeMap::new();
            let mut share = |group: Arc<Group>| Arc::clone(shared.entry(Arc::clone(&group)).or_insert(group));
            for user in users {
                let mut row = RosterUser::new(&user.entry);
                row.groups = self.group_names.describe(&user.groups).into_iter().map(&mut share).collect();
                let values = self.group_names.member_of(&user.groups)?;
                row.member_of =
                    values.iter().map(|value| share(Arc::new(Group::new(value, value)))).collect();
                listed.push(row);
                // Yield periodically, because logins run on this thread too.
                tokio::task::consume_budget().await;
            }
            let named = self.group_names.named();
            let builder: RosterBuilder =
                Box::new(move || Roster::new(listed, is_doubtful).with_groups(named, has_all_groups));
            Ok(builder)
        })
    }

    fn inspect(&self) -> ResolverFuture<'_, Inspection> {
        self.run(SEARCH_TIMEOUT, move |deadline| async move {
            self.directory.test_access(self.checks_passwords, deadline).await?;
            let listed = self.directory.list(TEST_USERS_MAX, deadline).await?.items;
            if let Some(user) = listed.first() {
                self.group_names.names(&self.directory.groups_of(user, deadline).await?)?;
            }
            self.directory.test_groups(&self.group_names.named_ids(), deadline).await?;
            let paging = self.directory.test_paging(deadline).await.err().map(|failure| failure.to_string());
            let untested = D::UNTESTED_PASSWORDS.filter(|_| self.checks_passwords).map(str::to_owned);
            let is_blind =
                self.checks_passwords && listed.iter().all(|user| user.password_version.is_empty());
            let unseen = is_blind
                .then(|| "a new password ends no session, because no user has a time of change".to_owned());
            let users: Vec<_> = listed.into_iter().map(|user| Arc::new(user.entry)).collect();
            let people = users.iter().filter(|user| user.account.is_listed()).take(TEST_USERS_MAX);
            Ok(Inspection {
                names: Some(people.map(|user| user.user_id.to_string()).collect()),
                has_more: users.len() > TEST_USERS_MAX,
                users,
                warnings: paging.into_iter().chain(untested).chain(unseen).collect(),
                ..Inspection::default()
            })
        })
    }
}
