//! Connection pool of an SQL resolver.
//!
//! sqlx's pool is not used, because it keeps retrying a server that refuses connections and then reports only a
//! timeout. Each connection attempt runs in its own task, so it completes and records its failure even if the caller
//! has given up.

use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use sqlx::mysql::MySqlDatabaseError;
use tessera_core::resolver::failure::{FailureCause, ResolverFailure};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::{sleep, timeout};

use super::config::SqlConfig;
use super::connection::{Connection, Options};
use super::error::{DatabaseError, schema_failure, to_failure};
use super::queries::{Statement, Table, schema_queries};
use super::rows::Row;
use crate::resolver::failed_servers::FailedServers;
use crate::resolver::hedge::hedged;

/// Maximum number of concurrent lookups. Each uses one connection, plus a second if the first one hangs.
const LOOKUPS_MAX: usize = 10;
/// Limit on concurrent listings and tests. They use separate connections, so that they do not block lookups.
const CONCURRENT_LISTINGS_MAX: usize = 2;
const CONNECT_TIMEOUT: Duration = Duration::from_millis(2400);
/// Timeout for a whole lookup. Shorter than the node's request timeout.
const LOOKUP_TIMEOUT: Duration = Duration::from_millis(3600);
/// Delay before a lookup on a pooled connection is repeated on a new one.
///
/// A virtual IP may have moved to another server, or a firewall may have dropped the connection.
const HEDGE_DELAY: Duration = Duration::from_millis(1200);
/// Time reserved for the query after connecting, unless the lookup had to wait in the queue.
const QUERY_TIME_MIN: Duration = LOOKUP_TIMEOUT.saturating_sub(CONNECT_TIMEOUT);
/// Timeout for a listing or test.
const LIST_TIMEOUT: Duration = Duration::from_secs(30);
/// Idle connections are closed after this long, because the server limits the number of connections and a firewall may
/// drop idle ones.
const IDLE_TIMEOUT: Duration = Duration::from_secs(60);
/// Delay before retrying rejected credentials, so that the server does not lock the account.
const AUTH_RETRY_DELAY: Duration = Duration::from_secs(10);

/// A table description and the rows that a statement returned.
type Rows = (Arc<Table>, Vec<Row>);

/// The database of one resolver.
#[derive(derive_more::Debug)]
#[debug("Database(config: {config:?})")]
pub(super) struct Database {
    pub(super) config: SqlConfig,
    options: Options,
    /// Identifies the server in messages and in [`FailedServers`].
    address: String,
    failed: Arc<FailedServers>,
    lookups: Arc<Semaphore>,
    list_permits: Semaphore,
    idle: Mutex<IdlePool>,
    last_auth_failure: Mutex<Option<(Instant, DatabaseError)>>,
}

/// The permit and the deadline that the queries of one lookup share, so that it waits in the queue only once.
pub(super) struct Lookup {
    deadline: Instant,
    permit: Arc<OwnedSemaphorePermit>,
}

/// A connection, and the table schema that was read when it was opened.
struct Session {
    connection: Connection,
    table: Arc<Table>,
    last_used: Instant,
}

#[derive(Default)]
struct IdlePool {
    sessions: Vec<Session>,
    /// Whether the task that closes idle connections is running.
    has_reaper: bool,
}

impl Database {
    /// Creates the pool without connecting.
    pub(super) fn new(config: SqlConfig, failed: Arc<FailedServers>) -> Self {
        Self {
            options: Options::new(&config.server),
            address: config.server.address(),
            config,
            failed,
            lookups: Arc::new(Semaphore::new(LOOKUPS_MAX)),
            list_permits: Semaphore::new(CONCURRENT_LISTINGS_MAX),
            idle: Mutex::default(),
            last_auth_failure: Mutex::default(),
        }
    }

    pub(super) async fn start_lookup(&self) -> Result<Lookup, DatabaseError> {
        let deadline = Instant::now() + LOOKUP_TIMEOUT;
        let waiting = Arc::clone(&self.lookups).acquire_owned();
        let permit =
            self.with_timeout(deadline, async { waiting.await.map_err(|_| self.aborted_error()) }).await?;
        Ok(Lookup { deadline, permit: Arc::new(permit) })
    }

    /// Runs a small query. If the pooled connection is broken, retries once on a new connection. If the pooled
    /// connection is slow, tries a new connection in parallel.
    pub(super) async fn look_up(
        self: &Arc<Self>,
        &Lookup { deadline, ref permit }: &Lookup,
        build: impl Fn(&Table) -> Option<Statement>,
    ) -> Result<Rows, DatabaseError> {
        let attempt = async |pooled: Option<Session>| -> Result<Rows, DatabaseError> {
            let is_new = pooled.is_none();
            let session = match pooled {
                Some(session) => session,
                None => self.with_timeout(deadline, self.session(permit)).await?,
            };
            self.read(session, &build, deadline, is_new).await
        };
        let mut attempts = Vec::with_capacity(2);
        if let Some(session) = self.take_idle() {
            attempts.push((HEDGE_DELAY, attempt(Some(session))));
        }
        attempts.push((Duration::MAX, attempt(None)));
        hedged(attempts).await.map_err(|mut problems| problems.pop().unwrap_or_else(|| self.timeout_error()))
    }

