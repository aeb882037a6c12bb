//! A connection to any supported database.

use std::time::Duration;

use sqlx::mysql::{MySqlConnectOptions, MySqlSslMode};
use sqlx::postgres::{PgConnectOptions, PgSslMode};
use sqlx::sqlite::SqliteConnectOptions;
use sqlx::{
    AssertSqlSafe, Column as _, ColumnIndex, ConnectOptions as _, Connection as _, Database, Decode, Encode,
    Executor, IntoArguments, MySqlConnection, PgConnection, Row as _, SqlSafeStr as _, SqliteConnection,
    Statement as _, Type, TypeInfo as _,
};

use super::config::{CaCertificates, Encryption, Server};
use super::dialect::{Dialect, is_binary_type};
use super::queries::Statement;
use super::rows::Row;

/// How long to wait for a locked database file.
const BUSY_TIMEOUT: Duration = Duration::from_secs(2);

/// Connection options. Does not implement `Debug`, because the drivers' implementations print the password.
pub(super) enum Options {
    Postgres(Box<PgConnectOptions>),
    MySql(Box<MySqlConnectOptions>),
    Sqlite(Box<SqliteConnectOptions>),
}

#[derive(Debug)]
pub(super) enum Connection {
    Postgres(PgConnection),
    MySql(MySqlConnection),
    Sqlite(SqliteConnection),
}

impl Options {
    pub(super) fn new(server: &Server) -> Self {
        match server.dialect {
            Dialect::Postgres => Self::Postgres(Box::new(postgres_options(server))),
            Dialect::MySql => Self::MySql(Box::new(mysql_connect_options(server))),
            Dialect::Sqlite => {
                let options = SqliteConnectOptions::new().filename(&server.database).read_only(true);
                Self::Sqlite(Box::new(options.busy_timeout(BUSY_TIMEOUT).disable_statement_logging()))
            }
        }
    }

    pub(super) async fn connect(&self) -> Result<Connection, sqlx::Error> {
        Ok(match self {
            Self::Postgres(options) => Connection::Postgres(options.connect().await?),
            Self::MySql(options) => {
                let mut connection = options.connect().await?;
                // By default, MySQL silently cuts a view's list of groups at 1,024 bytes.
                connection.execute("SET SESSION group_concat_max_len = 16777216").await?;
                Connection::MySql(connection)
            }
            Self::Sqlite(options) => Connection::Sqlite(options.connect().await?),
        })
    }
}

fn postgres_options(server: &Server) -> PgConnectOptions {
    let mut options = PgConnectOptions::new_without_pgpass()
        .host(&server.host)
        .port(server.port)
        .username(&server.user)
        .password(server.password.expose())
        .application_name("tessera")
        // Do not send `extra_float_digits`: PgBouncer rejects it, and it is not needed because values are read as text.
        .extra_float_digits(None)
        // Cached statements do not work behind PgBouncer, which may switch server connections.
        .statement_cache_capacity(0)
        .ssl_mode(match server.encryption {
            Encryption::Off => PgSslMode::Disable,
            Encryption::Preferred => PgSslMode::Prefer,
            Encryption::Required => PgSslMode::Require,
            Encryption::VerifyFull => PgSslMode::VerifyFull,
        });
    if !server.database.is_empty() {
        options = options.database(&server.database);
    }
    match &server.ca_certificates {
        CaCertificates::None => {}
        CaCertificates::Text(pem) => options = options.ssl_root_cert_from_pem(pem.clone().into_bytes()),
        CaCertificates::File(path) => options = options.ssl_root_cert(path),
    }
    options.disable_statement_logging()
}

