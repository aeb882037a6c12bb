//! Parses a passwd file and indexes its users for lookup and search.

use std::borrow::Cow;
use std::collections::HashMap;
use std::sync::{Arc, OnceLock};

use sha2::{Digest, Sha256};
use tessera_core::decision::facts::SearchTerm;
use tessera_core::text::charset::decode_text;
use tessera_core::user::UserEntry;
use tessera_core::user::user_input::to_nfc;

use super::super::{ANY_FIELD, local_user};
use super::search_pattern::{NumberPattern, TextPattern};

/// Maximum number of fields per line, as in LinOTP. The home directory and later fields are ignored.
const FIELDS_MAX: usize = 8;
const INVALID_LINES_MAX: usize = 10_000;
/// Bounds the work for a file in which all lines have one ID or login. Two are enough to reject them.
const DUPLICATES_MAX: usize = 2;

#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub(super) enum LineError {
    #[error("fewer than five fields")]
    TooFewFields,
    #[error("empty login name")]
    EmptyLogin,
    #[error("empty user id")]
    EmptyUid,
    #[error("not valid UTF-8")]
    NotUtf8,
}

/// Reads one line that is neither blank nor a comment.
fn parse_line(line: &str) -> Result<User, LineError> {
    let mut fields = line.splitn(FIELDS_MAX, ':');
    let mut field = || fields.next().ok_or(LineError::TooFewFields);
    let (login, cryptpass, uid, _gid, gecos) = (field()?, field()?, field()?, field()?, field()?);
    if login.is_empty() {
        return Err(LineError::EmptyLogin);
    }
    if uid.is_empty() {
        return Err(LineError::EmptyUid);
    }
    let (login, gecos) = (to_nfc(login).into(), to_nfc(gecos).into());
    Ok(User { login, uid: uid.into(), gecos, cryptpass: cryptpass.into(), entry: OnceLock::new() })
}

/// The parts of the GECOS field. Missing parts are empty.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Gecos<'a> {
    givenname: &'a str,
    surname: &'a str,
    mobile: &'a str,
    phone: &'a str,
    email: &'a str,
}

impl<'a> Gecos<'a> {
    /// Parses `full name,…,mobile,phone,…`. Phone numbers are used only if all four parts are present. The e-mail
    /// address is the last of the remaining parts that looks like an address.
    pub(super) fn parse(gecos: &'a str) -> Self {
        let mut parts = gecos.split(',');
        let full_name = parts.next().unwrap_or_default();
        let (givenname, surname) = full_name.split_once(' ').unwrap_or((full_name, ""));
        let name_only = Self { givenname, surname, ..Self::default() };
        let (Some(_), Some(mobile), Some(phone)) = (parts.next(), parts.next(), parts.next()) else {
            return name_only;
        };
        let email = parts.rfind(|part| is_email(part)).unwrap_or_default();
        Self { mobile, phone, email, ..name_only }
    }
}

/// Matches `.+@.+\..+`.
fn is_email(text: &str) -> bool {
    let mut after_first = text.chars();
    after_first.next();
    let Some((_, host)) = after_first.as_str().split_once('@') else {
        return false;
    };
    let mut after_first = host.chars();
    after_first.next();
    after_first.as_str().split_once('.').is_some_and(|(_, rest)| !rest.is_empty())
}

/// A user, whose `UserEntry` is built lazily.
struct User {
    login: Box<str>,
    uid: Box<str>,
    gecos: Box<str>,
    cryptpass: Box<str>,
    entry: OnceLock<Arc<UserEntry>>,
}

impl User {
    fn entry(&self) -> Arc<UserEntry> {
        Arc::clone(self.entry.get_or_init(|| Arc::new(self.build_entry())))
    }

    fn build_entry(&self) -> UserEntry {
        let gecos = Gecos::parse(&self.gecos);
        let attributes = [
            ("username", &*self.login),
            ("userid", &*self.uid),
            ("description", &*self.gecos),
            ("email", gecos.email),
            ("givenname", gecos.givenname),
            ("surname", gecos.surname),
            ("phone", gecos.phone),
            ("mobile", gecos.mobile),
        ];
        let attributes = attributes.map(|(name, value)| (name.to_owned(), value.to_owned()));
        local_user(&self.uid, &self.login, &self.cryptpass, attributes.into())
    }
}

