//! One read-only transaction on the old database. Every value is read as text and every column by name, so the same
//! code handles all versions and database systems.

use std::collections::BTreeMap;
use std::str::FromStr;
use std::sync::Arc;

use futures::TryStreamExt as _;
use futures::stream::BoxStream;
use sqlx::mysql::MySqlConnectOptions;
use sqlx::postgres::PgConnectOptions;
use sqlx::sqlite::SqliteConnectOptions;
use sqlx::{
    AssertSqlSafe, Column as _, ConnectOptions as _, Connection as _, MySqlConnection, PgConnection,
    Row as _, SqliteConnection,
};
use tessera_client::Secret;
use tessera_core::text::charset::decode_utf8_or_windows_1252;

use crate::error::MigrationError;
use crate::location::Address;

/// A row in which NULL and missing columns read as the empty string.
pub(crate) struct Row {
    pub(crate) columns: Arc<[String]>,
    pub(crate) values: Vec<String>,
}

impl Row {
    pub(crate) fn text(&self, column: &str) -> &str {
        let index = self.columns.iter().position(|name| name.eq_ignore_ascii_case(column));
        index.and_then(|index| self.values.get(index)).map_or("", String::as_str)
    }

    pub(crate) fn flag(&self, column: &str) -> bool {
        is_true(self.text(column))
    }

    pub(crate) fn number<T: FromStr>(&self, column: &str, default: T) -> Result<T, String> {
        match self.text(column) {
            "" => Ok(default),
            text => text.parse().map_err(|_| format!("{column} is not a valid number")),
        }
    }

    #[cfg(test)]
    pub(crate) fn from_cells(cells: &[(&str, &str)]) -> Self {
        Self {
            columns: cells.iter().map(|cell| cell.0.to_owned()).collect(),
            values: cells.iter().map(|cell| cell.1.to_owned()).collect(),
        }
    }
}

pub(crate) fn is_true(text: &str) -> bool {
    ["1", "t", "true"].iter().any(|word| word.eq_ignore_ascii_case(text))
}

enum Connection {
    Postgres(PgConnection),
    MySql(MySqlConnection),
    Sqlite(SqliteConnection),
}

pub(crate) struct Database {
    connection: Connection,
    /// Maps lowercase table names to their actual spelling.
    tables: BTreeMap<String, String>,
    pub(crate) has_latin1_tables: bool,
    /// The lowercase names of the tables whose collation ignores case.
    pub(crate) case_insensitive_tables: Vec<String>,
    /// Repairs UTF-8 that was written through a latin1 connection, as LinOTP 2 did with MySQL.
    pub(crate) repairs_encoding: bool,
}

impl Database {
    pub(crate) async fn open(address: &Address, password: Option<&Secret>) -> Result<Self, MigrationError> {
        let connection = Box::pin(connect(address, password)).await?;
        let (begin, list_tables) = match connection {
            Connection::Postgres(_) => (
                "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY",
                "SELECT relname AS name FROM pg_class WHERE relkind IN ('r', 'p', 'v') AND pg_table_is_visible(oid)",
            ),
            Connection::MySql(_) => (
                "SET TRANSACTION ISOLATION LEVEL REPEATABLE READ; START TRANSACTION WITH CONSISTENT SNAPSHOT, READ ONLY",
                "SELECT table_name AS name, table_collation FROM information_schema.tables WHERE table_schema = DATABASE()",
            ),
            Connection::Sqlite(_) => ("BEGIN", "SELECT name FROM sqlite_master WHERE type = 'table'"),
        };
        let mut database = Self {
            connection,
            tables: BTreeMap::new(),
            has_latin1_tables: false,
            case_insensitive_tables: Vec::new(),
            repairs_encoding: false,
        };
        database.query(begin.to_owned(), &mut drop).await?;
        let mut tables = Vec::new();
        database.query(list_tables.to_owned(), &mut |row| tables.push(row)).await?;
        for table in tables {
            database.has_latin1_tables |= table.text("table_collation").starts_with("latin1");
            if table.text("table_collation").ends_with("_ci") {
                database.case_insensitive_tables.push(table.text("name").to_lowercase());
            }
            database.tables.insert(table.text("name").to_lowercase(), table.text("name").to_owned());
        }
        Ok(database)
    }

    pub(crate) fn has_table(&self, table: &str) -> bool {
        self.tables.contains_key(table)
    }

    pub(crate) fn quote(&self, identifier: &str) -> String {
        let quote = if matches!(self.connection, Connection::MySql(_)) { '`' } else { '"' };
        format!("{quote}{identifier}{quote}")
    }

    pub(crate) fn quoted_table(&self, table: &'static str) -> Result<String, MigrationError> {
        self.tables.get(table).map(|name| self.quote(name)).ok_or(MigrationError::MissingTable(table))
    }

