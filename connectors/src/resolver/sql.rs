//! Resolver for a user table in PostgreSQL, MySQL, MariaDB or SQLite.

mod account;
mod config;
mod connection;
mod dialect;
mod error;
mod pool;
mod queries;

use std::collections::HashSet;
use std::path::Path;
use std::sync::Arc;

use futures::TryFutureExt as _;
use futures::future::try_join_all;
use tessera_core::decision::facts::{ResolverTest, SearchTerm};
use tessera_core::resolver::failure::ResolverFailure;
use tessera_core::resolver::hash_problem::HashProblem;
use tessera_core::secret::SecretText;
use tessera_core::user::{UserEntry, UserId};

use self::config::SqlConfig;
use self::error::DatabaseError;
use self::pool::Database;
use self::queries::{BATCH_ROWS_MAX, BATCH_SIZE, LIST_ROWS_MAX, Row, Table};
use super::definition::Definition;
use super::failed_servers::FailedServers;
use super::{PasswordCheck, ResolverError, ResolverFuture, UserIdResolver};
use crate::password::{HashSource, HashSurvey, find_problem};

/// Leaves half of the connections to logins.
const CONCURRENT_LOOKUPS: usize = 5;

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

    /// Returns the distinct users with this login.
    async fn lookup_login(&self, login: &str) -> Result<Vec<Arc<UserEntry>>, DatabaseError> {
        if login.is_empty() {
            return Ok(Vec::new());
        }
        let (table, rows) = self.database.look_up(|table| Some(table.select_by_login(login))).await?;
        let mut users: Vec<Arc<UserEntry>> = Vec::new();
        for user in rows.into_iter().filter_map(|row| table.user(row)) {
            if table.matches_login(&user, login) && users.iter().all(|known| known.user_id != user.user_id) {
                users.push(Arc::new(user));
            }
        }
        if users.len() > 1 {
            tracing::warn!(
                resolver.name = %self.database.config.name,
                login,
                "several users in the table have this login, so none of them can log in"
            );
        }
        Ok(users)
    }

    async fn find_by_uid(&self, uid: &UserId) -> Result<Option<UserEntry>, DatabaseError> {
        let (table, rows) = self.database.look_up(|table| Some(table.select_by_id(uid))).await?;
        // The database may ignore differences such as case, so check that the ID matches exactly.
        Ok(rows.into_iter().filter_map(|row| table.user(row)).find(|user| user.user_id == *uid))
    }

    async fn find_users(&self, uids: &[UserId]) -> Result<Vec<Arc<UserEntry>>, DatabaseError> {
        let mut users = Vec::with_capacity(uids.len());
        for batch in uids.chunks(BATCH_SIZE) {
            let (table, rows) = self.database.look_up(|table| Some(table.select_by_ids(batch))).await?;
            // One ID that does not fit the column's type empties the result, and one user's duplicates can fill it.
            if rows.is_empty() || rows.len() == BATCH_ROWS_MAX {
                for part in batch.chunks(CONCURRENT_LOOKUPS) {
                    let lookups: Vec<_> = part.iter().map(|uid| self.find_by_uid(uid)).collect();
                    users.extend(try_join_all(lookups).await?.into_iter().flatten());
                }
            } else {
                let mut requested: HashSet<&UserId> = batch.iter().collect();
                let found = rows.into_iter().filter_map(|row| table.user(row));
                users.extend(found.filter(|user| requested.remove(&user.user_id)));
            }
        }
        Ok(users.into_iter().map(Arc::new).collect())
    }

    async fn password_hash(&self, uid: &UserId) -> Result<Option<String>, DatabaseError> {
        let (_, rows) = self.database.look_up(|table| table.select_password(uid)).await?;
        let hash = |row: Row| {
            let [Some(id), Some(hash)] = <[Option<String>; 2]>::try_from(row).ok()? else { return None };
            (id == uid.as_str() && !hash.is_empty()).then_some(hash)
        };
        Ok(rows.into_iter().find_map(hash))
    }

    /// Searches for users. The `Limit` parameter is ignored for unfiltered listings, which must be complete.
    async fn search_users(&self, terms: &[SearchTerm]) -> Result<Vec<Arc<UserEntry>>, DatabaseError> {
        let limit = match usize::try_from(self.database.config.limit) {
            Ok(limit) if limit > 0 && !terms.is_empty() => limit.min(LIST_ROWS_MAX),
            Ok(_) | Err(_) => LIST_ROWS_MAX,
        };
        let (table, rows) = self.database.list(|table| table.select_matching(terms, limit)).await?;
        if rows.len() > limit {
            if terms.is_empty() {
                let text = format!("the table has more than {limit} users, too many to list");
                return Err(DatabaseError::Unusable(ResolverFailure::other(text)));
            }
            tracing::info!(resolver.name = %self.database.config.name, limit, "search results truncated");
        }
        let mut known = HashSet::new();
        let users = rows.into_iter().take(limit).filter_map(|row| table.user(row));
        Ok(users.filter(|user| known.insert(user.user_id.clone())).map(Arc::new).collect())
    }

    async fn run_test(&self) -> Result<ResolverTest, DatabaseError> {
        let (table, rows) = self.database.query_now(Table::count).await?;
        let count = rows.into_iter().flatten().flatten().next().and_then(|text| text.parse().ok());
        let rows = count
            .ok_or_else(|| DatabaseError::Unusable(ResolverFailure::other("failed to count the users")))?;
        let mut warnings = Vec::new();
        if !table.missing_columns.is_empty() {
            warnings.push(table.missing_columns.clone());
        }
        if table.lacks_password_column(&self.database.config) {
            return Ok(HashSurvey::unreadable(rows).into_test(rows, warnings));
        }
        let survey = self.survey_hashes(&table, &mut warnings).await.unwrap_or_else(|cause| {
            warnings.push(format!("failed to inspect the password hashes: {cause}"));
            HashSurvey::default()
        });
        Ok(survey.into_test(rows, warnings))
    }

    async fn survey_hashes(&self, table: &Table, warnings: &mut Vec<String>) -> Result<HashSurvey, String> {
        let Some(statement) = table.select_all_passwords() else { return Ok(HashSurvey::default()) };
        let result = self.database.query_now(|_| statement.clone()).await;
        let (_, rows) = result.map_err(|error| error.to_string())?;
        if rows.len() == LIST_ROWS_MAX {
            warnings.push(format!("only {LIST_ROWS_MAX} password hashes were inspected"));
        }
        let task = tokio::task::spawn_blocking(move || {
            let users = rows.iter().filter_map(|row| row.first()?.as_deref().zip(row.get(1)?.as_deref()));
            HashSurvey::new(HashSource::Database, users)
        });
        task.await.map_err(|error| error.to_string())
    }

    /// Boxes an operation and reports its failure as [`ResolverError::Unavailable`].
    fn run<'a, T: 'a>(
        &'a self,
        work: impl Future<Output = Result<T, DatabaseError>> + Send + 'a,
    ) -> ResolverFuture<'a, T> {
        Box::pin(work.map_err(|error| ResolverError::Unavailable {
            resolver: self.database.config.name.clone(),
            cause: error.failure_cause(),
            source: Arc::new(error),
        }))
    }
}

impl UserIdResolver for SqlResolver {
    fn find_by_login<'a>(&'a self, login: &'a str) -> ResolverFuture<'a, Vec<Arc<UserEntry>>> {
        self.run(self.lookup_login(login))
    }

    fn find_by_uid<'a>(&'a self, uid: &'a UserId) -> ResolverFuture<'a, Option<Arc<UserEntry>>> {
        self.run(async move { Ok(self.find_by_uid(uid).await?.map(Arc::new)) })
    }

    fn find_by_uids<'a>(&'a self, uids: &'a [UserId]) -> ResolverFuture<'a, Vec<Arc<UserEntry>>> {
        self.run(self.find_users(uids))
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
        self.run(async move { Ok(SecretText::new(self.password_hash(uid).await?.unwrap_or_default())) })
    }

    fn search<'a>(&'a self, terms: &'a [SearchTerm]) -> ResolverFuture<'a, Vec<Arc<UserEntry>>> {
        self.run(self.search_users(terms))
    }

    fn test(&self) -> ResolverFuture<'_, ResolverTest> {
        self.run(self.run_test())
    }
}
