//! Differences between SQL dialects.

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

    /// Returns the SQL placeholder for the bind parameter at this 1-based position.
    pub(super) fn placeholder(self, number: usize) -> String {
        match self {
            Self::Postgres => format!("${number}"),
            Self::MySql | Self::Sqlite => "?".to_owned(),
        }
    }

    /// Casts an expression to text. All values are read as text.
    pub(super) fn cast_to_text(self, expression: &str) -> String {
        match self {
            Self::Postgres | Self::Sqlite => format!("CAST({expression} AS TEXT)"),
            Self::MySql => format!("CAST({expression} AS CHAR)"),
        }
    }

    /// Builds an equality condition. Casts the value rather than the column, so that an index can be used.
    ///
    /// Databases convert strings differently, so the caller must check that the returned row really matches.
    pub(super) fn equals(self, column: &Column, value: &str) -> String {
        let name = &column.name;
        match (self, column.kind.as_str()) {
            (Self::Postgres, "TEXT" | "VARCHAR" | "NAME")
            | (Self::Sqlite, "TEXT" | "INTEGER")
            | (Self::MySql, _) => {
                format!("{name} = {value}")
            }
            (Self::Postgres, "INT2" | "INT4" | "INT8") => format!("{name} = CAST({value} AS INT8)"),
            (Self::Postgres, "UUID") => format!("{name} = CAST({value} AS UUID)"),
            (Self::Postgres, "CHAR") => format!("{name} = CAST({value} AS BPCHAR)"),
            // `citext` is PostgreSQL's case-insensitive text type.
            (Self::Postgres, "citext") => format!("{name} = CAST({value} AS citext)"),
            (Self::Postgres | Self::Sqlite, _) => format!("{} = {value}", self.cast_to_text(&column.name)),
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
            Self::MySql => !["BINARY", "BLOB", "BIT"].iter().any(|kind| column.kind.contains(kind)),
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
