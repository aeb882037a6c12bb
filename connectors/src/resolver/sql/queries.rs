//! Builds the queries on the user table. Identifiers come from the database schema and are quoted; all user input is
//! passed as bound parameters.

use std::collections::BTreeMap;

use tessera_core::decision::facts::SearchTerm;
use tessera_core::user::{UserEntry, UserId};

use super::super::ANY_FIELD;
use super::account;
use super::config::{PASSWORD, SECRET_FIELDS, SqlConfig, USER_ID, USERNAME};
use super::dialect::{Column, Dialect, to_like_pattern};

/// Limit on rows in a single-user lookup. A view may return the same user several times.
const LOOKUP_ROWS_MAX: usize = 16;
/// Maximum number of IDs in one query.
pub(super) const BATCH_SIZE: usize = 100;
pub(super) const BATCH_ROWS_MAX: usize = BATCH_SIZE * LOOKUP_ROWS_MAX;
/// Maximum number of rows in a listing, which keeps memory use to tens of megabytes.
pub(super) const LIST_ROWS_MAX: usize = 200_000;
/// Comparison operators in searches, longest first so that `<=` is not parsed as `<`.
const OPERATORS: [&str; 4] = [">=", "<=", ">", "<"];

/// A row; all values are read as text.
pub(super) type Row = Vec<Option<String>>;

/// A statement and the values of its placeholders.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Statement {
    pub(super) sql: String,
    pub(super) values: Vec<String>,
}

/// The table schema as reported by the database.
#[derive(Debug)]
pub(super) struct Table {
    dialect: Dialect,
    /// The quoted table name and the resolver's `WHERE` clause.
    source: String,
    /// The non-secret fields and their columns.
    fields: Vec<(String, Column)>,
    user_id: Column,
    username: Column,
    password: Option<Column>,
    /// Lists the mapped fields whose columns do not exist. Empty if all columns exist.
    pub(super) missing_columns: String,
}

/// Returns the quoted table name.
fn quoted_table_name(config: &SqlConfig) -> String {
    let parts = config.table.split('.').map(|part| config.server.dialect.quote_identifier(part));
    parts.collect::<Vec<_>>().join(".")
}

/// Builds two queries that return the table's columns but no rows. The second is a fallback for database accounts that
/// may read only some columns.
pub(super) fn schema_queries(config: &SqlConfig) -> [String; 2] {
    let table = quoted_table_name(config);
    let columns: Vec<String> =
        config.map.values().map(|column| config.server.dialect.quote_identifier(column)).collect();
    [
        format!("SELECT * FROM {table} WHERE 1 = 0"),
        format!("SELECT {} FROM {table} WHERE 1 = 0", columns.join(", ")),
    ]
}

impl Table {
    /// Maps the resolver's fields to the table's columns, given as name and type.
    ///
    /// # Errors
    /// Returns a message for administrators if the ID, login or account status column is missing.
    pub(super) fn new(config: &SqlConfig, columns: &[(String, String)]) -> Result<Self, String> {
        let dialect = config.server.dialect;
        let find = |requested: &str| {
            let same = columns.iter().find(|(name, _)| name == requested);
            let find_ignoring_case = || columns.iter().find(|(name, _)| name.eq_ignore_ascii_case(requested));
            same.or_else(find_ignoring_case).map(|(name, kind)| dialect.column(name, kind))
        };
        let (mut fields, mut missing) = (Vec::new(), Vec::new());
        let (mut user_id, mut username, mut password) = (None, None, None);
        for (field, name) in &config.map {
            let Some(column) = find(name) else {
                missing.push(format!("{name} ({field})"));
                continue;
            };
            match field.as_str() {
                USER_ID => user_id = Some(column.clone()),
                USERNAME => username = Some(column.clone()),
                PASSWORD => password = Some(column.clone()),
                _ => {}
            }
            if !SECRET_FIELDS.contains(&field.as_str()) {
                fields.push((field.clone(), column));
            }
        }
        let missing = if missing.is_empty() {
            String::new()
        } else {
            let known: Vec<&str> = columns.iter().map(|(name, _)| name.as_str()).collect();
            format!(
                "the table {} has no column {}; available columns: {}",
                config.table,
                missing.join(", "),
                known.join(", ")
            )
        };
        if config.map.iter().any(|(field, name)| account::is_status_field(field) && find(name).is_none()) {
            return Err(missing);
        }
        let (Some(user_id), Some(mut username)) = (user_id, username) else { return Err(missing) };
        if config.server.ignores_login_case {
            username.name.push_str(" COLLATE NOCASE");
        }
        let condition = match config.condition.as_str() {
            "" => "1 = 1".to_owned(),
            // The newline stops a trailing SQL comment in the condition from hiding the closing parenthesis.
            condition => format!("({condition}\n)"),
        };
        let source = format!("{} WHERE {condition}", quoted_table_name(config));
        Ok(Self { dialect, source, fields, user_id, username, password, missing_columns: missing })
    }

    /// Returns true if the password is mapped to a column that does not exist.
    pub(super) fn lacks_password_column(&self, config: &SqlConfig) -> bool {
        self.password.is_none() && config.map.iter().any(|(field, _)| field == PASSWORD)
    }

    pub(super) fn select_by_login(&self, login: &str) -> Statement {
        self.select_by(&self.select_list(), &self.username, login)
    }

    pub(super) fn select_by_id(&self, id: &UserId) -> Statement {
        self.select_by(&self.select_list(), &self.user_id, id.as_str())
    }

