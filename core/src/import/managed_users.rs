//! Users imported from a file and stored in the cluster.
//!
//! All users of a resolver are kept in one encrypted parameter of its definition. As a result, imports are atomic,
//! renaming or deleting the resolver includes its users, and nothing is readable without the cluster key.

mod layout;

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::import::csv_reader;
use crate::import::normalize::is_scientific_notation;
use crate::text::csv;
use layout::Layout;

/// The resolver parameter that holds the users.
pub const USERS: &str = "Users";
/// The parameter of a managed resolver whose logins match in any case.
pub const IGNORE_CASE: &str = "ignoreCase";

/// Maximum serialized size, enough for about 15,000 users. Transactions are limited to 4 MB.
pub const STORED_BYTES_MAX: usize = 3 * 1024 * 1024;

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "the users take up {0} bytes, but a managed resolver holds at most {STORED_BYTES_MAX}: use a database instead"
)]
pub struct TooManyUsers(pub usize);

/// Maximum number of rows in a file, excluding empty rows and passwd comments.
const ROWS_MAX: usize = 200_000;
/// Maximum total number of fields, excluding trailing empty ones.
const FIELDS_MAX: usize = 20 * ROWS_MAX;

pub fn serialize_users(users: &[ManagedUser]) -> Result<Vec<u8>, TooManyUsers> {
    let text = serde_json::to_vec(users).unwrap_or_default();
    if text.len() > STORED_BYTES_MAX { Err(TooManyUsers(text.len())) } else { Ok(text) }
}

/// An imported user. `Debug` output omits the password.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ManagedUser {
    pub userid: String,
    pub username: String,
    pub surname: String,
    pub givenname: String,
    pub email: String,
    pub phone: String,
    pub mobile: String,
    /// The hash of the password; empty if there is none.
    pub password: String,
}

impl std::fmt::Debug for ManagedUser {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("ManagedUser")
            .field("userid", &self.userid)
            .field("username", &self.username)
            .finish_non_exhaustive()
    }
}

impl ManagedUser {
    fn field(&mut self, name: &str) -> Option<&mut String> {
        Some(match name {
            "userid" => &mut self.userid,
            "username" => &mut self.username,
            "surname" => &mut self.surname,
            "givenname" => &mut self.givenname,
            "email" => &mut self.email,
            "phone" => &mut self.phone,
            "mobile" => &mut self.mobile,
            "password" => &mut self.password,
            _ => return None,
        })
    }

    /// Returns all fields except the password.
    #[must_use]
    pub fn attributes(&self) -> BTreeMap<String, String> {
        [
            ("userid", &self.userid),
            ("username", &self.username),
            ("surname", &self.surname),
            ("givenname", &self.givenname),
            ("email", &self.email),
            ("phone", &self.phone),
            ("mobile", &self.mobile),
        ]
        .map(|(name, text)| (name.to_owned(), text.clone()))
        .into()
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum UserFileFormat {
    /// One user per line, with delimited fields.
    Csv {
        /// Detected automatically if `None`.
        delimiter: Option<char>,
        /// The quote character. Inside a quoted field, it is escaped by doubling it.
        quote: char,
        /// Whether the first line is a header row.
        skip_header: bool,
        /// The 0-based column of each field. If `None`, the header row or the default order is used.
        columns: Option<BTreeMap<String, usize>>,
    },
    /// The `/etc/passwd` format.
    Passwd,
}

impl Default for UserFileFormat {
    fn default() -> Self {
        Self::Csv { delimiter: None, quote: '"', skip_header: false, columns: None }
    }
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum FileError {
    /// The file is too large. Parsing stops at the limit, because each row takes about a kilobyte of memory.
    #[error(
        "the file has more than {ROWS_MAX} rows or {FIELDS_MAX} fields, too many for a managed resolver; \
         use a database instead"
    )]
    TooLong,
    #[error(
        "unknown field '{0}'; expected username, userid, surname, givenname, email, phone, mobile or password"
    )]
    UnknownField(String),
    /// Two lines have the same id or login.
    #[error("line {line}: duplicate {field}")]
    Duplicate {
        /// The line number of the second occurrence.
        line: usize,
        /// `userid` or `username`. The value is omitted because it could be a password if the columns are mixed up.
        field: &'static str,
    },
    /// A quote is never closed, so the rest of the file would be parsed as one field.
    #[error("line {0}: unclosed quote")]
    UnclosedQuote(usize),
    /// A row lacks a required field. It cannot be skipped, because the import would then delete that user.
    #[error("line {line}: missing {field}")]
    Incomplete {
        line: usize,
        /// `userid` or `username`.
        field: &'static str,
    },
    /// The header lacks a required column.
    #[error("line {line}: no column is named {field}; specify the column mapping")]
    MissingColumn {
        line: usize,
        /// `userid` or `username`.
        field: &'static str,
    },
    #[error("line {line}: the {field} contains a control character")]
    ControlCharacter {
        line: usize,
        /// The name of the field: `userid` or `username`.
        field: &'static str,
    },
    /// A spreadsheet rounded the value, and the original digits cannot be recovered.
    #[error("line {line}: the {field} was rounded by a spreadsheet; format the column as text")]
    RoundedBySpreadsheet { line: usize, field: &'static str },
    #[error("line {0}: this row looks like a spreadsheet's total, not a user; remove it")]
    TotalRow(usize),
    /// The header is not the first row. The rows above it cannot be skipped, because they could be users rather than
    /// titles.
    #[error("line {0}: the header must be the first row; remove the rows above it")]
    MisplacedHeader(usize),
    #[error(
        "line {0}: this row looks like a header with unknown names; start the file with a header that names \
         username, userid and the other fields, or pass --skip-header and --column"
    )]
    UnknownHeader(usize),
    /// The file has content but no users.
    #[error("the file contains no users")]
    Empty,
}

