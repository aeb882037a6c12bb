//! Parses TOML and environment variables into values with source locations, collecting all errors.
//!
//! Each error names the key and the line or environment variable where it was set. Errors never quote a value or any
//! part of a line, because it could be a password.
//!
//! serde's derives would save little: their errors quote values and stop at the first, and environment variables have
//! no types, so both would still need code like this.

use std::collections::BTreeMap;
use std::fmt;
use std::net::SocketAddr;
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};

use tessera_core::secret::SecretText;
use toml::de::{DeTable, DeValue};
use toml_parser::lexer::TokenKind::{LeftCurlyBracket, RightCurlyBracket};

/// No key needs more. The parser limits brackets and dotted keys separately, which allows thousands of levels.
const DEPTH_MAX: usize = 8;

/// The source of a value.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Origin {
    /// A 1-based line in the file.
    Line(usize),
    Environment(String),
    /// The value was not set.
    Absent,
}

/// A single configuration error.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Problem {
    pub origin: Origin,
    /// The key's path, such as `http.listen`.
    pub key: String,
    /// Describes the error and the expected value.
    pub problem: String,
}

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.origin {
            Origin::Line(line) => write!(f, "line {line}: ")?,
            Origin::Environment(name) => write!(f, "environment variable {name}: ")?,
            Origin::Absent => {}
        }
        if self.key.is_empty() {
            f.write_str(&self.problem)
        } else {
            write!(f, "{}: {}", self.key, self.problem)
        }
    }
}

/// The type of a key's value.
pub(super) trait FromValue: Sized {
    /// A description of the expected value, for use in error messages.
    const EXPECTED: &'static str;
    const EXPECTED_LIST: &'static str = "a list of strings";
    /// Parses an environment variable, or a string in the file.
    fn from_text(text: &str) -> Option<Self>;
    fn from_toml(value: &DeValue<'_>) -> Option<Self> {
        Self::from_text(value.as_str()?)
    }
}

impl FromValue for String {
    const EXPECTED: &'static str = "a non-empty string";
    fn from_text(text: &str) -> Option<Self> {
        let text = text.trim();
        (!text.is_empty()).then(|| text.to_owned())
    }
}

impl FromValue for SecretText {
    const EXPECTED: &'static str = String::EXPECTED;
    fn from_text(text: &str) -> Option<Self> {
        (!text.is_empty()).then(|| text.into())
    }
}

impl FromValue for bool {
    const EXPECTED: &'static str = "true or false";
    fn from_text(text: &str) -> Option<Self> {
        text.trim().parse().ok()
    }
    fn from_toml(value: &DeValue<'_>) -> Option<Self> {
        value.as_bool()
    }
}

impl FromValue for u64 {
    const EXPECTED: &'static str = "a non-negative number";
    fn from_text(text: &str) -> Option<Self> {
        text.trim().parse::<i64>().ok()?.try_into().ok()
    }
    fn from_toml(value: &DeValue<'_>) -> Option<Self> {
        let integer = value.as_integer()?;
        i64::from_str_radix(integer.as_str(), integer.radix()).ok()?.try_into().ok()
    }
}

impl FromValue for SocketAddr {
    const EXPECTED: &'static str = "an IP address and a port, such as \"0.0.0.0:7480\" or \"[::]:7480\"";
    fn from_text(text: &str) -> Option<Self> {
        text.trim().parse().ok()
    }
}

impl<T: FromValue> FromValue for Vec<T> {
    const EXPECTED: &'static str = T::EXPECTED_LIST;
    fn from_text(text: &str) -> Option<Self> {
        text.split(',').filter(|part| !part.trim().is_empty()).map(T::from_text).collect()
    }
    fn from_toml(value: &DeValue<'_>) -> Option<Self> {
        value.as_array()?.iter().map(|item| T::from_toml(item.get_ref())).collect()
    }
}

/// A host and port that other nodes can connect to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct HostPort(pub(super) String);

impl FromValue for HostPort {
    const EXPECTED: &'static str = "a host name or address and a port, such as \"otp1.example.com:7580\"";
    const EXPECTED_LIST: &'static str =
        "a list of host names or addresses with ports, such as [\"otp1.example.com:7580\"]";
    fn from_text(text: &str) -> Option<Self> {
        let text = String::from_text(text)?;
        let (host, port) = text.rsplit_once(':')?;
        let port: u16 = port.parse().ok()?;
        let is_allowed = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '-' | '_');
        let ipv6_literal = host.strip_prefix('[').and_then(|host| host.strip_suffix(']'));
        let usable = match ipv6_literal {
            Some(address) => {
                address.parse::<std::net::Ipv6Addr>().is_ok_and(|address| !address.is_unspecified())
            }
            None => !host.is_empty() && host != "0.0.0.0" && host.chars().all(is_allowed),
        };
        (usable && port != 0).then_some(Self(text))
    }
}