/// All users in a file.
///
/// Of several lines with the same login and ID, the last one wins. Lines that share only one of the two authenticate no
/// one, so that no user gets another's tokens. They are still recorded, because otherwise the same login in another
/// resolver would appear to be unique.
///
/// Logins and names are normalised to Unicode form NFC, both in the file and in searches. IDs are not normalised,
/// because stored tokens refer to them.
#[derive(Default, derive_more::Debug)]
#[debug("Table(users: {:?})", users.len())]
pub(super) struct Table {
    /// In the order of the file.
    users: Vec<User>,
    by_login: HashMap<Box<str>, Vec<usize>>,
    by_uid: HashMap<Box<str>, Vec<usize>>,
    content_hash: [u8; 32],
    invalid_lines: Vec<InvalidLine>,
}

/// What can still be read of an invalid line. `None` could be any value.
pub(super) struct InvalidLine {
    pub(super) number: usize,
    pub(super) error: LineError,
    login: Option<Box<str>>,
    uid: Option<Box<str>>,
    /// Set if the file ends within this line, or has more invalid lines than are kept.
    hides_any_user: bool,
}

impl InvalidLine {
    fn new(number: usize, error: LineError, line: &[u8], is_last: bool) -> Self {
        let field = |index| std::str::from_utf8(line.split(|&byte| byte == b':').nth(index)?).ok();
        let (login, uid) =
            (field(0).map(|login| to_nfc(login).into()), field(2).filter(|uid| !uid.is_empty()));
        Self {
            number,
            error,
            login,
            uid: uid.map(Box::from),
            hides_any_user: is_last && error == LineError::TooFewFields,
        }
    }

    /// A login in another encoding has characters outside ASCII.
    pub(super) fn may_have_login(&self, login: &str) -> bool {
        self.hides_any_user || self.login.as_deref().map_or(!login.is_ascii(), |own| own == to_nfc(login))
    }

    pub(super) fn may_have_uid(&self, uid: &str) -> bool {
        self.hides_any_user || self.uid.as_deref().is_none_or(|own| own == uid)
    }
}

impl Table {
    /// Parses a whole file, and logs the first invalid line.
    pub(super) fn parse(bytes: &[u8], resolver: &str) -> Self {
        let mut table = Self { content_hash: Sha256::digest(bytes).into(), ..Self::default() };
        let text = to_utf8(bytes);
        // Old Macs end lines with `\r` alone.
        let end = if text.contains(&b'\n') { b'\n' } else { b'\r' };
        for (number, whole) in (1..).zip(text.split_inclusive(|&byte| byte == end)) {
            let line = whole.trim_ascii();
            if line.is_empty() || line.starts_with(b"#") {
                continue;
            }
            match std::str::from_utf8(line).map_err(|_| LineError::NotUtf8).and_then(parse_line) {
                Ok(user) => table.insert(user),
                Err(error) if table.invalid_lines.len() < INVALID_LINES_MAX => {
                    table.invalid_lines.push(InvalidLine::new(number, error, line, !whole.ends_with(&[end])));
                }
                Err(_) => {
                    table.invalid_lines.iter_mut().take(1).for_each(|first| first.hides_any_user = true);
                }
            }
        }
        if let lines @ [InvalidLine { number, error, .. }, ..] = table.invalid_lines() {
            tracing::warn!(resolver.name = resolver, skipped = lines.len(), line = number, reason = %error, "skipping invalid lines in password file");
        }
        table
    }

    fn insert(&mut self, user: User) {
        let same_uid = self.by_uid.entry(user.uid.clone()).or_default();
        let is_same = |index: &&usize| self.users.get(**index).is_some_and(|known| known.login == user.login);
        if let Some(known) =
            same_uid.iter().take(DUPLICATES_MAX).find(is_same).and_then(|index| self.users.get_mut(*index))
        {
            *known = user;
        } else {
            same_uid.push(self.users.len());
            self.by_login.entry(user.login.clone()).or_default().push(self.users.len());
            self.users.push(user);
        }
    }

    pub(super) fn invalid_lines(&self) -> &[InvalidLine] {
        &self.invalid_lines
    }

    pub(super) const fn user_count(&self) -> usize {
        self.users.len()
    }

    pub(super) const fn content_hash(&self) -> [u8; 32] {
        self.content_hash
    }

    fn listed<'a>(&'a self, indexes: Option<&'a Vec<usize>>) -> impl Iterator<Item = &'a User> {
        indexes.into_iter().flatten().take(DUPLICATES_MAX).filter_map(|index| self.users.get(*index))
    }

    /// Returns the users with this login, and those who share an ID with one of them.
    pub(super) fn find_by_login(&self, login: &str) -> Vec<Arc<UserEntry>> {
        self.listed(self.by_login.get(&*to_nfc(login))).flat_map(|user| self.find_by_uid(&user.uid)).collect()
    }