    /// Runs a query, and returns the connection to the pool on success.
    async fn read(
        self: &Arc<Self>,
        mut session: Session,
        build: impl Fn(&Table) -> Option<Statement>,
        deadline: Instant,
        is_new: bool,
    ) -> Result<Rows, DatabaseError> {
        let table = Arc::clone(&session.table);
        let Some(statement) = build(&table) else {
            self.release(session);
            return Ok((table, Vec::new()));
        };
        let left = deadline.saturating_duration_since(Instant::now());
        match timeout(left, read(&mut session.connection, &statement)).await {
            Ok(Ok(rows)) if rows.len() >= statement.limit => Err(DatabaseError::invalid(format!(
                "a lookup returned {} rows or more; is the ID column unique?",
                statement.limit
            ))),
            Ok(Ok(rows)) => {
                self.failed.record_success(&self.address);
                self.release(session);
                Ok((table, rows))
            }
            Ok(Err(error)) => Err(self.unusable_error(&error)),
            // Do not count this as a server failure: the pooled connection may be stale, or waiting in the queue may
            // have left too little time for the query.
            Err(_) if !is_new || left < QUERY_TIME_MIN => Err(self.timeout_error()),
            Err(_) => {
                let problem = "lookup timed out; is the table missing an index?";
                Err(self.record_failure(ResolverFailure::no_response(problem)))
            }
        }
    }

    async fn with_timeout<T>(
        &self,
        deadline: Instant,
        work: impl Future<Output = Result<T, DatabaseError>>,
    ) -> Result<T, DatabaseError> {
        let max_wait = deadline.saturating_duration_since(Instant::now());
        if max_wait.is_zero() {
            return Err(self.timeout_error());
        }
        timeout(max_wait, work).await.unwrap_or_else(|_| Err(self.timeout_error()))
    }

    fn timeout_error(&self) -> DatabaseError {
        DatabaseError::Unreachable(ResolverFailure::no_response(format!(
            "timed out waiting for {}",
            self.address
        )))
    }

    /// Runs a large query on a dedicated connection.
    pub(super) async fn list(
        self: &Arc<Self>,
        build: impl Fn(&Table) -> Statement,
    ) -> Result<Rows, DatabaseError> {
        self.check_auth_backoff()?;
        self.query_now(build).await
    }

    /// Like [`Self::list`], but runs even if the credentials were rejected recently.
    pub(super) async fn query_now(
        self: &Arc<Self>,
        build: impl Fn(&Table) -> Statement,
    ) -> Result<Rows, DatabaseError> {
        let late = || {
            let seconds = LIST_TIMEOUT.as_secs();
            self.unreachable(ResolverFailure::no_response(format!("timed out after {seconds} s")))
        };
        let query = async {
            let _permit = self.list_permits.acquire().await;
            let mut session = self.connect_in_task().await?;
            let rows = read(&mut session.connection, &build(&session.table)).await;
            let table = Arc::clone(&session.table);
            close_in_background(session);
            rows.map(|rows| (table, rows)).map_err(|error| self.unusable_error(&error))
        };
        timeout(LIST_TIMEOUT, query).await.unwrap_or_else(|_| Err(late()))
    }

    /// Opens a new connection for a lookup.
    async fn session(self: &Arc<Self>, permit: &Arc<OwnedSemaphorePermit>) -> Result<Session, DatabaseError> {
        // Whatever broke the last connection probably broke all pooled ones.
        self.idle.lock().sessions.clear();
        self.check_auth_backoff()?;
        let (database, permit) = (Arc::clone(self), Arc::clone(permit));
        let connect_task = tokio::spawn(async move { (database.connect().await, permit) });
        let (session, _permit) = connect_task.await.map_err(|_| self.aborted_error())?;
        session
    }

    /// Connects in a separate task, because the drivers can panic if the peer is not a database server.
    async fn connect_in_task(self: &Arc<Self>) -> Result<Session, DatabaseError> {
        let database = Arc::clone(self);
        tokio::spawn(async move { database.connect().await }).await.map_err(|_| self.aborted_error())?
    }

    fn aborted_error(&self) -> DatabaseError {
        self.unreachable(ResolverFailure::other("connection attempt aborted"))
    }

    /// Takes the most recently used session from the pool, unless it has been idle for too long.
    fn take_idle(&self) -> Option<Session> {
        self.idle.lock().sessions.pop().filter(|session| session.last_used.elapsed() < IDLE_TIMEOUT)
    }

    fn release(self: &Arc<Self>, mut session: Session) {
        session.last_used = Instant::now();
        let mut idle = self.idle.lock();
        idle.sessions.push(session);
        if !idle.has_reaper {
            idle.has_reaper = true;
            tokio::spawn(reap_idle(Arc::downgrade(self)));
        }
    }

