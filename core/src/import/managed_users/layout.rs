//! Decides where the users of a CSV file start, and what each column holds.

use std::collections::{BTreeMap, BTreeSet};

use super::FileError;
use crate::import::csv_reader;

/// The default columns of a CSV file.
const COLUMNS: [&str; 8] =
    ["username", "userid", "surname", "givenname", "email", "phone", "mobile", "password"];

/// Alternative column names, normalized to lowercase letters and digits.
const COLUMN_ALIASES: [(&str, &[&str]); 8] = [
    ("username", &["login", "loginname", "user", "samaccountname", "benutzername", "benutzer"]),
    ("userid", &["id", "uid", "employeeid", "employeenumber", "personalnummer"]),
    ("surname", &["lastname", "familyname", "sn", "nachname"]),
    ("givenname", &["firstname", "vorname"]),
    ("email", &["mail", "emailaddress", "emailadresse"]),
    ("phone", &["telephone", "telephonenumber", "phonenumber", "telefon"]),
    ("mobile", &["mobilephone", "mobilenumber", "cellphone", "handy", "mobil", "mobiltelefon"]),
    (
        "password",
        &[
            "passwd",
            "pass",
            "pw",
            "pwd",
            "userpassword",
            "cryptpass",
            "passwort",
            "kennwort",
            "hash",
            "passwordhash",
        ],
    ),
];

/// Maps each field to its 0-based column.
type Columns = BTreeMap<String, usize>;

/// Maximum number of title rows before the header.
const TITLE_ROWS_MAX: usize = 5;

#[derive(Default)]
pub(super) struct Layout {
    pub(super) columns: Columns,
    /// The number of rows before the first user.
    pub(super) start: usize,
    pub(super) ignored: Vec<String>,
    pub(super) by_position: Vec<String>,
}

impl Layout {
    pub(super) fn of(
        rows: &[(usize, Vec<String>)],
        skip_header: bool,
        mapping: Option<&Columns>,
    ) -> Result<Self, FileError> {
        if mapping.is_none()
            && let Some((index, columns)) = find_header(rows, skip_header)?
        {
            let ignored = ignored_columns(rows, index, &columns);
            return Ok(Self { columns, start: index + 1, ignored, ..Self::default() });
        }
        let mut layout =
            Self { columns: mapping.cloned().unwrap_or_else(default_columns), ..Self::default() };
        let Some((_, first)) = rows.first() else { return Ok(layout) };
        let is_named = |field: &str| {
            layout.columns.get(field).and_then(|column| field_named(first.get(*column)?)).is_some()
        };
        layout.start =
            usize::from(skip_header || (mapping.is_some() && is_named("username") && is_named("userid")));
        // A skipped row that is shorter than the next may be a title above the header.
        if let Some([(line, row), below @ ..]) = rows.get(layout.start..)
            && (layout.start == 0 || first.len() < row.len())
            && looks_like_header(row, below, &layout.columns)
        {
            return Err(FileError::UnknownHeader(*line));
        }
        if skip_header && mapping.is_none() {
            layout.columns = columns_of_skipped_header(first);
            layout.ignored = ignored_columns(rows, 0, &layout.columns);
            let width = rows.iter().map(|(_, row)| row.len()).max().unwrap_or_default();
            let read = COLUMNS.into_iter().take(width).filter(|field| layout.columns.contains_key(*field));
            layout.by_position = read.map(str::to_owned).collect();
        }
        Ok(layout)
    }
}