    pub(super) fn find_by_uid(&self, uid: &str) -> Vec<Arc<UserEntry>> {
        self.listed(self.by_uid.get(uid)).map(User::entry).collect()
    }

    /// Returns the stored hash of a user, or an empty string.
    pub(super) fn password_hash(&self, uid: &str) -> &str {
        self.listed(self.by_uid.get(uid)).next().map_or("", |user| &user.cryptpass)
    }

    /// Returns each user's login and hash.
    pub(super) fn password_hashes(&self) -> impl Iterator<Item = (&str, &str)> {
        self.users.iter().map(|user| (&*user.login, &*user.cryptpass))
    }

    /// Returns the matching users. Their entries are not cached, so listing a large file does not retain memory.
    pub(super) fn search(&self, terms: &[SearchTerm]) -> Vec<Arc<UserEntry>> {
        let conditions: Vec<Vec<Criterion>> = terms.iter().map(Criterion::alternatives).collect();
        self.users
            .iter()
            .filter(|user| {
                conditions.iter().all(|any_of| any_of.iter().any(|criterion| criterion.matches(user)))
            })
            .map(|user| user.entry.get().map_or_else(|| Arc::new(user.build_entry()), Arc::clone))
            .collect()
    }
}

/// Converts a file to UTF-8 without a byte order mark. This is needed because editors on Windows may save files in
/// other encodings.
fn to_utf8(bytes: &[u8]) -> Cow<'_, [u8]> {
    match bytes {
        [0xef, 0xbb, 0xbf, text @ ..] => Cow::Borrowed(text),
        [0xff, 0xfe, ..] | [0xfe, 0xff, ..] | [0, _, ..] | [_, 0, ..] => {
            // A resolver has no option for its encoding. A byte order mark overrides this label.
            let label = if bytes.starts_with(&[0]) { "utf-16be" } else { "utf-16le" };
            decode_text(bytes.to_vec(), label)
                .map_or(Cow::Borrowed(bytes), |text| Cow::Owned(text.into_bytes()))
        }
        _ => Cow::Borrowed(bytes),
    }
}

/// One condition of a search.
#[derive(Debug)]
enum Criterion {
    Text(fn(&User) -> &str, TextPattern),
    /// A pattern that is not numeric matches nothing.
    Uid(Option<NumberPattern>),
    /// Matches everything. Used for unknown fields, because browsers send extra parameters.
    Always,
}

impl Criterion {
    fn parse(field: &str, pattern: &str) -> Self {
        let read: fn(&User) -> &str = match field.to_lowercase().as_str() {
            "userid" => return Self::Uid(NumberPattern::parse(pattern)),
            "username" => |user| &user.login,
            // As in LinOTP, `email` searches the whole GECOS field.
            "description" | "email" => |user| &user.gecos,
            "givenname" => |user| Gecos::parse(&user.gecos).givenname,
            "surname" => |user| Gecos::parse(&user.gecos).surname,
            "mobile" => |user| Gecos::parse(&user.gecos).mobile,
            "phone" => |user| Gecos::parse(&user.gecos).phone,
            _ => return Self::Always,
        };
        Self::Text(read, TextPattern::parse(pattern))
    }

    /// Returns the criteria for a term. At least one of them must match.
    fn alternatives(term: &SearchTerm) -> Vec<Self> {
        let fields: &[&str] = match term.field.as_str() {
            // `email` is not listed because it searches the same text as `description`.
            ANY_FIELD => &["username", "userid", "description"],
            field => &[field],
        };
        let pattern = to_nfc(&term.pattern);
        fields.iter().map(|field| Self::parse(field, &pattern)).collect()
    }

