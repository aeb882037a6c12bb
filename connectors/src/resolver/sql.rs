//! Resolver for a user table in PostgreSQL, MySQL, MariaDB or SQLite.

mod config;
mod connection;
mod dialect;
mod error;
mod pool;
mod queries;
mod rows;

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;

use futures::TryFutureExt as _;
use tessera_core::decision::facts::SearchTerm;
use tessera_core::secret::SecretText;
use tessera_core::user::{HAS_FORMER_ID, UserEntry, UserId};

use self::config::SqlConfig;
use self::error::DatabaseError;
use self::pool::{Database, Lookup};
use self::queries::{BATCH_SIZE, LIST_ROWS_MAX, Table};
use super::definition::Definition;
use super::failed_servers::FailedServers;
use super::{Inspection, ResolverError, ResolverFuture, UserIdResolver};
use crate::password::{HashSource, HashSurvey};

/// Looks up users on demand, without keeping a copy of the table.
#[derive(Debug)]
pub(crate) struct SqlResolver {
    database: Arc<Database>,
}

impl SqlResolver {
    /// Reads the definition without connecting.
    pub(crate) fn new(
        definition: &Definition<'_>,
        root_dir: &Path,
        failed: Arc<FailedServers>,
    ) -> Result<Self, ResolverError> {
        let config =
            SqlConfig::read(definition, root_dir).map_err(|error| definition.misconfigured(error))?;
        Ok(Self { database: Arc::new(Database::new(config, failed)) })
    }