/// The contents of a user file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ParsedUsers {
    pub users: Vec<ManagedUser>,
    /// The first columns that the header assigns to no field: their names, or `#N` if they have none.
    pub ignored_columns: Vec<String>,
    /// The fields that were read in the default order because the skipped header is unknown.
    pub read_by_position: Vec<String>,
}

/// Parses a user file.
///
/// An empty file yields no users. An invalid line is an error, because skipping it would delete that user. The
/// exception is passwd files, where lines without an ID or login are skipped.
pub fn parse(text: &str, form: &UserFileFormat) -> Result<ParsedUsers, FileError> {
    let text = text.strip_prefix('\u{feff}').unwrap_or(text);
    let mut users = Vec::new();
    let (mut ids, mut logins) = (BTreeSet::new(), BTreeSet::new());
    let (rows, layout) = match form {
        UserFileFormat::Passwd => (passwd_rows(text)?, Layout::default()),
        UserFileFormat::Csv { delimiter, quote, skip_header, columns } => {
            let rows =
                csv_rows(text, delimiter.unwrap_or_else(|| csv_reader::detect_delimiter(text)), *quote)?;
            csv_users(rows, *skip_header, columns.as_ref())?
        }
    };
    for (line, user) in rows {
        for (seen, field, text) in
            [(&mut ids, "userid", &user.userid), (&mut logins, "username", &user.username)]
        {
            if !seen.insert(text.clone()) {
                return Err(FileError::Duplicate { line, field });
            }
        }
        users.push(user);
    }
    if users.is_empty() && !text.trim().is_empty() {
        Err(FileError::Empty)
    } else {
        Ok(ParsedUsers { users, ignored_columns: layout.ignored, read_by_position: layout.by_position })
    }
}

/// Users with their line numbers.
type NumberedUsers = Vec<(usize, ManagedUser)>;

/// Converts rows to users.
fn csv_users(
    mut rows: Vec<(usize, Vec<String>)>,
    skip_header: bool,
    explicit_columns: Option<&BTreeMap<String, usize>>,
) -> Result<(NumberedUsers, Layout), FileError> {
    rows.retain(|(_, row)| !is_separator(row));
    let layout = Layout::of(&rows, skip_header, explicit_columns)?;
    let mut known = ManagedUser::default();
    if let Some(field) = layout.columns.keys().find(|field| known.field(field).is_none()) {
        return Err(FileError::UnknownField(field.clone()));
    }
    if let Some((line, _)) = rows.last().filter(|(_, row)| rows.len() > 1 && csv_reader::is_total_row(row)) {
        return Err(FileError::TotalRow(*line));
    }
    let mut users = Vec::with_capacity(rows.len());
    for (line, row) in rows.into_iter().skip(layout.start) {
        let is_comment = row.first().is_some_and(|first| first.trim_start().starts_with('#'));
        match from_row(line, &row, &layout.columns) {
            Err(FileError::Incomplete { .. }) if is_comment => {}
            user => users.push((line, user?)),
        }
    }
    Ok((users, layout))
}