    /// Fails if the credentials were rejected recently.
    fn check_auth_backoff(&self) -> Result<(), DatabaseError> {
        match &*self.last_auth_failure.lock() {
            Some((at, error)) if at.elapsed() < AUTH_RETRY_DELAY => Err(error.clone()),
            Some(_) | None => Ok(()),
        }
    }

    async fn connect(&self) -> Result<Session, DatabaseError> {
        let open_session = async {
            let mut connection = self.options.connect().await?;
            let columns = describe_columns(&mut connection, &self.config).await;
            Ok((connection, columns))
        };
        let problem = match timeout(CONNECT_TIMEOUT, open_session).await {
            Ok(Ok((connection, columns))) => {
                self.failed.record_success(&self.address);
                *self.last_auth_failure.lock() = None;
                let columns = columns.map_err(|error| {
                    DatabaseError::Unusable(schema_failure(&error).with_server(&self.address))
                })?;
                let table = Table::new(&self.config, &columns).map_err(|problem| {
                    DatabaseError::Unusable(ResolverFailure::new(FailureCause::TableNotFound, problem))
                })?;
                return Ok(Session { connection, table: Arc::new(table), last_used: Instant::now() });
            }
            Ok(Err(ref failed @ sqlx::Error::Database(ref error))) => {
                self.failed.record_success(&self.address);
                let refusal = self.unreachable(to_failure(failed));
                // SQLSTATE class 28: invalid user name or password.
                if error.code().is_some_and(|code| code.starts_with("28")) {
                    let mut refused = self.last_auth_failure.lock();
                    *refused = Some((Instant::now(), refusal.clone()));
                }
                tracing::warn!(resolver.name = %self.config.name, error = %refusal, "database refused the connection");
                return Err(refusal);
            }
            Ok(Err(error)) => to_failure(&error),
            Err(_) => {
                ResolverFailure::no_response(format!("timed out after {} ms", CONNECT_TIMEOUT.as_millis()))
            }
        };
        Err(self.record_failure(problem))
    }

    fn record_failure(&self, failure: ResolverFailure) -> DatabaseError {
        self.failed.record_failure(&self.config.name, &self.address, &failure.message);
        self.unreachable(failure)
    }

    fn unreachable(&self, failure: ResolverFailure) -> DatabaseError {
        DatabaseError::Unreachable(failure.with_server(&self.address))
    }

    fn unusable_error(&self, error: &sqlx::Error) -> DatabaseError {
        DatabaseError::Unusable(to_failure(error).with_server(&self.address))
    }
}

/// Returns the columns of the table with their types.
async fn describe_columns(
    connection: &mut Connection,
    config: &SqlConfig,
) -> Result<Vec<(String, String)>, sqlx::Error> {
    let [all_columns, needed] = schema_queries(config);
    match connection.columns(&all_columns).await {
        Err(sqlx::Error::Database(_)) => connection.columns(&needed).await,
        answered => answered,
    }
}

/// Runs a statement. A value that the database cannot even represent matches nothing.
///
/// Rows can cause the same errors as such a value, so each value is tried alone in a statement that reads no rows.
async fn read(connection: &mut Connection, statement: &Statement) -> Result<Vec<Row>, sqlx::Error> {
    match connection.rows(statement).await {
        Err(error) if is_encoding_error(&error) => {}
        answered => return answered,
    }
    let mut representable = statement.clone();
    for (position, value) in representable.values.iter_mut().enumerate() {
        let alone = (0..statement.values.len()).map(|other| value.clone().filter(|_| other == position));
        let probe = Statement { values: alone.collect(), limit: 0, ..statement.clone() };
        match connection.rows(&probe).await {
            Err(error) if is_encoding_error(&error) => *value = None,
            answered => drop(answered?),
        }
    }
    connection.rows(&representable).await
}

/// Returns true if some text has a character that the database or a column cannot hold.
fn is_encoding_error(error: &sqlx::Error) -> bool {
    error.as_database_error().is_some_and(|error| match error.try_downcast_ref::<MySqlDatabaseError>() {
        // `ER_CANT_AGGREGATE_2COLLATIONS` and `ER_IMPOSSIBLE_STRING_CONVERSION`.
        Some(error) => matches!(error.number(), 1267 | 3988),
        None => matches!(error.code().as_deref(), Some("22021" | "22P05")),
    })
}

/// Closes unused connections until none are left.
async fn reap_idle(database: Weak<Database>) {
    loop {
        sleep(IDLE_TIMEOUT / 2).await;
        let Some(database) = database.upgrade() else { return };
        let mut idle = database.idle.lock();
        idle.sessions
            .extract_if(.., |session| session.last_used.elapsed() >= IDLE_TIMEOUT)
            .for_each(close_in_background);
        if idle.sessions.is_empty() {
            idle.has_reaper = false;
            return;
        }
    }
}

fn close_in_background(session: Session) {
    tokio::spawn(timeout(CONNECT_TIMEOUT, session.connection.close()));
}
