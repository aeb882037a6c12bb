//! Users imported from a file and stored in the cluster.
//!
//! All users of a resolver are kept in one encrypted parameter of its definition. As a result, imports are atomic,
//! renaming or deleting the resolver includes its users, and nothing is readable without the cluster key.

pub mod stored_list;

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::ImportError;
use super::columns::Field;
use super::normalize::{is_null, is_scientific_notation, is_spreadsheet_error};
use super::table::rows::Rows;
use super::table::{Record, Schema, Table, TableOptions, has_digit};
use crate::decide::directory::NAME_BYTES_MAX;

/// The resolver parameter that holds the users.
pub const USERS: &str = "Users";
/// The parameter of a managed resolver whose logins match in any case.
pub const IGNORE_CASE: &str = "ignoreCase";

/// Maximum number of users in a file. Parsing stops there, because each takes about a kilobyte of memory.
const ROWS_MAX: usize = 200_000;
const PASSWD_FIELDS: usize = 7;

const USERNAME: Field = Field::new("username", "login loginname user samaccountname benutzername benutzer");
const USERID: Field = Field::new("userid", "id uid employeeid employeenumber personalnummer");
/// In LinOTP's order.
const FIELDS: [Field; 8] = [
    USERNAME,
    USERID,
    Field::new("surname", "lastname familyname sn nachname"),
    Field::new("givenname", "firstname vorname"),
    Field::new("email", "mail emailaddress emailadresse"),
    Field::new("phone", "telephone telephonenumber phonenumber telefon"),
    Field::new("mobile", "mobilephone mobilenumber cellphone handy mobil mobiltelefon"),
    Field::secret(
        "password",
        "passwd pass pw pwd userpassword cryptpass passwort kennwort hash passwordhash",
    ),
];
const SCHEMA: Schema =
    Schema { fields: &FIELDS, required: [USERNAME, USERID], order: &FIELDS, is_ragged: false, fits_order };

/// An imported user. `Debug` output omits the password.
#[derive(Clone, derive_more::Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[debug("ManagedUser {{ userid: {userid:?}, username: {username:?}, .. }}")]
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