/// Recognizes a header in any language: distinct words, where numbers or email addresses belong.
fn looks_like_header(row: &[String], below: &[(usize, Vec<String>)], columns: &Columns) -> bool {
    const SAMPLE_ROWS: usize = 50;
    let is_value = |cell: &str| {
        let digits = cell.matches(char::is_numeric).count();
        cell.contains('@')
            || digits > 2
            || (digits > 0 && digits >= cell.matches(char::is_alphabetic).count())
    };
    let is_short_comment =
        row.len() < 3 && row.first().is_some_and(|cell| cell.trim_start().starts_with('#'));
    if row.len() < 2
        || is_short_comment
        || row.iter().any(|cell| is_value(cell))
        || row.iter().collect::<BTreeSet<_>>().len() < row.len()
    {
        return false;
    }
    let is_word = |column: &usize| row.get(*column).is_some_and(|cell| cell.contains(char::is_alphabetic));
    let has_values = |column: usize| {
        let cells = below
            .iter()
            .take(SAMPLE_ROWS)
            .filter_map(|(_, row)| row.get(column))
            .filter(|cell| !cell.is_empty());
        2 * cells.clone().filter(|cell| is_value(cell)).count() > cells.count()
    };
    ["email", "phone", "mobile"].into_iter().all(|field| columns.get(field).is_some_and(is_word))
        || (0..row.len())
            .filter(|column| is_word(column) && columns.get("password") != Some(column))
            .any(has_values)
}

fn ignored_columns(rows: &[(usize, Vec<String>)], header_index: usize, columns: &Columns) -> Vec<String> {
    const LISTED_MAX: usize = 20;
    const NAME_CHARS_MAX: usize = 40;
    let width = rows.iter().skip(header_index).map(|(_, row)| row.len()).max().unwrap_or_default();
    let name = |column: usize| match rows.get(header_index).and_then(|(_, header)| header.get(column)) {
        Some(name) if !name.is_empty() => {
            name.trim().chars().filter(|letter| !letter.is_control()).take(NAME_CHARS_MAX).collect()
        }
        Some(_) | None => format!("#{}", column + 1),
    };
    (0..width)
        .filter(|column| !columns.values().any(|used| used == column))
        .take(LISTED_MAX)
        .map(name)
        .collect()
}

fn default_columns() -> Columns {
    COLUMNS.iter().enumerate().map(|(column, field)| ((*field).to_owned(), column)).collect()
}

/// Finds the header row and maps each field to its column. Single-cell title rows may precede the header.
fn find_header(
    rows: &[(usize, Vec<String>)],
    skips_first_row: bool,
) -> Result<Option<(usize, Columns)>, FileError> {
    let mut follows_data = false;
    for (index, (line, row)) in rows.iter().enumerate().take(TITLE_ROWS_MAX) {
        let (mut columns, mut known) = (Columns::new(), 0);
        for (column, field) in row.iter().enumerate() {
            if let Some(field) = field_named(field) {
                columns.entry(field.to_owned()).or_insert(column);
                known += 1;
            }
        }
        let non_empty = row.iter().filter(|field| !field.trim().is_empty()).count();
        let missing = ["username", "userid"].into_iter().find(|field| !columns.contains_key(*field));
        match missing {
            None if follows_data && !(skips_first_row && index == 1) => {
                return Err(FileError::MisplacedHeader(*line));
            }
            Some(_) if follows_data => {}
            None => return Ok(Some((index, columns))),
            // A row with this many known column names is a header, not a user.
            Some(what) if columns.len() > 2 || (non_empty > 1 && known == non_empty) => {
                return Err(FileError::MissingColumn { line: *line, field: what });
            }
            Some(_) if non_empty > 1 => follows_data = true,
            Some(_) => {}
        }
    }
    Ok(None)
}

fn field_named(header: &str) -> Option<&'static str> {
    let name = csv_reader::column_name(header);
    COLUMN_ALIASES
        .iter()
        .find(|(field, others)| *field == name || others.contains(&name.as_str()))
        .map(|(field, _)| *field)
}

/// Returns the default order, without the columns that the header contradicts. An unknown name contradicts only the
/// password, where a wrong guess would let others log in.
fn columns_of_skipped_header(header: &[String]) -> Columns {
    let mut columns = default_columns();
    columns.retain(|field, column| {
        let is_required = matches!(field.as_str(), "username" | "userid");
        is_required
            || header
                .get(*column)
                .is_none_or(|name| field_named(name).map_or(field != "password", |named| named == field))
    });
    columns
}
