//! Resolver for imported users, who are stored encrypted in the resolver definition.
//!
//! There may be 200,000, so work on all of them runs on a blocking thread, and an entry is built only when it is asked for.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

use tessera_core::decision::facts::SearchTerm;
use tessera_core::import::managed_users::{IGNORE_CASE, ManagedUser, USERS, stored_list};
use tessera_core::resolver::failure::FailureCause;
use tessera_core::secret::SecretText;
use tessera_core::text::text_search::fold;
use tessera_core::user::{UserEntry, UserId};

use super::definition::{Definition, DefinitionError};
use super::{Inspection, ResolverError, ResolverFuture, UserIdResolver, local_user, matches_term, only_user};
use crate::password::{HashSource, HashSurvey};

#[derive(derive_more::Debug)]
#[debug("ManagedResolver(users: {:?})", users.len())]
pub(crate) struct ManagedResolver {
    name: String,
    users: Arc<[ManagedUser]>,
    ignores_case: bool,
    /// By each result of [`login_keys`]. Several users share one only if case is ignored.
    by_login: HashMap<String, Vec<usize>>,
    /// Imports reject a shared ID, but a definition may come from elsewhere.
    by_id: HashMap<String, Vec<usize>>,
}

impl ManagedResolver {
    pub(crate) async fn open(definition: &Definition<'_>) -> Result<Self, ResolverError> {
        let list = definition.secret_bytes(USERS).map_err(|error| definition.misconfigured(error))?;
        let (name, ignores_case) = (definition.name().to_owned(), definition.flag(IGNORE_CASE));
        let load = move || Some(Self::new(name, stored_list::decode(&list)?, ignores_case));
        run_blocking(definition.name(), load)
            .await?
            .ok_or_else(|| definition.misconfigured(DefinitionError::invalid(USERS, "malformed user list")))
    }

    fn new(name: String, users: Vec<ManagedUser>, ignores_case: bool) -> Self {
        let (mut by_login, mut by_id) = (HashMap::<_, Vec<_>>::new(), HashMap::<_, Vec<_>>::new());
        for (index, user) in users.iter().enumerate() {
            for key in login_keys(&user.username, ignores_case) {
                by_login.entry(key).or_default().push(index);
            }
            by_id.entry(user.userid.clone()).or_default().push(index);
        }
        Self { name, users: users.into(), ignores_case, by_login, by_id }
    }

    fn with_id(&self, id: &str) -> impl Iterator<Item = Arc<UserEntry>> {
        let users = self.by_id.get(id).into_iter().flatten().filter_map(|index| self.users.get(*index));
        users.map(|user| entry(user, self.ignores_case))
    }
}

fn entry(user: &ManagedUser, ignores_case: bool) -> Arc<UserEntry> {
    let entry = local_user(&user.userid, &user.username, &user.password, user.attributes());
    Arc::new(UserEntry { ignores_case, ..entry })
}

async fn run_blocking<T: Send + 'static>(
    resolver: &str,
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, ResolverError> {
    let result = tokio::task::spawn_blocking(work).await;
    result.map_err(|error| ResolverError::unavailable(resolver, FailureCause::Other, error))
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
        let users = found.into_iter().filter_map(|index| self.users.get(*index));
        Box::pin(async move { Ok(users.flat_map(|user| self.with_id(&user.userid)).collect()) })
    }

    fn find_by_uid<'a>(&'a self, uid: &'a UserId) -> ResolverFuture<'a, Option<Arc<UserEntry>>> {
        Box::pin(async move { only_user(&self.name, self.with_id(uid.as_str()).collect()) })
    }

    fn hash_source(&self) -> Option<HashSource> {
        Some(HashSource::Database)
    }

    fn password_version<'a>(&'a self, uid: &'a UserId) -> ResolverFuture<'a, SecretText> {
        Box::pin(async move {
            self.find_by_uid(uid).await?;
            let user = self.by_id.get(uid.as_str()).and_then(|indexes| self.users.get(*indexes.last()?));
            Ok(SecretText::from(user.map_or("", |user| user.password.as_str())))
        })
    }

    fn search<'a>(&'a self, terms: &'a [SearchTerm]) -> ResolverFuture<'a, (Vec<Arc<UserEntry>>, bool)> {
        let (users, terms, ignores_case) = (Arc::clone(&self.users), terms.to_vec(), self.ignores_case);
        Box::pin(run_blocking(&self.name, move || {
            let found = users
                .iter()
                .filter(|user| terms.iter().all(|term| matches_term(user.fields().into_iter(), term)));
            (found.map(|user| entry(user, ignores_case)).collect(), false)
        }))
    }

    fn inspect(&self) -> ResolverFuture<'_, Inspection> {
        let (users, ignores_case) = (Arc::clone(&self.users), self.ignores_case);
        Box::pin(run_blocking(&self.name, move || {
            let hashes = users.iter().map(|user| (user.username.as_str(), user.password.as_str()));
            let (warnings, unverifiable) = HashSurvey::new(HashSource::Database, hashes).into_findings();
            let users = users.iter().map(|user| entry(user, ignores_case)).collect();
            Inspection { users, warnings, unverifiable, ..Inspection::default() }
        }))
    }
}