fn mysql_connect_options(server: &Server) -> MySqlConnectOptions {
    let mut options = MySqlConnectOptions::new()
        .port(server.port)
        .username(&server.user)
        // The resolver's `WHERE` clause must behave as it does in the MySQL client.
        .pipes_as_concat(false)
        .no_engine_substitution(false)
        .timezone(None)
        .ssl_mode(match server.encryption {
            Encryption::Off => MySqlSslMode::Disabled,
            Encryption::Preferred => MySqlSslMode::Preferred,
            Encryption::Required => MySqlSslMode::Required,
            Encryption::VerifyFull => MySqlSslMode::VerifyIdentity,
        });
    options =
        if server.host.starts_with('/') { options.socket(&server.host) } else { options.host(&server.host) };
    if !server.password.expose().is_empty() {
        options = options.password(server.password.expose());
    }
    if !server.database.is_empty() {
        options = options.database(&server.database);
    }
    match &server.ca_certificates {
        CaCertificates::None => {}
        CaCertificates::Text(pem) => options = options.ssl_ca_from_pem(pem.clone().into_bytes()),
        CaCertificates::File(path) => options = options.ssl_ca(path),
    }
    options.disable_statement_logging()
}

impl Connection {
    /// Returns the names and types of the columns a statement returns.
    pub(super) async fn columns(&mut self, sql: &str) -> Result<Vec<(String, String)>, sqlx::Error> {
        match self {
            Self::Postgres(connection) => columns(connection, sql).await,
            Self::MySql(connection) => columns(connection, sql).await,
            Self::Sqlite(connection) => columns(connection, sql).await,
        }
    }

    /// Runs a statement and returns its rows. All columns must be text or bytes.
    pub(super) async fn rows(&mut self, statement: &Statement) -> Result<Vec<Row>, sqlx::Error> {
        match self {
            Self::Postgres(connection) => pgbouncer_safe_rows(connection, statement).await,
            Self::MySql(connection) => rows(connection, statement).await,
            Self::Sqlite(connection) => rows(connection, statement).await,
        }
    }

    /// Closes the connection gracefully, so that the server does not log an aborted connection.
    pub(super) async fn close(self) -> Result<(), sqlx::Error> {
        match self {
            Self::Postgres(connection) => connection.close().await,
            Self::MySql(connection) => connection.close().await,
            Self::Sqlite(connection) => connection.close().await,
        }
    }
}

/// Like [`rows`], but safe with `PgBouncer`, which may run each transaction on a different server connection.
///
/// A statement must therefore be prepared and run in the same transaction. On another connection, its name could refer
/// to another client's statement.
async fn pgbouncer_safe_rows(
    connection: &mut PgConnection,
    statement: &Statement,
) -> Result<Vec<Row>, sqlx::Error> {
    let mut transaction = connection.begin().await?;
    let found = rows(&mut *transaction, statement).await;
    if found.is_ok() {
        transaction.commit().await?;
    } else {
        transaction.rollback().await?;
    }
    found
}

async fn columns<C, D>(connection: &mut C, sql: &str) -> Result<Vec<(String, String)>, sqlx::Error>
where
    D: Database,
    for<'c> &'c mut C: Executor<'c, Database = D>,
    str: Type<D>,
{
    let statement = connection.prepare(AssertSqlSafe(sql.to_owned()).into_sql_str()).await?;
    let column = |column: &D::Column| {
        let kind = column.type_info();
        // MySQL's driver also calls text binary if its collation is.
        let is_text = is_binary_type(kind.name()) && <str as Type<D>>::compatible(kind);
        (column.name().to_owned(), if is_text { "TEXT" } else { kind.name() }.to_owned())
    };
    Ok(statement.columns().iter().map(column).collect())
}

async fn rows<C, D>(connection: &mut C, statement: &Statement) -> Result<Vec<Row>, sqlx::Error>
where
    D: Database,
    for<'c> &'c mut C: Executor<'c, Database = D>,
    D::Arguments: IntoArguments<D>,
    for<'v> Option<&'v str>: Encode<'v, D> + Type<D>,
    for<'v> Vec<u8>: Decode<'v, D>,
    usize: ColumnIndex<D::Row>,
{
    let mut query = sqlx::query::<D>(AssertSqlSafe(format!("{} LIMIT {}", statement.sql, statement.limit)));
    for value in &statement.values {
        query = query.bind(value.as_deref());
    }
    let value = |row: &D::Row, index| row.try_get_unchecked::<Option<_>, usize>(index);
    let values = |row: &D::Row| (0..row.len()).map(|at| Ok(value(row, at)?.unwrap_or_default())).collect();
    connection.fetch_all(query).await?.iter().map(values).collect()
}
