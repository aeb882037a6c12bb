//! Differences between SQL dialects.

use data_encoding::HEXLOWER_PERMISSIVE;

/// The values of a statement's placeholders. `None` is NULL.
pub(super) type Values = Vec<Option<String>>;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Dialect {
    Postgres,
    /// MySQL or MariaDB.
    MySql,
    Sqlite,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Column {
    /// The quoted name.
    pub(super) name: String,
    /// The type name reported by the driver.
    kind: String,
}

impl Dialect {
    pub(super) const fn default_port(self) -> u16 {
        match self {
            Self::Postgres => 5432,
            Self::MySql => 3306,
            Self::Sqlite => 0,
        }
    }

    pub(super) fn quote_identifier(self, name: &str) -> String {
        let quote = match self {
            Self::Postgres | Self::Sqlite => "\"",
            Self::MySql => "`",
        };
        format!("{quote}{}{quote}", name.replace(quote, &quote.repeat(2)))
    }

    pub(super) fn column(self, name: &str, kind: &str) -> Column {
        Column { name: self.quote_identifier(name), kind: kind.trim_end_matches(" UNSIGNED").to_owned() }
    }

    /// Adds a bind parameter, and returns its placeholder.
    pub(super) fn bind(self, value: &str, values: &mut Values) -> String {
        values.push(Some(value.to_owned()));
        match self {
            Self::Postgres | Self::Sqlite => format!("${}", values.len()),
            Self::MySql => "?".to_owned(),
        }
    }

    /// Casts an expression to text.
    pub(super) fn cast_to_text(self, expression: &str) -> String {
        match self {
            Self::Postgres | Self::Sqlite => format!("CAST({expression} AS TEXT)"),
            Self::MySql => format!("CAST({expression} AS CHAR)"),
        }
    }

    /// Reads an ID without loss. A plain cast would replace bytes with `?` and round floats.
    pub(super) fn exact_id(self, column: &Column) -> String {
        let (name, text) = (&column.name, self.cast_to_text(&column.name));
        match (self, column.kind.as_str()) {
            (Self::MySql, kind) if is_binary_type(kind) => format!("CAST({name} AS BINARY)"),
            (Self::MySql, "FLOAT") => format!("IF({name} = {text}, {text}, CAST({name} + 0e0 AS CHAR))"),
            (Self::Sqlite, _) => format!(
                "IIF(TYPEOF({name}) = 'real' AND {name} <> CAST({text} AS REAL), PRINTF('%!.17g', {name}), {text})"
            ),
            (Self::MySql | Self::Postgres, _) => text,
        }
    }

    /// Reads a column of groups as text, and an array as JSON.
    pub(super) fn group_list(self, column: &Column) -> String {
        match self {
            Self::Postgres => self.cast_to_text(&format!("TO_JSON({})", column.name)),
            Self::MySql | Self::Sqlite => self.cast_to_text(&column.name),
        }
    }

    /// Builds an equality condition. Casts the value rather than the column, so that an index can be used, but only if
    /// that cannot fail.
    ///
    /// Databases convert strings differently, so the caller must check that the returned row really matches.
    pub(super) fn equals(self, column: &Column, value: &str, values: &mut Values) -> String {
        let (name, digits) = (&column.name, value.replace('-', ""));
        let mut cast = |value, kind| format!("{name} = CAST({} AS {kind})", self.bind(value, values));
        match (self, column.kind.as_str()) {
            (Self::Postgres, "TEXT" | "VARCHAR" | "NAME")
            | (Self::Sqlite, "TEXT" | "INTEGER")
            | (Self::MySql, _) => format!("{name} = {}", self.bind(value, values)),
            (Self::Postgres, "INT2" | "INT4" | "INT8" | "NUMERIC") if value.parse::<i64>().is_ok() => {
                cast(value, "INT8")
            }
            (Self::Postgres, "UUID") if digits.len() == 32 && is_hex(&digits) => cast(&digits, "UUID"),
            (Self::Postgres, "INT2" | "INT4" | "INT8" | "UUID") => "1 = 0".to_owned(),
            (Self::Postgres, "BYTEA") if value.strip_prefix("\\x").is_some_and(is_hex) => {
                cast(value, "BYTEA")
            }
            (Self::Postgres, "CHAR") => cast(value, "BPCHAR"),
            // `citext` is PostgreSQL's case-insensitive text type.
            (Self::Postgres, "citext") => cast(value, "citext"),
            (Self::Postgres | Self::Sqlite, _) => {
                format!("{} = {}", self.cast_to_text(name), self.bind(value, values))
            }
        }
    }

    /// Like [`Self::equals`], for an ID, which may be the hexadecimal form of bytes.
    pub(super) fn has_id(self, column: &Column, id: &str, values: &mut Values) -> String {
        let (name, bytes) = (&column.name, if is_hex(id) { format!("X'{id}'") } else { "NULL".to_owned() });
        match self {
            // Any column may hold any type.
            Self::Sqlite => {
                let id = self.bind(id, values);
                format!(
                    "{name} IN ({id}, CAST({id} AS NUMERIC), CAST({id} AS BLOB), {bytes}, CAST({bytes} AS TEXT))"
                )
            }
            Self::MySql if is_binary_type(&column.kind) => {
                // Bits would be compared as a number.
                let name = if column.kind == "BIT" { &self.exact_id(column) } else { name };
                format!("{name} IN ({}, {bytes})", self.bind(id, values))
            }
            Self::MySql | Self::Postgres => self.equals(column, id, values),
        }
    }

    /// Builds an expression that tests whether a row's value compares case-insensitively; `None` for non-text columns.
    ///
    /// Uses a test comparison instead of reading the collation, which every database describes differently.
    pub(super) fn ignores_case_sql(self, column: &Column) -> Option<String> {
        let name = &column.name;
        let is_text = match self {
            Self::Postgres => matches!(column.kind.as_str(), "TEXT" | "VARCHAR" | "CHAR" | "NAME" | "citext"),
            // Letter case does not apply to binary columns.
            Self::MySql => !is_binary_type(&column.kind),
            Self::Sqlite => true,
        };
        if !is_text || column.is_number() {
            return None;
        }
        // `citext` is case-insensitive only when compared with another `citext`.
        let own = |text: String| match column.kind.as_str() {
            "citext" => format!("CAST({text} AS citext)"),
            _ => text,
        };
        let (lower, upper) = (own(format!("LOWER({name})")), own(format!("UPPER({name})")));
        Some(format!("CASE WHEN {name} = {lower} AND {name} = {upper} THEN '1' ELSE '0' END"))
    }

    /// Builds a `LIKE` condition for a [`to_like_pattern`]. Case sensitivity depends on the database.
    pub(super) fn like(self, column: &Column, value: &str) -> String {
        let text = match self {
            // MySQL converts implicitly, and a cast would lose the column's collation.
            Self::MySql => column.name.clone(),
            Self::Postgres | Self::Sqlite => self.cast_to_text(&column.name),
        };
        format!("{text} LIKE {value} ESCAPE '!'")
    }

    /// Builds a comparison: numeric for numeric columns, otherwise textual.
    pub(super) fn comparison(self, column: &Column, operator: &str, value: &str) -> String {
        if !column.is_number() {
            return format!("{} {operator} {value}", self.cast_to_text(&column.name));
        }
        let number = match self {
            Self::Postgres | Self::Sqlite => "NUMERIC",
            Self::MySql => "DECIMAL(65, 10)",
        };
        format!("{} {operator} CAST({value} AS {number})", column.name)
    }
}

impl Column {
    /// Returns whether the column is numeric. The SQLite driver reports `NULL` for types that it does not know, such as
    /// `DECIMAL`.
    pub(super) fn is_number(&self) -> bool {
        matches!(
            self.kind.as_str(),
            "INT2"
                | "INT4"
                | "INT8"
                | "FLOAT4"
                | "FLOAT8"
                | "NUMERIC"
                | "TINYINT"
                | "SMALLINT"
                | "MEDIUMINT"
                | "INT"
                | "BIGINT"
                | "FLOAT"
                | "DOUBLE"
                | "DECIMAL"
                | "INTEGER"
                | "REAL"
                | "NULL"
        )
    }
}

pub(super) fn is_binary_type(kind: &str) -> bool {
    ["BINARY", "BLOB", "BIT"].iter().any(|part| kind.contains(part))
}

fn is_hex(text: &str) -> bool {
    HEXLOWER_PERMISSIVE.decode(text.as_bytes()).is_ok()
}

/// Converts a LinOTP pattern for `LIKE … ESCAPE '!'`: `*` matches anything, `.` one character, and the rest is literal.
pub(super) fn to_like_pattern(text: &str) -> String {
    let mut pattern = String::with_capacity(text.len() + 2);
    for character in text.chars() {
        match character {
            '*' => pattern.push('%'),
            '.' => pattern.push('_'),
            '%' | '_' | '!' => pattern.extend(['!', character]),
            _ => pattern.push(character),
        }
    }
    pattern
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quotes_in_identifiers_are_escaped() {
        for (dialect, expected) in [
            (Dialect::Postgres, r#""a""; DROP `b`""#),
            (Dialect::Sqlite, r#""a""; DROP `b`""#),
            (Dialect::MySql, r#"`a"; DROP ``b```"#),
        ] {
            assert_eq!(dialect.quote_identifier(r#"a"; DROP `b`"#), expected);
        }
    }

    #[test]
    fn only_stars_and_dots_are_wildcards() {
        for (text, expected) in
            [("a*b.c", "a%b_c"), ("100%", "100!%"), ("a_b!", "a!_b!!"), ("**", "%%"), ("'\\", "'\\")]
        {
            assert_eq!(to_like_pattern(text), expected);
        }
    }
}