    fn matches(&self, user: &User) -> bool {
        match self {
            Self::Text(read, pattern) => pattern.matches(read(user)),
            Self::Uid(pattern) => pattern.as_ref().is_some_and(|pattern| pattern.matches(&user.uid)),
            Self::Always => true,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn assert_gecos_fields(text: &str, expected: [&str; 5]) {
        let [givenname, surname, mobile, phone, email] = expected;
        assert_eq!(Gecos::parse(text), Gecos { givenname, surname, mobile, phone, email }, "{text:?}");
    }

    #[test]
    fn gecos_parts_are_found_by_position() {
        assert_gecos_fields("", ["", "", "", "", ""]);
        assert_gecos_fields("Alice", ["Alice", "", "", "", ""]);
        assert_gecos_fields("Alice van der Berg", ["Alice", "van der Berg", "", "", ""]);
        assert_gecos_fields("Alice Berg,Room 5,0171", ["Alice", "Berg", "", "", ""]);
        assert_gecos_fields("Alice Berg,Room 5,0171,0301", ["Alice", "Berg", "0171", "0301", ""]);
        assert_gecos_fields("Alice Berg,,,,a@b.example", ["Alice", "Berg", "", "", "a@b.example"]);
        assert_gecos_fields(
            "Alice Berg,,1,2,a@b.example,x,c@d.example,y",
            ["Alice", "Berg", "1", "2", "c@d.example"],
        );
        // An e-mail address in one of the first four parts of the GECOS field is ignored.
        assert_gecos_fields("Alice Berg,a@b.example,1,2", ["Alice", "Berg", "1", "2", ""]);
    }

    /// Covers files saved on Windows and classic Mac OS. Latin-1 lines are reported as invalid.
    #[test]
    fn handles_encodings_and_line_endings() {
        let text = "alice:x:1:1:Alice:/:/\nj\u{f6}rg:x:2:2:J\u{f6}rg:/:/\n";
        let utf16: Vec<u8> = format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_le_bytes).collect();
        for file in [
            text.as_bytes().to_vec(),
            format!("\u{feff}{text}").into_bytes(),
            text.replace('\n', "\r\n").into_bytes(),
            text.replace('\n', "\r").into_bytes(),
            utf16,
        ] {
            let table = Table::parse(&file, "staff");
            assert_eq!((table.user_count(), table.invalid_lines().len()), (2, 0));
            assert_eq!(table.find_by_login("alice").len() + table.find_by_login("j\u{f6}rg").len(), 2);
        }
        let latin1: Vec<u8> = text.chars().map(|c| u8::try_from(u32::from(c)).unwrap()).collect();
        let table = Table::parse(&latin1, "staff");
        let [line] = table.invalid_lines() else { panic!("expected one invalid line") };
        assert_eq!((line.number, line.error), (2, LineError::NotUtf8));
    }

    #[test]
    fn recognizes_email_addresses() {
        for (text, expected) in [
            ("a@b.c", true),
            ("first last@b.c", true),
            ("@@b.c", true),
            ("ä@ö.ü", true),
            ("a@b@c.d", true),
            ("a@..c", true),
            ("@b.c", false),
            ("a@.c", false),
            ("a@b.", false),
            ("a@bc", false),
            ("a.b", false),
            ("", false),
        ] {
            assert_eq!(is_email(text), expected, "{text:?}");
        }
    }

    #[test]
    fn rejects_lines_with_missing_fields() {
        for (line, error) in [
            ("alice", LineError::TooFewFields),
            ("alice:x:1:1", LineError::TooFewFields),
            (":x:1:1:", LineError::EmptyLogin),
            ("alice:x::1:", LineError::EmptyUid),
        ] {
            assert_eq!(parse_line(line).err(), Some(error), "{line:?}");
        }
        assert_eq!(&*parse_line("alice:hash:1:1:").unwrap().cryptpass, "hash");
    }

    #[test]
    fn duplicate_login_returns_both_users() {
        let file = "alice:x:1:1:\nbob:x:2:1:\nalice:x:3:1:\nbob:y:2:1:\nalice:x:1:1:";
        let table = Table::parse(file.as_bytes(), "files");
        let ids = |login| -> Vec<String> {
            table.find_by_login(login).iter().map(|user| user.user_id.to_string()).collect()
        };
        assert_eq!((ids("alice"), ids("carol")), (vec!["1".to_owned(), "3".to_owned()], vec![]));
        assert_eq!(table.find_by_uid("3")[0].login, "alice", "the user's tokens should still have an owner");
        assert_eq!(ids("bob"), ["2"], "two lines with the same login and ID should be one user");
    }

    /// `ü` can be encoded as U+00FC or as U+0075 U+0308. macOS uses the latter.
    #[test]
    fn logins_are_unicode_normalized() {
        let (one, two) = ("m\u{fc}ller", "mu\u{308}ller");
        for stored in [one, two] {
            let table = Table::parse(format!("{stored}:x:{two}:1:{stored}").as_bytes(), "files");
            assert_eq!(table.find_by_uid(two)[0].user_id, two.into(), "IDs must not be normalized");
            for typed in [one, two] {
                assert_eq!(table.find_by_login(typed)[0].login, one);
                let term = SearchTerm { field: "username".to_owned(), pattern: format!("{typed}*") };
                assert_eq!(table.search(&[term]).len(), 1);
            }
        }
    }

    #[test]
    fn hashes_do_not_appear_in_debug_output() {
        let table = Table::parse(b"alice:SECRETHASH:1:1:Alice", "files");
        let entry = table.find_by_login("alice");
        assert!(!format!("{table:?} {entry:?}").contains("SECRETHASH"));
    }
}