/// Detects a `sep=;` line, which may already have been split at that delimiter.
fn is_separator(row: &[String]) -> bool {
    matches!(row, [only] if csv_reader::separator(only.trim()).is_some() || only.trim().eq_ignore_ascii_case("sep="))
}

fn from_row(
    line: usize,
    row: &[String],
    columns: &BTreeMap<String, usize>,
) -> Result<ManagedUser, FileError> {
    let mut user = ManagedUser::default();
    for (field, column) in columns {
        if let (Some(slot), Some(text)) = (user.field(field), row.get(*column)) {
            text.trim().clone_into(slot);
        }
    }
    for (field_name, text) in [("username", &user.username), ("userid", &user.userid)] {
        if text.is_empty() {
            return Err(FileError::Incomplete { line, field: field_name });
        }
        if text.chars().any(char::is_control) {
            return Err(FileError::ControlCharacter { line, field: field_name });
        }
    }
    for (field_name, text) in [("userid", &user.userid), ("phone", &user.phone), ("mobile", &user.mobile)] {
        if is_scientific_notation(text) {
            return Err(FileError::RoundedBySpreadsheet { line, field: field_name });
        }
    }
    Ok(user)
}

/// Accumulates CSV rows without storing empty rows or trailing empty fields. A spreadsheet export can contain millions
/// of empty rows and fields.
#[derive(Default)]
struct Rows {
    full: Vec<(usize, Vec<String>)>,
    last: Vec<String>,
    /// Number of empty fields seen since the end of `last`.
    empty_fields: usize,
    fields: usize,
}

impl Rows {
    fn end_field(&mut self, field: String) -> Result<(), FileError> {
        if field.trim().is_empty() {
            self.empty_fields += 1;
            return Ok(());
        }
        let empty_fields = std::mem::take(&mut self.empty_fields);
        self.fields += empty_fields + 1;
        if self.fields > FIELDS_MAX || self.full.len() >= ROWS_MAX {
            return Err(FileError::TooLong);
        }
        self.last.extend(std::iter::repeat_n(String::new(), empty_fields).chain([field]));
        Ok(())
    }

    fn end_row(&mut self, line: usize) {
        self.empty_fields = 0;
        if !self.last.is_empty() {
            self.full.push((line, std::mem::take(&mut self.last)));
        }
    }
}

/// Splits a CSV file (RFC 4180) into rows with their starting line numbers. Accepts LF, CRLF and CR.
fn csv_rows(text: &str, delimiter: char, quote: char) -> Result<Vec<(usize, Vec<String>)>, FileError> {
    let mut rows = Rows::default();
    let (mut rest, mut line, mut begin) = (text, 1_usize, 1_usize);
    loop {
        let field = csv::field(rest, delimiter, quote).ok_or(FileError::UnclosedQuote(line))?;
        line += field.value.matches(['\r', '\n']).count() - field.value.matches("\r\n").count();
        rows.end_field(field.value.into_owned())?;
        if let Some(next) = field.rest.strip_prefix(delimiter) {
            rest = next;
            continue;
        }
        rows.end_row(begin);
        let Some(next) = field.rest.strip_prefix("\r\n").or_else(|| field.rest.get(1..)) else {
            return Ok(rows.full);
        };
        line += 1;
        (rest, begin) = (next, line);
    }
}

/// The GECOS field has LinOTP's order: full name, room, mobile, phone, e-mail.
fn passwd_rows(text: &str) -> Result<NumberedUsers, FileError> {
    let lines = text.lines().flat_map(|line| line.split('\r')).enumerate();
    let lines = lines.filter(|(_, line)| !line.trim_start().starts_with('#'));
    let rows: Vec<_> = lines
        .map(|(index, line)| {
            let mut fields = line.trim().split(':');
            let mut next = || fields.next().unwrap_or_default().to_owned();
            let (username, password, userid, _gid, gecos) = (next(), next(), next(), next(), next());
            let mut parts = gecos.split(',');
            let name = parts.next().unwrap_or_default();
            let (givenname, surname) = name.split_once(' ').unwrap_or((name, ""));
            let mut parts = parts.skip(1).map(str::to_owned);
            let mut next = || parts.next().unwrap_or_default();
            let (mobile, phone, email) = (next(), next(), next());
            let (givenname, surname) = (givenname.to_owned(), surname.to_owned());
            let user = ManagedUser { userid, username, surname, givenname, email, phone, mobile, password };
            (index + 1, user)
        })
        .filter(|(_, user)| !user.userid.is_empty() && !user.username.is_empty())
        .take(ROWS_MAX + 1)
        .collect();
    if rows.len() > ROWS_MAX { Err(FileError::TooLong) } else { Ok(rows) }
}