    pub(super) fn select_by_ids(&self, ids: &[UserId]) -> Statement {
        let equals = |number| self.dialect.equals(&self.user_id, &self.dialect.placeholder(number));
        let any = (1..=ids.len()).map(equals).collect::<Vec<_>>().join(" OR ");
        let sql =
            format!("SELECT {} FROM {} AND ({any}) LIMIT {BATCH_ROWS_MAX}", self.select_list(), self.source);
        Statement { sql, values: ids.iter().map(|id| id.as_str().to_owned()).collect() }
    }

    /// Selects a user's ID and password hash. Returns `None` if the table has no password column.
    pub(super) fn select_password(&self, id: &UserId) -> Option<Statement> {
        let password = self.password.as_ref()?;
        let columns = [&self.user_id, password].map(|column| self.dialect.cast_to_text(&column.name));
        Some(self.select_by(&columns.join(", "), &self.user_id, id.as_str()))
    }

    /// Selects the logins and password hashes. Returns `None` if the table has no password column.
    pub(super) fn select_all_passwords(&self) -> Option<Statement> {
        let columns =
            [&self.username, self.password.as_ref()?].map(|column| self.dialect.cast_to_text(&column.name));
        let sql = format!("SELECT {} FROM {} LIMIT {LIST_ROWS_MAX}", columns.join(", "), self.source);
        Some(Statement { sql, values: Vec::new() })
    }

    pub(super) fn count(&self) -> Statement {
        let sql = format!("SELECT {} FROM {}", self.dialect.cast_to_text("COUNT(*)"), self.source);
        Statement { sql, values: Vec::new() }
    }

    /// Selects up to `limit + 1` users that match all terms.
    pub(super) fn select_matching(&self, terms: &[SearchTerm], limit: usize) -> Statement {
        let mut values = Vec::new();
        let mut conditions = String::new();
        for term in terms {
            let requested = term.pattern.trim();
            if requested.is_empty() {
                continue;
            }
            let columns = self
                .fields
                .iter()
                .filter(|(field, _)| term.field == ANY_FIELD || field.eq_ignore_ascii_case(&term.field));
            let any: Vec<String> =
                columns.map(|(_, column)| self.condition(column, requested, &mut values)).collect();
            if any.is_empty() {
                tracing::debug!(field = %term.field, "SQL resolver is ignoring an unknown search field");
                continue;
            }
            conditions.push_str(&format!(" AND ({})", any.join(" OR ")));
        }
        let sql = format!(
            "SELECT {} FROM {}{conditions} ORDER BY {} LIMIT {}",
            self.select_list(),
            self.source,
            self.username.name,
            limit.saturating_add(1)
        );
        Statement { sql, values }
    }

    fn condition(&self, column: &Column, requested: &str, values: &mut Vec<String>) -> String {
        let placeholder = self.dialect.placeholder(values.len() + 1);
        let comparison =
            OPERATORS.iter().find_map(|operator| Some((operator, requested.strip_prefix(operator)?.trim())));
        match comparison {
            Some((_, value)) if column.is_number() && !is_number(value) => "1 = 0".to_owned(),
            Some((operator, value)) => {
                values.push(value.to_owned());
                self.dialect.comparison(column, operator, &placeholder)
            }
            None => {
                values.push(to_like_pattern(requested));
                self.dialect.like(column, &placeholder)
            }
        }
    }

    /// Builds the `SELECT` list: the mapped fields, plus a flag that is set if the login is case-insensitive.
    fn select_list(&self) -> String {
        let fields = self.fields.iter().map(|(_, column)| column.name.clone());
        let columns: Vec<String> = fields
            .chain(self.dialect.ignores_case_sql(&self.username))
            .map(|name| self.dialect.cast_to_text(&name))
            .collect();
        columns.join(", ")
    }

    fn select_by(&self, columns: &str, column: &Column, value: &str) -> Statement {
        let condition = self.dialect.equals(column, &self.dialect.placeholder(1));
        let sql = format!("SELECT {columns} FROM {} AND {condition} LIMIT {LOOKUP_ROWS_MAX}", self.source);
        Statement { sql, values: vec![value.to_owned()] }
    }

    /// Converts a row to a user. Returns `None` if the ID or login is missing.
    pub(super) fn user(&self, row: Row) -> Option<UserEntry> {
        let is_case_insensitive =
            row.get(self.fields.len()).is_some_and(|value| value.as_deref() == Some("1"));
        let attributes: BTreeMap<String, String> = self
            .fields
            .iter()
            .zip(row)
            .map(|((field, _), value)| (field.clone(), value.unwrap_or_default()))
            .collect();
        let filled = |field: &str| attributes.get(field).filter(|text| !text.is_empty()).cloned();
        let (user_id, login) = (UserId::from(filled(USER_ID)?), filled(USERNAME)?);
        // Case sensitivity can be tested only if the login has letters. SQLite converts only ASCII letters.
        let has_letters = match self.dialect {
            Dialect::Sqlite => login.bytes().any(|byte| byte.is_ascii_alphabetic()),
            Dialect::Postgres | Dialect::MySql => login.to_lowercase() != login.to_uppercase(),
        };
        let ignores_case = is_case_insensitive && has_letters;
        Some(UserEntry {
            ignores_case,
            account: account::read(&attributes),
            ..UserEntry::new(user_id, login, attributes)
        })
    }

    /// Double-checks the login, because MySQL converts non-numeric text to 0 when comparing it with a numeric column.
    pub(super) fn matches_login(&self, user: &UserEntry, login: &str) -> bool {
        !self.username.is_number() || user.login == login
    }
}

fn is_number(text: &str) -> bool {
    text.parse::<f64>().is_ok_and(f64::is_finite)
}
