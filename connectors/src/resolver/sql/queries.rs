//! Builds the queries on the user table. Identifiers come from the database schema and are quoted; all user input is
//! passed as bound parameters.

use tessera_core::decision::facts::SearchTerm;
use tessera_core::user::{HAS_FORMER_ID, UserEntry, UserId};

use super::super::{ANY_FIELD, account};
use super::config::{GROUPS, PASSWORD, SECRET_FIELDS, SqlConfig, USER_ID, USERNAME};
use super::dialect::{Column, Dialect, Values, to_like_pattern};

/// Limit on rows in a single-user lookup. A view may have a row for each of the user's groups.
const LOOKUP_ROWS_MAX: usize = 5000;
/// Maximum number of IDs in one query.
pub(super) const BATCH_SIZE: usize = 100;
/// Maximum number of rows in a listing, which keeps memory use to tens of megabytes.
pub(super) const LIST_ROWS_MAX: usize = 200_000;
/// Comparison operators in searches, longest first so that `<=` is not parsed as `<`.
const OPERATORS: [&str; 4] = [">=", "<=", ">", "<"];

/// A statement and the values of its placeholders.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Statement {
    pub(super) sql: String,
    pub(super) values: Values,
    pub(super) limit: usize,
}

/// The table schema as reported by the database.
#[derive(Debug)]
pub(super) struct Table {
    pub(super) dialect: Dialect,
    /// The quoted table name and the resolver's `WHERE` clause.
    source: String,
    /// The non-secret fields and their columns.
    pub(super) fields: Vec<(String, Column)>,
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
        for (field, name) in &config.map {
            match find(name) {
                None => missing.push(format!("{name} ({field})")),
                Some(_) if SECRET_FIELDS.contains(&field.as_str()) => {}
                Some(column) => fields.push((field.clone(), column)),
            }
        }
        let [user_id, username, password] =
            [USER_ID, USERNAME, PASSWORD].map(|field| find(config.map.get(field)?));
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
        self.password.is_none() && config.map.contains_key(PASSWORD)
    }

    pub(super) fn select_by_login(&self, login: &str) -> Statement {
        let mut values = Values::new();
        let condition = self.dialect.equals(&self.username, login, &mut values);
        self.select(&self.select_list(), &condition, values, LOOKUP_ROWS_MAX)
    }

    pub(super) fn select_by_ids(&self, ids: &[UserId]) -> Statement {
        self.select_by(&self.select_list(), ids)
    }

    /// Selects a user's ID and password hash. Returns `None` if the table has no password column.
    pub(super) fn select_password(&self, id: &UserId) -> Option<Statement> {
        let password = self.dialect.cast_to_text(&self.password.as_ref()?.name);
        let columns = format!("{}, {password}", self.dialect.exact_id(&self.user_id));
        Some(self.select_by(&columns, std::slice::from_ref(id)))
    }

    /// Selects the IDs, password hashes and logins. Returns `None` if the table has no password column.
    pub(super) fn select_all_passwords(&self) -> Option<Statement> {
        let [password, login] =
            [self.password.as_ref()?, &self.username].map(|column| self.dialect.cast_to_text(&column.name));
        let columns = format!("{}, {password}, {login}", self.dialect.exact_id(&self.user_id));
        Some(self.select(&columns, "1 = 1", Values::new(), LIST_ROWS_MAX))
    }

    /// Selects the rows of at least `limit + 1` users that match all terms, or else more than [`LIST_ROWS_MAX`] rows.
    pub(super) fn select_matching(&self, terms: &[SearchTerm], limit: usize) -> Statement {
        let (mut values, mut conditions) = (Values::new(), vec!["1 = 1".to_owned()]);
        let (id, has_groups) = (&self.user_id.name, self.groups().is_some());
        for term in terms.iter().filter(|term| !term.pattern.trim().is_empty()) {
            let columns = self
                .fields
                .iter()
                .filter(|(field, _)| term.field == ANY_FIELD || field.eq_ignore_ascii_case(&term.field));
            let any: Vec<String> =
                columns.map(|(_, column)| self.condition(column, term.pattern.trim(), &mut values)).collect();
            if term.field == HAS_FORMER_ID {
                let (exact, cast) = (self.dialect.exact_id(&self.user_id), self.dialect.cast_to_text(id));
                conditions.push(format!("{exact} <> {cast}"));
            } else if any.is_empty() {
                tracing::debug!(field = %term.field, "SQL resolver is ignoring an unknown search field");
            } else if has_groups
                && [ANY_FIELD, GROUPS].iter().any(|all| all.eq_ignore_ascii_case(&term.field))
            {
                // The term may match only one of a user's memberships.
                conditions.push(format!(
                    "{id} IN (SELECT {id} FROM {} AND ({}))",
                    self.source,
                    any.join(" OR ")
                ));
            } else {
                conditions.push(format!("({})", any.join(" OR ")));
            }
        }
        let condition = format!("{} ORDER BY {}", conditions.join(" AND "), self.username.name);
        self.select(
            &self.select_list(),
            &condition,
            values,
            1 + if has_groups { LIST_ROWS_MAX } else { limit },
        )
    }

    fn condition(&self, column: &Column, requested: &str, values: &mut Values) -> String {
        let comparison =
            OPERATORS.iter().find_map(|operator| Some((operator, requested.strip_prefix(operator)?.trim())));
        match comparison {
            Some((_, value)) if column.is_number() && !is_number(value) => "1 = 0".to_owned(),
            Some((operator, value)) => {
                self.dialect.comparison(column, operator, &self.dialect.bind(value, values))
            }
            None => self.dialect.like(column, &self.dialect.bind(&to_like_pattern(requested), values)),
        }
    }

    fn groups(&self) -> Option<&Column> {
        self.fields.iter().find_map(|(field, column)| (field == GROUPS).then_some(column))
    }

    /// Builds the `SELECT` list: the ID, a flag that is set if the login is case-insensitive, the groups, and the fields.
    fn select_list(&self) -> String {
        let (dialect, empty) = (self.dialect, || "''".to_owned());
        let mut columns = vec![
            dialect.exact_id(&self.user_id),
            dialect.ignores_case_sql(&self.username).unwrap_or_else(empty),
            self.groups().map_or_else(empty, |groups| dialect.group_list(groups)),
        ];
        columns.extend(self.fields.iter().map(|(_, column)| dialect.cast_to_text(&column.name)));
        columns.join(", ")
    }

    fn select_by(&self, columns: &str, ids: &[UserId]) -> Statement {
        let mut values = Values::new();
        let any: Vec<_> =
            ids.iter().map(|id| self.dialect.has_id(&self.user_id, id.as_str(), &mut values)).collect();
        let limit = LIST_ROWS_MAX.min(ids.len() * LOOKUP_ROWS_MAX);
        self.select(columns, &format!("({})", any.join(" OR ")), values, limit)
    }

    fn select(&self, columns: &str, condition: &str, values: Values, limit: usize) -> Statement {
        Statement { sql: format!("SELECT {columns} FROM {} AND {condition}", self.source), values, limit }
    }

    /// Double-checks the login, because MySQL converts non-numeric text to 0 when comparing it with a numeric column.
    pub(super) fn matches_login(&self, user: &UserEntry, login: &str) -> bool {
        !self.username.is_number() || user.login == login
    }
}

fn is_number(text: &str) -> bool {
    text.parse::<f64>().is_ok_and(f64::is_finite)
}