/// An absolute http or https URL.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct BaseUrl(pub(super) String);

impl FromValue for BaseUrl {
    const EXPECTED: &'static str = "a URL such as \"https://otp1.example.com:7480\"";
    fn from_text(text: &str) -> Option<Self> {
        let text = text.trim();
        let rest = text.strip_prefix("https://").or_else(|| text.strip_prefix("http://"))?;
        let is_allowed =
            |c: char| c.is_ascii_graphic() && !matches!(c, '@' | '?' | '#' | '"' | '<' | '>' | '\\');
        (!rest.is_empty() && !rest.starts_with('/') && rest.chars().all(is_allowed))
            .then(|| Self(text.trim_end_matches('/').to_owned()))
    }
}

/// Tracks the unread values and the problems found so far.
pub(super) struct Reader<'a> {
    text: &'a str,
    base_dir: &'a Path,
    environment: &'a [(String, String)],
    unread: BTreeMap<String, (Origin, DeValue<'a>)>,
    /// Every key that has been read.
    pub(super) origins: BTreeMap<String, Origin>,
    pub(super) problems: Vec<Problem>,
}

impl<'a> Reader<'a> {
    /// Parses TOML. Relative paths are resolved against `base_dir`.
    ///
    /// Environment variables override the file, e.g. `TESSERA_HTTP_LISTEN` for `http.listen`. Unknown ones are ignored.
    pub(super) fn new(text: &'a str, base_dir: &'a Path, environment: &'a [(String, String)]) -> Self {
        let (unread, origins, problems) = Default::default();
        let mut reader = Self { text, base_dir, environment, unread, origins, problems };
        if let Some(offset) = find_deep_nesting(text) {
            reader.report(reader.line_at(offset), "", "nested too deeply");
            return reader;
        }
        let (document, errors) = DeTable::parse_recoverable(text);
        for error in errors {
            reader.report(reader.line_at(error.span().map_or(0, |span| span.start)), "", "not valid TOML");
        }
        // Stop after a syntax error, because cascading errors would hide the real problem.
        if !reader.problems.is_empty() {
            return reader;
        }
        for (name, value) in document.into_inner() {
            let (name, origin) = (name.into_inner(), reader.line_at(value.span().start));
            if let Err(value) = reader.add_table(&name, &origin, value.into_inner()) {
                reader.unread.insert(name.into_owned(), (origin, value));
            }
        }
        reader
    }

    /// Makes the keys of a table readable as `section.key`. Any other value is handed back.
    fn add_table(&mut self, section: &str, origin: &Origin, value: DeValue<'a>) -> Result<(), DeValue<'a>> {
        let DeValue::Table(table) = value else { return Err(value) };
        for (key, value) in table {
            let entry = (self.origin_within(origin, value.span().start), value.into_inner());
            self.unread.insert(format!("{section}.{}", key.get_ref()), entry);
        }
        Ok(())
    }

    fn line_at(&self, offset: usize) -> Origin {
        Origin::Line(1 + self.text.bytes().take(offset).filter(|byte| *byte == b'\n').count())
    }

    fn origin_within(&self, parent: &Origin, offset: usize) -> Origin {
        if matches!(parent, Origin::Line(_)) { self.line_at(offset) } else { parent.clone() }
    }

    fn origin_of(&self, key: &str) -> Origin {
        self.origins.get(key).cloned().unwrap_or(Origin::Absent)
    }

    fn variable(&self, key: &str) -> Option<&'a (String, String)> {
        let name = env_var_name(key);
        self.environment.iter().rfind(|variable| variable.0 == name)
    }

    fn report(&mut self, origin: Origin, key: &str, problem: impl Into<String>) {
        self.problems.push(Problem { origin, key: key.to_owned(), problem: problem.into() });
    }

    /// Reports a problem with a key that has already been read.
    pub(super) fn reject(&mut self, key: &str, problem: impl Into<String>) {
        self.report(self.origin_of(key), key, problem);
    }

    /// Returns whether a key that has not been read yet is set.
    pub(super) fn is_given(&self, key: &str) -> bool {
        self.unread.contains_key(key) || self.variable(key).is_some()
    }

    /// Takes a key's value if it is set and valid.
    pub(super) fn take<T: FromValue>(&mut self, key: &str) -> Option<T> {
        self.take_with(key, T::EXPECTED, T::from_text, |value| T::from_toml(&value))
    }

    /// Like [`Self::take`], for a key whose environment variable is written in TOML.
    pub(super) fn take_toml<T>(
        &mut self,
        key: &str,
        expected: &str,
        convert: fn(DeValue<'a>) -> Option<T>,
    ) -> Option<T> {
        let from_text = |text: &'a str| match find_deep_nesting(text) {
            Some(_) => None,
            None => convert(DeValue::parse(text).ok()?.into_inner()),
        };
        self.take_with(key, expected, from_text, convert)
    }