impl ManagedUser {
    /// Returns the names and values of all fields except the password.
    #[must_use]
    pub fn fields(&self) -> [(&'static str, &str); 7] {
        [
            ("userid", &self.userid),
            ("username", &self.username),
            ("surname", &self.surname),
            ("givenname", &self.givenname),
            ("email", &self.email),
            ("phone", &self.phone),
            ("mobile", &self.mobile),
        ]
    }

    /// Returns a copy of [`Self::fields`].
    #[must_use]
    pub fn attributes(&self) -> BTreeMap<String, String> {
        self.fields().map(|(name, text)| (name.to_owned(), text.to_owned())).into()
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum UserFileFormat {
    /// One user per line, with delimited fields.
    Csv(TableOptions),
    /// The `/etc/passwd` format.
    Passwd,
}

/// The contents of a user file.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ParsedUsers {
    pub users: Vec<ManagedUser>,
    /// The first columns that have values but were dismissed.
    pub ignored_columns: Vec<String>,
}

/// Parses a user file. An empty file yields no users.
///
/// An invalid line is an error, because skipping it would delete that user. Errors quote no values, because any of
/// them could be a password in the wrong column.
pub fn parse(text: &str, format: &UserFileFormat) -> Result<ParsedUsers, ImportError> {
    let mut parsed = ParsedUsers::default();
    let (mut ids, mut logins) = (BTreeSet::new(), BTreeSet::new());
    let mut add = |line: usize, user: Result<ManagedUser, String>| {
        let user = user.map_err(|problem| ImportError::new(line, problem))?;
        for (seen, field, value) in
            [(&mut ids, USERID, &user.userid), (&mut logins, USERNAME, &user.username)]
        {
            if !seen.insert(value.clone()) {
                return Err(ImportError::new(line, format!("duplicate {}", field.name)));
            }
        }
        if parsed.users.len() == ROWS_MAX {
            let problem =
                format!("more than {ROWS_MAX} users are too many for a managed resolver; use a database");
            return Err(ImportError::new(line, problem));
        }
        parsed.users.push(user);
        Ok(())
    };
    match format {
        UserFileFormat::Csv(options) => {
            let table = Table::open(text, &SCHEMA, options)?;
            let notes = table.read(|row| add(row.line, unshifted_user(row)))?;
            parsed.ignored_columns.extend(notes.ignored);
        }
        UserFileFormat::Passwd => {
            for row in Rows::new(text, b':', None) {
                let row = row?;
                if row.cells.len() > PASSWD_FIELDS {
                    return Err(ImportError::new(row.number, "a passwd line has at most seven fields"));
                }
                add(row.number, checked_user(passwd_values(&row.cells)))?;
            }
        }
    }
    if parsed.users.is_empty() && !text.trim().is_empty() {
        return Err(ImportError::new(1, "the file contains no users"));
    }
    Ok(parsed)
}

/// Rejects an unknown header, shifted columns, and a list that starts with the ID.
fn fits_order(cells: &[String], options: &TableOptions) -> bool {
    let [username, userid, _, _, email] =
        std::array::from_fn(|index| cells.get(index).map_or("", String::as_str));
    let is_number = |text: &str| !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
    let is_swapped = is_number(username) && !userid.is_empty() && !userid.contains(char::is_numeric);
    (options.is_linotp || (cells.len() >= FIELDS.len() && !is_swapped))
        && (email.is_empty() || email.contains('@') || email == "-" || is_null(email))
}

/// A row with an unquoted delimiter still has the right width if it omits an empty last column. So addresses and phone
/// numbers must be in their own columns, which hold nothing else, and a password must not follow a comma of prose.
fn unshifted_user(row: &Record<'_>) -> Result<ManagedUser, String> {
    let user = checked_user(FIELDS.map(|field| row.get(field)))?;
    let [.., email, phone, mobile, _] = FIELDS;
    let (password, has) = (user.password.as_str(), |field| row.layout.has(field));
    let is_no_number = |text: &str| text.contains('@') || !(text.is_empty() || has_digit(text));
    let problem = if !(user.email.is_empty() || user.email.contains('@')) {
        "the email has no @"
    } else if is_no_number(&user.phone) || is_no_number(&user.mobile) {
        "the phone or mobile is no number"
    } else if (has(email) && is_address(password)) || ((has(phone) || has(mobile)) && is_number(password)) {
        "the password is an email address or phone number"
    } else if row.has_prose_comma && !password.is_empty() && !password.starts_with(['$', '{']) {
        "a space follows only some commas"
    } else {
        return Ok(user);
    };
    Err(format!("{problem}; correct that, or quote the value whose delimiter has shifted the columns"))
}

fn is_address(text: &str) -> bool {
    let domain = text.split_once('@').and_then(|(_, host)| host.rsplit_once('.'));
    domain.is_some_and(|(_, top)| top.len() > 1 && top.bytes().all(|byte| byte.is_ascii_alphabetic()))
}

/// Plain digits are a common initial password, so they count only with a trunk prefix.
fn is_number(text: &str) -> bool {
    text.bytes().all(|byte| byte.is_ascii_digit() || b"+ -/()".contains(&byte))
        && (text.starts_with('+')
            || (text.len() >= 7 && (text.starts_with('0') || text.contains([' ', '-']))))
}

/// The GECOS field has LinOTP's order: full name, room, mobile, phone, e-mail.
fn passwd_values(cells: &[String]) -> [&str; 8] {
    let [username, password, userid, _, gecos] =
        std::array::from_fn(|index| cells.get(index).map_or("", String::as_str));
    let mut parts = gecos.split(',');
    let [name, _, mobile, phone, email] = std::array::from_fn(|_| parts.next().unwrap_or_default());
    let (givenname, surname) = name.split_once(' ').unwrap_or((name, ""));
    [username, userid, surname, givenname, email, phone, mobile, password]
}

/// Builds a user from the values of [`FIELDS`].
fn checked_user(mut values: [&str; 8]) -> Result<ManagedUser, String> {
    for (Field { name, .. }, value) in FIELDS.into_iter().zip(&mut values) {
        let is_required = matches!(name, "username" | "userid");
        // Null and Nan are also the names of people.
        let is_name = matches!(name, "username" | "userid" | "surname" | "givenname");
        if matches!(*value, "NULL" | "\\N") || (!is_name && (*value == "-" || is_null(value))) {
            *value = "";
        }
        if is_required && value.is_empty() {
            return Err(format!("missing {name}"));
        } else if is_required && value.contains(char::is_control) {
            return Err(format!("the {name} contains a control character"));
        } else if is_spreadsheet_error(value) {
            return Err(format!("the {name} is a spreadsheet error; correct or empty the cell"));
        } else if is_scientific_notation(value) {
            return Err(format!("the {name} was rounded by a spreadsheet; format the column as text"));
        }
    }
    let [username, userid, surname, givenname, email, phone, mobile, password] = values.map(str::to_owned);
    if !username.contains(char::is_alphanumeric) || username.len() > NAME_BYTES_MAX {
        return Err(format!("the username must have a letter or digit, and at most {NAME_BYTES_MAX} bytes"));
    } else if userid.replace(|c: char| c.is_ascii_digit(), "0") == "0000-00-00" {
        return Err("the userid is a date; remove the line if it is a footer".to_owned());
    }
    Ok(ManagedUser { userid, username, surname, givenname, email, phone, mobile, password })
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

    const HEADER: &str = "username,userid,surname,givenname,email,phone,mobile,password";
    const ALICE: &str = "alice,1,Adams,Alice,a@x,11,12,secret";

    fn mapped(columns: &str) -> TableOptions {
        TableOptions { columns: columns.parse().unwrap(), ..TableOptions::default() }
    }

    /// Returns each user's values in the default order.
    fn read_as(text: &str, format: &UserFileFormat) -> Result<String, String> {
        let users = parse(text, format).map_err(|error| error.to_string())?.users.into_iter();
        let users = users.map(
            |ManagedUser { userid, username, surname, givenname, email, phone, mobile, password }| {
                [username, userid, surname, givenname, email, phone, mobile, password].join(",")
            },
        );
        Ok(users.collect::<Vec<_>>().join("\n"))
    }

    fn read(text: &str, options: &TableOptions) -> Result<String, String> {
        read_as(text, &UserFileFormat::Csv(options.clone()))
    }

    #[test]
    fn ordinary_files_need_no_option() {
        for text in [
            "alice,1,Adams,Alice,,,,\nbob,2,,,,,,\n",
            "sep=;\r\nalice;1;Adams;Alice;;;;;\r\n;;;\r\nbob;2;;;;;;;\r\n",
            "username\tuserid\tsurname\tfirst name\ralice\t1\tAdams\tAlice\rbob\t2\t\t\r",
            "username,userid,surname,givenname\nalice,1,Adams,Alice\n# Sales, Berlin\n#eve,3,Evans,Eve\nbob,2,,\n",
            "Staff of November;;;\n;;;\nVorname;Nachname;Personal-Nummer;Benutzer\nAlice;Adams;1;alice\n;;2;bob\n",
            &format!(
                "{HEADER}\nalice,1,Adams,Alice,null,\\N,None,nan\n{HEADER}\nbob,2,NULL,NULL,NULL,NULL,NULL,NULL"
            ),
        ] {
            assert_eq!(
                read(text, &mapped("")).as_deref(),
                Ok("alice,1,Adams,Alice,,,,\nbob,2,,,,,,"),
                "{text:?}"
            );
        }
        let quoted = read("nan,1,\"Null, \"\"Jr.\"\"\",Nan,-,-,-,-", &mapped(""));
        assert_eq!(quoted.as_deref(), Ok("nan,1,Null, \"Jr.\",Nan,,,,"));
        let notes = "username,userid,notes\nalice,1,\"Room 1, left\nBerlin, Germany\"";
        assert_eq!(read(notes, &mapped("ignore=notes")).as_deref(), Ok("alice,1,,,,,,"));
        for header in
            ["#username,userid,givenname,surname", "Staff\n\"# username\", userid, givenname, surname\n# x"]
        {
            let text = format!("{header}\nalice,1,Alice,Adams");
            assert_eq!(read(&text, &mapped("")).as_deref(), Ok("alice,1,Adams,Alice,,,,"), "{text}");
        }
        assert_eq!(
            read("#surname,id,login\nAdams,1,alice", &mapped("")).as_deref(),
            Ok("alice,1,Adams,,,,,")
        );
        assert_eq!(read("\r\n", &mapped("")).as_deref(), Ok(""));
    }

    #[test]
    fn ordinary_passwords_are_no_sign_of_a_shift() {
        for password in ["12345678", "0815", "P@ssw0rd.1", "correct horse", "$6$a$b"] {
            for delimiter in [",", ", "] {
                let row = ["bob", "2", "Baker", "", "b@x.org", "030 1", "", password];
                assert_eq!(read(&row.join(delimiter), &mapped("")), Ok(row.join(",")));
            }
        }
    }

    #[test]
    fn a_slip_stops_the_import_for_every_client() {
        for (text, problem) in [
            (format!("{ALICE}\nbob,2,Baker, Jr.,Bob,b@x,21,22,secret"), "line 2: the row has 9 columns"),
            (format!("{HEADER}\nbob,2,Baker, Jr.,Bob,b@x,21,22,"), "line 2: the row has 9 columns"),
            (format!("{ALICE}\nbob,2,Baker,Bob,b@x,21,secret"), "line 2: the row has 7 columns"),
            (format!("{ALICE}\n2 rows exported,2027-01-05"), "line 2: the row has 2 columns"),
            (format!("{HEADER}\nbob,2,Baker, Jr.,Bob,b@x,,+1556"), "line 2: the email has no @"),
            (format!("{HEADER}\nbob,2,Baker,Bob,b@x,bob@y,,01556"), "line 2: the phone or mobile is no"),
            (format!("{ALICE}\nbob,2,Baker, Jr.,,b@x,,+1556"), "line 2: the phone or mobile is no"),
            ("username,userid,surname,phone,mobile\nb,2,B, Jr.,+1556".to_owned(), "line 2: the phone or"),
            (format!("{HEADER}\nbob,2,Baker,Bob,b@x,+1500, ext 2,+1556"), "line 2: the password is an"),
            (format!("{HEADER}\nbob,2,Baker,Bob,b@x,030 1,030 2,0171 555"), "line 2: the password is an"),
            ("bob,2,Baker,Jr.,,,030123,0171555".to_owned(), "line 1: the password is an"),
            ("username,userid,email,password\nb,2,b@x.org,c@x.org".to_owned(), "line 2: the password is an"),
            ("username,userid,surname,givenname,password\nb,2,B, Jr.,Bob".to_owned(), "line 2: a space"),
            (
                format!("{HEADER}\na,1,\"A,A,,,,secret\nb,2,B\",B,,,,"),
                "line 2: a value contains a line break",
            ),
            (format!("{HEADER}\na,1,,,,,,\"secret\nb,2,,,,,,x\""), "line 2: a value contains a line break"),
            ("username,userid\n--------,------".to_owned(), "line 2: the username must have"),
            (format!("username,userid\n{},1", "a".repeat(513)), "line 2: the username must have"),
            ("username,userid\na,1\n2 rows exported,2027-01-05".to_owned(), "line 3: the userid is a date"),
            (format!("bob\n{ALICE}"), "line 1: the row has 1 columns"),
            ("bob,2,Baker, Jr.,Bob,b@x,21,22,secret".to_owned(), "line 1: the row is neither"),
            (
                format!("Compte,Matricule,Nom,Prenom,Courriel,Fixe,Portable,Service\n{ALICE}"),
                "line 1: the row is neither",
            ),
            (format!("{ALICE}\nbob,2,,,,,,#N/A"), "line 2: the password is a spreadsheet error"),
            (format!("{ALICE}\nalice,2,,,,,,"), "line 2: duplicate username"),
            (format!("{ALICE}\nbob,1,,,,,,"), "line 2: duplicate userid"),
            (format!("{ALICE}\nbob,NULL,,,,,,"), "line 2: missing userid"),
            (format!("{ALICE}\n,2,,,,,,"), "line 2: missing username"),
            (format!("{ALICE}\n\u{1b}[32mb,2,,,,,,"), "line 2: the username contains a control"),
            (format!("{ALICE}\nbob,1.001E+03,,,,,,"), "line 2: the userid was rounded"),
            (format!("{ALICE}\n{HEADER}"), "line 2: a header must come first"),
            ("a,1,\"Adams,Alice\nb,2".to_owned(), "line 1: a quote is not closed"),
            ("username,password\na,secret".to_owned(), "line 1: no column is named userid"),
            ("username,userid,department\na,1,Sales".to_owned(), "line 2: column 'department' is unknown"),
            ("password,username,userid\n#1,a,1".to_owned(), "line 2: the # may start a comment or a value"),
            (format!("{HEADER}\n# none"), "line 1: the file contains no users"),
        ] {
            for options in [TableOptions::default(), TableOptions::lenient()] {
                let message = read(&text, &options).unwrap_err();
                assert!(message.starts_with(problem) && !message.contains("secret"), "{text}: {message}");
            }
        }
    }

    #[test]
    fn an_option_settles_what_would_be_a_guess() {
        let positions = |has_header| {
            let mut options = TableOptions { has_header, ..TableOptions::default() };
            options.columns.add_positions([("userid".to_owned(), 0), ("username".to_owned(), 1)].into());
            options
        };
        for (text, options) in [
            ("alice,1", TableOptions::lenient()),
            ("alice,1", mapped("username=column 1,userid=column 2")),
            ("1,alice,,,,,,secret", positions(false)),
            ("id,login,password,room\n1,alice,secret,7", positions(false)),
            ("Matricule,Compte\n1,alice", positions(true)),
            ("Matricule,Compte\n1,alice", mapped("userid=Matricule,username=Compte")),
            (
                "a,b,c,d,e,f,g,Service\nalice,1,,,,,,Sales",
                TableOptions { has_header: true, ..TableOptions::lenient() },
            ),
            ("username;userid;dn\nalice;1;CN=a,OU=b,DC=c", mapped("ignore=dn")),
            ("username,userid,room,floor\nalice,1,7,2", mapped("ignore=*")),
            ("alice;1;;;;;;;a,b", TableOptions { delimiter: Some(b';'), ..mapped("ignore=column 9") }),
        ] {
            assert!(read(text, &mapped("")).unwrap_err().contains(" --"), "{text}");
            assert_eq!(read(text, &options).as_deref(), Ok("alice,1,,,,,,"), "{text}");
        }
        let quoted = TableOptions { quote: Some(b'\''), ..TableOptions::lenient() };
        assert_eq!(read("'a,b',1", &quoted).as_deref(), Ok("a,b,1,,,,,,"));
        let parsed = parse(
            "login,room\nalice,7",
            &UserFileFormat::Csv(mapped("username=login,userid=login,ignore=*")),
        );
        assert_eq!(
            parsed.map(|file| (file.users[0].userid.clone(), file.ignored_columns)),
            Ok(("alice".into(), vec!["room".into()]))
        );
    }

    #[test]
    fn passwd_files_have_the_same_checks() {
        let read = |text| read_as(text, &UserFileFormat::Passwd);
        let text = "# comment\nalice:HASH:1001:100:Alice van Dyk,Room 1,+49 1,+49 2,a@x:/home/a:/bin/sh\nbob:x:7:7:\"B:\n";
        assert_eq!(read(text).unwrap(), "alice,1001,van Dyk,Alice,a@x,+49 2,+49 1,HASH\nbob,7,,\"B,,,,x");
        assert_eq!(read("a:x:1\nb:x::1:::").unwrap_err(), "line 2: missing userid");
        assert!(read("a:pass:word:1:1:::").unwrap_err().contains("seven fields"));
    }

    #[test]
    fn only_users_count_towards_the_limit() {
        let users: String =
            (0..=ROWS_MAX).flat_map(|id| ["u".to_owned(), format!("{id}:x:{id}\n")]).collect();
        assert!(read_as(&users, &UserFileFormat::Passwd).unwrap_err().contains("use a database"));
        assert!(read(&format!("{ALICE}\n{}", ",,\n#\n".repeat(ROWS_MAX)), &mapped("")).is_ok());
    }
}
