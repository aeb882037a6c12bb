//! Resolver for imported users, who are stored encrypted in the resolver definition.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

use tessera_core::decision::facts::{ResolverTest, SearchTerm};
use tessera_core::import::managed_users::{IGNORE_CASE, ManagedUser, USERS};
use tessera_core::resolver::hash_problem::HashProblem;
use tessera_core::secret::SecretText;
use tessera_core::text::text_search::fold;
use tessera_core::user::{UserEntry, UserId};

use super::definition::{Definition, DefinitionError};
use super::{PasswordCheck, ResolverError, ResolverFuture, UserIdResolver, matches_term, status_from_hash};
use crate::password::{HashSource, HashSurvey, find_problem};

pub(crate) struct ManagedResolver {
    users: Arc<[ManagedUser]>,
    entries: Vec<Arc<UserEntry>>,
    ignores_case: bool,
    /// By each result of [`login_keys`]. Several users share one only if case is ignored.
    by_login: HashMap<String, Vec<usize>>,
    by_id: HashMap<String, usize>,
}

impl std::fmt::Debug for ManagedResolver {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("ManagedResolver").field("users", &self.users.len()).finish_non_exhaustive()
    }
}

impl ManagedResolver {
    pub(crate) fn new(definition: &Definition<'_>) -> Result<Self, ResolverError> {
        let text = definition.secret(USERS).map_err(|error| definition.misconfigured(error))?;
        let users: Vec<ManagedUser> = match text.expose() {
            "" => Vec::new(),
            text => serde_json::from_str(text).map_err(|_| {
                definition.misconfigured(DefinitionError::invalid(USERS, "malformed user list"))
            })?,
        };
        let ignores_case = definition.flag(IGNORE_CASE);
        let entry = |user: &ManagedUser| UserEntry {
            ignores_case,
            account: status_from_hash(&user.password),
            ..UserEntry::new(UserId::from(user.userid.as_str()), user.username.clone(), user.attributes())
        };
        let entries = users.iter().map(entry).map(Arc::new).collect();
        let (mut by_login, mut by_id) = (HashMap::<_, Vec<_>>::new(), HashMap::new());
        for (index, user) in users.iter().enumerate() {
            for key in login_keys(&user.username, ignores_case) {
                by_login.entry(key).or_default().push(index);
            }
            by_id.insert(user.userid.clone(), index);
        }
        Ok(Self { users: users.into(), entries, ignores_case, by_login, by_id })
    }

    fn entry(&self, index: Option<&usize>) -> Option<Arc<UserEntry>> {
        index.and_then(|index| self.entries.get(*index)).cloned()
    }
}

/// MySQL's collations that ignore case ignore accents too. Some read `ß` as `ss`, and others as `s`.
fn login_keys(login: &str, ignores_case: bool) -> BTreeSet<String> {
    if ignores_case {
        [fold(login), fold(&login.replace('ß', "s"))].into()
    } else {
        [login.to_owned()].into()
    }
}

impl UserIdResolver for ManagedResolver {
    fn find_by_login<'a>(&'a self, login: &'a str) -> ResolverFuture<'a, Vec<Arc<UserEntry>>> {
        let keys = login_keys(login, self.ignores_case);
        let found: BTreeSet<&usize> =
            keys.iter().filter_map(|key| self.by_login.get(key)).flatten().collect();
        Box::pin(async move { Ok(found.into_iter().filter_map(|index| self.entry(Some(index))).collect()) })
    }

    fn find_by_uid<'a>(&'a self, uid: &'a UserId) -> ResolverFuture<'a, Option<Arc<UserEntry>>> {
        Box::pin(async move { Ok(self.entry(self.by_id.get(uid.as_str()))) })
    }

    fn check_password<'a>(&'a self, uid: &'a UserId, _: &'a SecretText) -> ResolverFuture<'a, PasswordCheck> {
        Box::pin(async move {
            Ok(PasswordCheck::against(HashSource::Database, self.password_version(uid).await?))
        })
    }

    fn hash_problem<'a>(&'a self, uid: &'a UserId) -> ResolverFuture<'a, Option<HashProblem>> {
        Box::pin(
            async move { Ok(find_problem(HashSource::Database, self.password_version(uid).await?.expose())) },
        )
    }

    fn password_version<'a>(&'a self, uid: &'a UserId) -> ResolverFuture<'a, SecretText> {
        Box::pin(async move {
            let user = self.by_id.get(uid.as_str()).and_then(|index| self.users.get(*index));
            Ok(SecretText::from(user.map_or("", |user| user.password.as_str())))
        })
    }

    fn search<'a>(&'a self, terms: &'a [SearchTerm]) -> ResolverFuture<'a, Vec<Arc<UserEntry>>> {
        Box::pin(async move {
            let found =
                self.entries.iter().filter(|entry| terms.iter().all(|term| matches_term(entry, term)));
            Ok(found.cloned().collect())
        })
    }

    fn test(&self) -> ResolverFuture<'_, ResolverTest> {
        Box::pin(async move {
            let hashes = self.users.iter().map(|user| (user.username.as_str(), user.password.as_str()));
            let rows = self.users.len().try_into().unwrap_or(u64::MAX);
            Ok(HashSurvey::new(HashSource::Database, hashes).into_test(rows, Vec::new()))
        })
    }
}