    fn take_with<T>(
        &mut self,
        key: &str,
        expected: &str,
        from_text: impl FnOnce(&'a str) -> Option<T>,
        from_toml: impl FnOnce(DeValue<'a>) -> Option<T>,
    ) -> Option<T> {
        let (origin, value) = match (self.variable(key), self.unread.remove(key)) {
            (Some((name, text)), _) => (Origin::Environment(name.clone()), from_text(text)),
            (None, Some((origin, value))) => (origin, from_toml(value)),
            (None, None) => {
                // A key that is missing from an array's table is reported at that table.
                let table = key.split_once('.').map_or(key, |(table, _)| table);
                self.origins.insert(key.to_owned(), self.origin_of(table));
                return None;
            }
        };
        self.origins.insert(key.to_owned(), origin);
        if value.is_none() {
            self.reject(key, format!("expected {expected}"));
        }
        value
    }

    /// Takes an array of tables with the given `keys`. Returns their names, such as `members[0]`, for reading those.
    pub(super) fn take_tables(&mut self, key: &str, keys: &str) -> Vec<String> {
        let as_array = |value| if let DeValue::Array(items) = value { Some(items) } else { None };
        let items = self.take_toml(key, &format!("[[{key}]] sections with {keys}"), as_array);
        let mut names = Vec::new();
        for (position, item) in items.into_iter().flatten().enumerate() {
            let name = format!("{key}[{position}]");
            let origin = self.origin_within(&self.origin_of(key), item.span().start);
            if self.add_table(&name, &origin, item.into_inner()).is_ok() {
                self.origins.insert(name.clone(), origin);
                names.push(name);
            } else {
                self.report(origin, &name, format!("expected {keys}"));
            }
        }
        names
    }

    /// Takes a number if it is set and within the limits.
    pub(super) fn take_in_range<T: TryFrom<u64>>(
        &mut self,
        key: &str,
        limits: RangeInclusive<u64>,
    ) -> Option<T> {
        let value: u64 = self.take(key)?;
        if !limits.contains(&value) {
            self.reject(key, format!("must be between {} and {}", limits.start(), limits.end()));
            return None;
        }
        value.try_into().ok()
    }

    /// Takes one of two words, and returns its meaning.
    pub(super) fn take_choice<T>(&mut self, key: &str, choices: [(&str, T); 2]) -> Option<T> {
        let (text, [(first, _), (second, _)]) = (self.take::<String>(key)?, &choices);
        if text != *first && text != *second {
            self.reject(key, format!("expected {first:?} or {second:?}"));
        }
        choices.into_iter().find_map(|(word, meaning)| (word == text).then_some(meaning))
    }

    /// Takes a list, and reports a problem unless all items are valid.
    pub(super) fn take_list(
        &mut self,
        key: &str,
        is_valid: impl Fn(&str) -> bool,
        expected: &str,
    ) -> Option<Vec<String>> {
        let items: Vec<String> = self.take(key)?;
        if !items.iter().all(|item| is_valid(item)) {
            self.reject(key, format!("expected {expected}"));
        }
        Some(items)
    }

    /// Takes a required value, and reports a problem if it is missing.
    pub(super) fn require<T: FromValue>(&mut self, key: &str) -> Option<T> {
        let (is_given, value) = (self.is_given(key), self.take(key));
        if !is_given {
            self.reject(key, format!("is missing: expected {}", T::EXPECTED));
        }
        value
    }

    /// Takes a path, resolving it relative to the configuration file's directory.
    pub(super) fn take_path(&mut self, key: &str) -> Option<PathBuf> {
        self.take::<String>(key).map(|path| self.base_dir.join(path))
    }

    /// Like [`Self::take_path`], for a required key.
    pub(super) fn require_path(&mut self, key: &str) -> PathBuf {
        self.require::<String>(key).map(|path| self.base_dir.join(path)).unwrap_or_default()
    }

    /// Returns all problems in file order. Keys that were never read are reported as unknown.
    pub(super) fn finish(mut self) -> Vec<Problem> {
        for (key, (origin, _)) in std::mem::take(&mut self.unread) {
            self.report(origin, &key, "unknown key");
        }
        self.problems.sort();
        self.problems
    }
}

/// Returns the name of the environment variable for a key.
#[must_use]
pub fn env_var_name(key: &str) -> String {
    format!("TESSERA_{}", key.replace('.', "_").to_ascii_uppercase())
}

/// Runs before the parser, because even dropping a deep tree overflows the stack.
fn find_deep_nesting(text: &str) -> Option<usize> {
    let mut open = 0_usize;
    let token = toml_parser::Source::new(text).lex().find(|token| {
        open += usize::from(token.kind() == LeftCurlyBracket);
        open = open.saturating_sub(usize::from(token.kind() == RightCurlyBracket));
        open > DEPTH_MAX
    });
    Some(token?.span().start())
}
