//! Resolver for imported users, who are stored encrypted in the resolver definition.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

use tessera_core::decision::facts::SearchTerm;
use tessera_core::import::managed_users::{IGNORE_CASE, ManagedUser, USERS};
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
    entries: Vec<Arc<UserEntry>>,
    ignores_case: bool,
    /// By each result of [`login_keys`]. Several users share one only if case is ignored.
    by_login: HashMap<String, Vec<usize>>,
    /// Imports reject a shared ID, but a definition may come from elsewhere.
    by_id: HashMap<String, Vec<usize>>,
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
            ..local_user(&user.userid, &user.username, &user.password, user.attributes())
        };
        let entries = users.iter().map(entry).map(Arc::new).collect();
        let (mut by_login, mut by_id) = (HashMap::<_, Vec<_>>::new(), HashMap::<_, Vec<_>>::new());
        for (index, user) in users.iter().enumerate() {
            for key in login_keys(&user.username, ignores_case) {
                by_login.entry(key).or_default().push(index);
            }
            by_id.entry(user.userid.clone()).or_default().push(index);
        }
        Ok(Self {
            name: definition.name().to_owned(),
            users: users.into(),
            entries,
            ignores_case,
            by_login,
            by_id,
        })
    }

    fn with_id(&self, id: &str) -> impl Iterator<Item = Arc<UserEntry>> {
        self.by_id.get(id).into_iter().flatten().filter_map(|index| self.entries.get(*index)).cloned()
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
        Box::pin(async move {
            let found =
                self.entries.iter().filter(|entry| terms.iter().all(|term| matches_term(entry, term)));
            Ok((found.cloned().collect(), false))
        })
    }

    fn inspect(&self) -> ResolverFuture<'_, Inspection> {
        Box::pin(async move {
            let hashes = self.users.iter().map(|user| (user.username.as_str(), user.password.as_str()));
            let (warnings, unverifiable) = HashSurvey::new(HashSource::Database, hashes).into_findings();
            Ok(Inspection { users: self.entries.clone(), warnings, unverifiable, ..Inspection::default() })
        })
    }
}