    /// Streams a table. A missing table is an error, because MySQL hides the tables that the account may not read.
    pub(crate) async fn for_each(
        &mut self,
        table: &'static str,
        visit: &mut dyn FnMut(Row),
    ) -> Result<(), MigrationError> {
        self.query(format!("SELECT * FROM {}", self.quoted_table(table)?), visit).await
    }

    pub(crate) async fn rows(&mut self, table: &'static str) -> Result<Vec<Row>, MigrationError> {
        let mut rows = Vec::new();
        self.for_each(table, &mut |row| rows.push(row)).await?;
        Ok(rows)
    }

    pub(crate) async fn distinct(
        &mut self,
        table: &'static str,
        column: &str,
    ) -> Result<Vec<String>, MigrationError> {
        let sql = format!("SELECT DISTINCT {} FROM {}", self.quote(column), self.quoted_table(table)?);
        let mut values = Vec::new();
        self.query(sql, &mut |row| values.push(row.text(column).to_owned())).await?;
        Ok(values)
    }

    /// Reads a table that exists only in some versions.
    pub(crate) async fn optional_rows(&mut self, table: &'static str) -> Result<Vec<Row>, MigrationError> {
        if self.has_table(table) { self.rows(table).await } else { Ok(Vec::new()) }
    }

    pub(crate) async fn query(
        &mut self,
        sql: String,
        visit: &mut dyn FnMut(Row),
    ) -> Result<(), MigrationError> {
        // Use an unprepared statement, so that the database server returns all values as text.
        let sql = sqlx::raw_sql(AssertSqlSafe(sql));
        let decode = |bytes: Option<&[u8]>| bytes.map(decode_utf8_or_windows_1252);
        let repairs_encoding = self.repairs_encoding;
        let visit = &mut |mut row: Row| {
            if repairs_encoding {
                row.values.iter_mut().for_each(repair_encoding);
            }
            visit(row);
        };
        match &mut self.connection {
            Connection::Postgres(connection) => {
                drain(sql.fetch(connection), |row, index| row.try_get_unchecked(index), visit).await
            }
            Connection::MySql(connection) => {
                drain(sql.fetch(connection), |row, index| row.try_get_unchecked(index).map(decode), visit)
                    .await
            }
            Connection::Sqlite(connection) => {
                drain(sql.fetch(connection), |row, index| row.try_get_unchecked(index).map(decode), visit)
                    .await
            }
        }
    }

    pub(crate) async fn close(self) -> Result<(), MigrationError> {
        match self.connection {
            Connection::Postgres(connection) => Ok(connection.close().await?),
            Connection::MySql(connection) => Ok(connection.close().await?),
            Connection::Sqlite(connection) => Ok(connection.close().await?),
        }
    }
}

async fn connect(address: &Address, password: Option<&Secret>) -> Result<Connection, MigrationError> {
    match address {
        Address::Postgres(url) => {
            let mut options: PgConnectOptions =
                url.expose().parse().map_err(|_| MigrationError::InvalidUrl)?;
            if let Some(password) = password {
                options = options.password(password.expose());
            }
            // PgBouncer rejects `extra_float_digits`.
            Ok(Connection::Postgres(options.extra_float_digits(None).connect().await?))
        }
        Address::MySql(url) => {
            let mut options: MySqlConnectOptions =
                url.expose().parse().map_err(|_| MigrationError::InvalidUrl)?;
            if let Some(password) = password {
                options = options.password(password.expose());
            }
            Ok(Connection::MySql(options.charset("utf8mb4").connect().await?))
        }
        Address::Sqlite(path) => {
            // SQLite's own error names neither the file nor the cause.
            std::fs::File::open(path).map_err(|error| MigrationError::Read(path.clone(), error))?;
            Ok(Connection::Sqlite(
                SqliteConnectOptions::new().filename(path).read_only(true).connect().await?,
            ))
        }
    }
}

async fn drain<R: sqlx::Row>(
    mut rows: BoxStream<'_, sqlx::Result<R>>,
    value: impl Fn(&R, usize) -> sqlx::Result<Option<String>>,
    visit: &mut dyn FnMut(Row),
) -> Result<(), MigrationError> {
    let mut columns: Option<Arc<[String]>> = None;
    while let Some(row) = rows.try_next().await? {
        let names = || row.columns().iter().map(|column| column.name().to_owned()).collect();
        let values = (0..row.len()).map(|index| value(&row, index).map(Option::unwrap_or_default));
        visit(Row {
            columns: columns.get_or_insert_with(names).clone(),
            values: values.collect::<Result<_, _>>()?,
        });
    }
    Ok(())
}

/// Turns `JÃ¼rgen` back into `Jürgen`. Text that was stored correctly stays unchanged.
fn repair_encoding(text: &mut String) {
    if !text.is_ascii()
        && let (bytes, _, false) = encoding_rs::WINDOWS_1252.encode(text)
        && let Ok(repaired) = String::from_utf8(bytes.into_owned())
    {
        *text = repaired;
    }
}