/// The changes made by an import, as maps from ID to login. Following LinOTP's naming, the `updated` field lists the
/// users that did not change.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct UserDiff {
    pub created: BTreeMap<String, String>,
    /// Unchanged users. The field is named `updated` to match LinOTP.
    pub updated: BTreeMap<String, String>,
    pub modified: BTreeMap<String, String>,
    /// Users missing from the file.
    pub deleted: BTreeMap<String, String>,
}

impl UserDiff {
    /// Compares the users in a file with the existing users.
    #[must_use]
    pub fn between(stored: &[ManagedUser], imported: &[ManagedUser]) -> Self {
        let mut left: BTreeMap<&str, &ManagedUser> =
            stored.iter().map(|user| (user.userid.as_str(), user)).collect();
        let mut differences = Self::default();
        for user in imported {
            let group = match left.remove(user.userid.as_str()) {
                None => &mut differences.created,
                Some(known) if known == user => &mut differences.updated,
                Some(_) => &mut differences.modified,
            };
            group.insert(user.userid.clone(), user.username.clone());
        }
        differences.deleted =
            left.into_values().map(|user| (user.userid.clone(), user.username.clone())).collect();
        differences
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(text: &str, form: &UserFileFormat) -> Result<Vec<ManagedUser>, FileError> {
        super::parse(text, form).map(|file| file.users)
    }

    #[test]
    fn columns_with_unknown_headers_are_ignored_and_listed() {
        for (headers, mobile, password, ignored) in [
            ("mobile,password", "555", "Sales", &[][..]),
            ("mobile,department", "555", "", &["department"]),
            ("room,pw", "", "Sales", &["room"]),
            ("mobile", "555", "", &["#8"]),
        ] {
            let text =
                format!("username,userid,surname,givenname,email,phone,{headers}\ndan,1,,,,,555,Sales");
            let file = super::parse(&text, &UserFileFormat::default()).unwrap();
            assert_eq!(file.users, [user(["dan", "1", "", "", "", "", mobile, password])], "{headers}");
            assert_eq!(file.ignored_columns, ignored);
        }
    }

    #[test]
    fn rejects_oversized_files() {
        let (csv, rows) = (UserFileFormat::default(), ROWS_MAX + 1);
        for (text, form) in [
            ("a:x:1:1:::\n".repeat(rows), &UserFileFormat::Passwd),
            ("-::-\n".repeat(rows), &UserFileFormat::Passwd),
            ("a,1\n".repeat(rows), &csv),
            ("#\n".repeat(rows), &csv),
            ("-\n".repeat(rows), &csv),
            (format!("alice,1{}x", ",".repeat(FIELDS_MAX)), &csv),
        ] {
            assert_eq!(parse(&text, form), Err(FileError::TooLong), "{:?}", &text[..12]);
        }
    }

    #[test]
    fn size_limits_ignore_empty_rows_and_columns() {
        let saved = format!("alice,1{0}\r\n", ",".repeat(30))
            + &format!("{}\r\n", ",".repeat(31)).repeat(ROWS_MAX + 1);
        assert_eq!(parse(&saved, &UserFileFormat::default()).unwrap().len(), 1);
        let with_comments = format!("{}alice:x:1:1:::", "#\n\n".repeat(ROWS_MAX + 1));
        assert_eq!(parse(&with_comments, &UserFileFormat::Passwd).unwrap().len(), 1);
    }

    fn user(fields: [&str; 8]) -> ManagedUser {
        let [username, userid, surname, givenname, email, phone, mobile, password] =
            fields.map(str::to_owned);
        ManagedUser { userid, username, surname, givenname, email, phone, mobile, password }
    }

    /// The quoting rules are those of RFC 4180, section 2.
    #[test]
    fn parses_csv_with_quotes_blank_lines_and_missing_columns() {
        let text = "\u{feff}alice,1,Adams,Alice,a@x,1,2,$6$x\r\n\"bob\",2,\"Brown, \"\"Bobby\"\"\",Bob\n\n\
                    carol,4,\"two\nlines\"\n";
        let users = parse(text, &UserFileFormat::default()).unwrap();
        let expected = [
            user(["alice", "1", "Adams", "Alice", "a@x", "1", "2", "$6$x"]),
            user(["bob", "2", "Brown, \"Bobby\"", "Bob", "", "", "", ""]),
            user(["carol", "4", "two\nlines", "", "", "", "", ""]),
        ];
        assert_eq!(users, expected);
        let columns = BTreeMap::from([("userid".to_owned(), 0), ("username".to_owned(), 2)]);
        let form = UserFileFormat::Csv {
            delimiter: Some(';'),
            quote: '\'',
            skip_header: true,
            columns: Some(columns),
        };
        assert_eq!(
            parse("id;x;login\n7;;'a;b'", &form).unwrap(),
            [user(["a;b", "7", "", "", "", "", "", ""])]
        );
    }

    /// Covers spreadsheet exports, CR line endings and the column names used by HR systems.
    #[test]
    fn parses_all_csv_dialects() {
        let expected = [
            user(["alice", "1", "Adams", "Alice", "", "", "", ""]),
            user(["bob", "2", "", "", "", "", "", ""]),
        ];
        for text in [
            "alice,1,Adams,Alice\nbob,2\n",
            "alice;1;Adams;Alice\r\nbob;2;;\r\n",
            "sep=;\r\nalice;1;Adams;Alice\r\nbob;2\r\n",
            "alice\t1\tAdams\tAlice\rbob\t2\r",
            "username,userid,surname,givenname\nalice,1,Adams,Alice\nbob,2\n",
            "username,userid,surname,first name\nalice,1,Adams,Alice\n# left,\nbob,2\n",
            "Staff of November;;;\n;;;\nVorname;Nachname;Personal-Nummer;Benutzer\nAlice;Adams;1;alice\n;;2;bob\n",
        ] {
            assert_eq!(parse(text, &UserFileFormat::default()).unwrap(), expected, "{text:?}");
            let skipping_header =
                UserFileFormat::Csv { delimiter: None, quote: '"', skip_header: true, columns: None };
            if text.contains("ser") {
                assert_eq!(parse(text, &skipping_header).unwrap(), expected, "{text:?}");
            }
        }
    }

    #[test]
    fn parses_passwd_gecos_field() {
        let text = "# comment\nalice:HASH:1001:100:Alice van Dyk,Room 1,+49 1,+49 2,a@x:/home/a:/bin/sh\nbob:x:7:7::\n";
        let expected = [
            user(["alice", "1001", "van Dyk", "Alice", "a@x", "+49 2", "+49 1", "HASH"]),
            user(["bob", "7", "", "", "", "", "", "x"]),
        ];
        assert_eq!(parse(text, &UserFileFormat::Passwd).unwrap(), expected);
    }

    #[test]
    fn rejects_duplicate_users_and_empty_files() {
        let duplicate = |line, field| FileError::Duplicate { line, field };
        for (text, problem) in [
            ("a,1\nb,2\na,3", duplicate(3, "username")),
            ("a,1\nb,1", duplicate(2, "userid")),
            ("a,1\nb\n", FileError::Incomplete { line: 2, field: "userid" }),
            ("a,1\n,2,Adams", FileError::Incomplete { line: 2, field: "username" }),
            ("a,1,\"Adams,Alice\nb,2", FileError::UnclosedQuote(1)),
            ("a,1\n\u{1b}[32mb,2", FileError::ControlCharacter { line: 2, field: "username" }),
            ("a,1.001E+03", FileError::RoundedBySpreadsheet { line: 1, field: "userid" }),
            ("login,surname,email\na,Adams,a@x", FileError::MissingColumn { line: 1, field: "userid" }),
            ("username,password\na,geheim", FileError::MissingColumn { line: 1, field: "userid" }),
        ] {
            assert_eq!(parse(text, &UserFileFormat::default()), Err(problem), "{text}");
        }
        for empty in ["", "\u{feff}\r\n"] {
            assert_eq!(parse(empty, &UserFileFormat::default()), Ok(Vec::new()), "{empty:?}");
        }
        let columns = BTreeMap::from([("login".to_owned(), 0)]);
        let form =
            UserFileFormat::Csv { delimiter: None, quote: '"', skip_header: false, columns: Some(columns) };
        assert_eq!(parse("a,1", &form), Err(FileError::UnknownField("login".to_owned())));
    }
}