    /// Connects to the database. A missing or invalid table is only logged, as in LinOTP: it may be created later.
    pub(crate) fn probe(&self) -> ResolverFuture<'_, ()> {
        self.run(async move {
            let problem = match self.database.query_now(|table| table.select_by_login("")).await {
                Ok((table, _)) => table.missing_columns.clone(),
                Err(DatabaseError::Unusable(failure)) => failure.message,
                Err(error @ DatabaseError::Unreachable(_)) => return Err(error),
            };
            if !problem.is_empty() {
                let name = &self.database.config.name;
                tracing::warn!(resolver.name = %name, problem, "SQL resolver table is missing or invalid");
            }
            Ok(())
        })
    }

    /// Returns the users with this login or, if there is only one, all users with that user's ID.
    async fn lookup_login(&self, login: &str) -> Result<Vec<UserEntry>, DatabaseError> {
        let lookup = &self.database.start_lookup().await?;
        let select = |table: &Table| (!login.is_empty()).then(|| table.select_by_login(login));
        let (table, rows) = self.database.look_up(lookup, select).await?;
        let mut users = rows::users(&table, rows)?;
        users.retain(|user| table.matches_login(user, login));
        if let Some(user) =
            users.first().filter(|first| users.iter().all(|user| user.user_id == first.user_id))
        {
            let holders = self.holders(lookup, std::slice::from_ref(&user.user_id)).await?;
            if holders.iter().all(|holder| holder.login != user.login) {
                let problem = format!("the ID of {} does not find that user", user.login);
                return Err(DatabaseError::invalid(problem));
            }
            users = holders;
        }
        if users.len() > 1 {
            tracing::warn!(
                resolver.name = %self.database.config.name,
                login,
                "several users in the table share this login or its ID, so none of them can log in"
            );
        }
        Ok(users)
    }

    /// Returns an entry for each login that has one of the IDs.
    async fn holders(&self, lookup: &Lookup, ids: &[UserId]) -> Result<Vec<UserEntry>, DatabaseError> {
        let (table, rows) = self.database.look_up(lookup, |table| Some(table.select_by_ids(ids))).await?;
        let mut holders = rows::users(&table, rows)?;
        // The database may ignore differences such as case, so check that the ID matches exactly.
        holders.retain(|user| ids.contains(&user.user_id));
        Ok(holders)
    }

    async fn find_users(&self, uids: &[UserId]) -> Result<Vec<Arc<UserEntry>>, DatabaseError> {
        let mut users = BTreeMap::new();
        for batch in uids.chunks(BATCH_SIZE) {
            for user in self.holders(&self.database.start_lookup().await?, batch).await? {
                let (id, login) = (user.user_id.clone(), user.login.clone());
                if let Some(other) =
                    users.insert(id.clone(), Arc::new(user)).filter(|other| other.login != login)
                {
                    return Err(DatabaseError::invalid(format!(
                        "{} and {login} share the ID {id}",
                        other.login
                    )));
                }
            }
        }
        Ok(users.into_values().collect())
    }

    /// Returns the user's password hash. Of several, any might be an old one or another user's, so none counts.
    async fn hash(&self, uid: &UserId) -> Result<SecretText, DatabaseError> {
        let lookup = &self.database.start_lookup().await?;
        let (_, rows) = self.database.look_up(lookup, |table| table.select_password(uid)).await?;
        let mut hashes = rows::hashes(&rows, uid);
        Ok(SecretText::new(hashes.pop_first().filter(|_| hashes.is_empty()).unwrap_or_default()))
    }

    /// Searches for users. The `Limit` parameter is ignored for listings, which must be complete.
    async fn search_users(&self, terms: &[SearchTerm]) -> Result<Vec<Arc<UserEntry>>, DatabaseError> {
        let is_listing = terms.iter().all(|term| term.field == HAS_FORMER_ID);
        let limit = match usize::try_from(self.database.config.limit) {
            Ok(limit) if limit > 0 && !is_listing => limit.min(LIST_ROWS_MAX),
            Ok(_) | Err(_) => LIST_ROWS_MAX,
        };
        let (table, rows) = self.database.list(|table| table.select_matching(terms, limit)).await?;
        let is_cut = rows.len() > LIST_ROWS_MAX;
        if is_cut && is_listing {
            return Err(DatabaseError::invalid(format!(
                "the table has more than {limit} rows, too many to list"
            )));
        }
        let mut users = rows::users(&table, rows)?;
        if is_cut || users.len() > limit {
            // The last user may have more rows.
            users.truncate(limit.min(users.len().saturating_sub(1)));
            tracing::info!(resolver.name = %self.database.config.name, limit, "search results truncated");
        }
        Ok(users.into_iter().map(Arc::new).collect())
    }

    async fn run_test(&self) -> Result<Inspection, DatabaseError> {
        let (table, rows) =
            self.database.query_now(|table| table.select_matching(&[], LIST_ROWS_MAX)).await?;
        let has_more = rows.len() > LIST_ROWS_MAX;
        let users: Vec<_> = rows::users(&table, rows)?.into_iter().map(Arc::new).collect();
        let mut warnings = Vec::new();
        if !table.missing_columns.is_empty() {
            warnings.push(table.missing_columns.clone());
        }
        let survey = if table.lacks_password_column(&self.database.config) {
            HashSurvey::unreadable(u64::try_from(users.len()).unwrap_or(u64::MAX))
        } else {
            self.survey_hashes(&table, &mut warnings).await.unwrap_or_else(|cause| {
                warnings.push(format!("failed to inspect the password hashes: {cause}"));
                HashSurvey::default()
            })
        };
        let (problems, unverifiable) = survey.into_findings();
        warnings.extend(problems);
        Ok(Inspection { users, has_more, warnings, unverifiable, ..Inspection::default() })
    }

    async fn survey_hashes(&self, table: &Table, warnings: &mut Vec<String>) -> Result<HashSurvey, String> {
        let Some(statement) = table.select_all_passwords() else { return Ok(HashSurvey::default()) };
        let result = self.database.query_now(|_| statement.clone()).await;
        let (_, rows) = result.map_err(|error| error.to_string())?;
        if rows.len() == LIST_ROWS_MAX {
            warnings.push(format!("only {LIST_ROWS_MAX} password hashes were inspected"));
        }
        let task = tokio::task::spawn_blocking(move || {
            let users = rows
                .iter()
                .filter_map(|row| str::from_utf8(row.get(2)?).ok().zip(str::from_utf8(row.get(1)?).ok()));
            HashSurvey::new(HashSource::Database, users.collect::<BTreeSet<_>>().into_iter())
        });
        task.await.map_err(|error| error.to_string())
    }

    /// Boxes an operation and reports its failure as an outage.
    fn run<'a, T: 'a>(
        &'a self,
        work: impl Future<Output = Result<T, DatabaseError>> + Send + 'a,
    ) -> ResolverFuture<'a, T> {
        let name = &self.database.config.name;
        Box::pin(work.map_err(|error| ResolverError::unavailable(name, error.failure_cause(), error)))
    }
}

impl UserIdResolver for SqlResolver {
    fn find_by_login<'a>(&'a self, login: &'a str) -> ResolverFuture<'a, Vec<Arc<UserEntry>>> {
        self.run(self.lookup_login(login).map_ok(|users| users.into_iter().map(Arc::new).collect()))
    }

    fn find_by_uid<'a>(&'a self, uid: &'a UserId) -> ResolverFuture<'a, Option<Arc<UserEntry>>> {
        self.run(self.find_users(std::slice::from_ref(uid)).map_ok(|mut users| users.pop()))
    }

    fn find_by_uids<'a>(&'a self, uids: &'a [UserId]) -> ResolverFuture<'a, Vec<Arc<UserEntry>>> {
        self.run(self.find_users(uids))
    }

    fn hash_source(&self) -> Option<HashSource> {
        Some(HashSource::Database)
    }

    fn password_version<'a>(&'a self, uid: &'a UserId) -> ResolverFuture<'a, SecretText> {
        self.run(self.hash(uid))
    }

    fn search<'a>(&'a self, terms: &'a [SearchTerm]) -> ResolverFuture<'a, (Vec<Arc<UserEntry>>, bool)> {
        self.run(self.search_users(terms).map_ok(|users| (users, false)))
    }

    fn inspect(&self) -> ResolverFuture<'_, Inspection> {
        self.run(self.run_test())
    }
}
