//! Parses TOML and environment variables into values with source locations, collecting all errors.
//!
//! Each error names the key and the line or environment variable where it was set. Errors never quote a value or any
//! part of a line, because it could be a password.

use std::collections::BTreeMap;
use std::fmt;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use tessera_core::secret::SecretText;
use toml::Spanned;
use toml::de::{DeTable, DeValue};
use toml_parser::lexer::TokenKind::{LeftCurlyBracket, RightCurlyBracket};

/// No key needs more. The parser limits brackets and dotted keys separately, which allows thousands of levels.
const DEPTH_MAX: usize = 8;

/// The type used to parse a key's environment variable.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ValueType {
    Text,
    Number,
    Bool,
    /// Comma-separated values.
    List,
    /// A TOML value.
    Toml,
}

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

#[derive(Clone)]
pub(super) enum Value {
    Text(String),
    Number(i64),
    Bool(bool),
    List(Vec<LocatedValue>),
    Table(BTreeMap<String, LocatedValue>),
    Other,
}

#[derive(Clone)]
pub(super) struct LocatedValue {
    pub(super) value: Value,
    pub(super) origin: Origin,
}

/// Conversion from a raw configuration value.
pub(super) trait FromValue: Sized {
    /// A description of the expected value, for use in error messages.
    const EXPECTED: &'static str;
    fn from_value(value: &Value) -> Option<Self>;
}

impl FromValue for String {
    const EXPECTED: &'static str = "a non-empty string";
    fn from_value(value: &Value) -> Option<Self> {
        let Value::Text(text) = value else { return None };
        let text = text.trim();
        (!text.is_empty()).then(|| text.to_owned())
    }
}

impl FromValue for SecretText {
    const EXPECTED: &'static str = "a non-empty string";
    fn from_value(value: &Value) -> Option<Self> {
        let Value::Text(text) = value else { return None };
        (!text.is_empty()).then(|| Self::new(text.clone()))
    }
}

impl FromValue for bool {
    const EXPECTED: &'static str = "true or false";
    fn from_value(value: &Value) -> Option<Self> {
        let Value::Bool(switch) = value else { return None };
        Some(*switch)
    }
}

impl FromValue for u64 {
    const EXPECTED: &'static str = "a non-negative number";
    fn from_value(value: &Value) -> Option<Self> {
        let Value::Number(number) = value else { return None };
        Self::try_from(*number).ok()
    }
}

impl FromValue for usize {
    const EXPECTED: &'static str = u64::EXPECTED;
    fn from_value(value: &Value) -> Option<Self> {
        u64::from_value(value).and_then(|number| Self::try_from(number).ok())
    }
}

impl FromValue for SocketAddr {
    const EXPECTED: &'static str = "an IP address and a port, such as \"0.0.0.0:7480\" or \"[::]:7480\"";
    fn from_value(value: &Value) -> Option<Self> {
        String::from_value(value)?.parse().ok()
    }
}

impl FromValue for Vec<String> {
    const EXPECTED: &'static str = "a list of strings";
    fn from_value(value: &Value) -> Option<Self> {
        let Value::List(items) = value else { return None };
        items.iter().map(|item| String::from_value(&item.value)).collect()
    }
}

/// A host and port that other nodes can connect to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct HostPort(pub(super) String);

impl FromValue for HostPort {
    const EXPECTED: &'static str = "a host name or address and a port, such as \"otp1.example.com:7580\"";
    fn from_value(value: &Value) -> Option<Self> {
        let text = String::from_value(value)?;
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

impl FromValue for Vec<HostPort> {
    const EXPECTED: &'static str =
        "a list of host names or addresses with ports, such as [\"otp1.example.com:7580\"]";
    fn from_value(value: &Value) -> Option<Self> {
        let Value::List(items) = value else { return None };
        items.iter().map(|item| HostPort::from_value(&item.value)).collect()
    }
}

/// An absolute http or https URL.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct BaseUrl(pub(super) String);

impl FromValue for BaseUrl {
    const EXPECTED: &'static str = "a URL such as \"https://otp1.example.com:7480\"";
    fn from_value(value: &Value) -> Option<Self> {
        let text = String::from_value(value)?;
        let rest = text.strip_prefix("https://").or_else(|| text.strip_prefix("http://"))?;
        let is_allowed =
            |c: char| c.is_ascii_graphic() && !matches!(c, '@' | '?' | '#' | '"' | '<' | '>' | '\\');
        (!rest.is_empty() && !rest.starts_with('/') && rest.chars().all(is_allowed))
            .then(|| Self(text.trim_end_matches('/').to_owned()))
    }
}

/// Tracks the unread values and the problems found so far.
pub(super) struct Reader<'a> {
    base_dir: &'a Path,
    entries: BTreeMap<String, LocatedValue>,
    origins: BTreeMap<String, Origin>,
    pub(super) problems: Vec<Problem>,
}

impl<'a> Reader<'a> {
    /// Parses TOML. Relative paths are resolved against the given directory.
    pub(super) fn new(text: &str, dir: &'a Path) -> Self {
        let mut reader =
            Self { base_dir: dir, entries: BTreeMap::new(), origins: BTreeMap::new(), problems: Vec::new() };
        if let Some(offset) = find_deep_nesting(text) {
            reader.report(Origin::Line(line_of(text, offset)), "", "nested too deeply".to_owned());
            return reader;
        }
        let (document, errors) = DeTable::parse_recoverable(text);
        for error in errors {
            let line = error.span().map_or(1, |span| line_of(text, span.start));
            reader.report(Origin::Line(line), "", "not valid TOML".to_owned());
        }
        // Stop after a syntax error, because cascading errors would hide the real problem.
        if reader.problems.is_empty() {
            reader.add_document(text, document.get_ref());
        }
        reader
    }

    fn add_document(&mut self, text: &str, document: &DeTable<'_>) {
        for (name, value) in document {
            let section = name.get_ref().as_ref();
            match convert(value, &|offset| Origin::Line(line_of(text, offset)), 0) {
                LocatedValue { value: Value::Table(keys), .. } => {
                    self.entries
                        .extend(keys.into_iter().map(|(key, value)| (format!("{section}.{key}"), value)));
                }
                other => drop(self.entries.insert(section.to_owned(), other)),
            }
        }
    }

    /// Overrides the file with environment variables, e.g. `TESSERA_HTTP_LISTEN` for `http.listen`. Unknown variables
    /// are ignored.
    pub(super) fn overlay_environment(
        &mut self,
        keys: &[(&str, ValueType)],
        environment: impl IntoIterator<Item = (String, String)>,
    ) {
        let names: BTreeMap<String, (&str, ValueType)> =
            keys.iter().map(|(key, kind)| (env_var_name(key), (*key, *kind))).collect();
        for (name, text) in environment {
            let Some((key, kind)) = names.get(&name).copied() else { continue };
            let origin = Origin::Environment(name);
            let value = from_environment(kind, text, &origin);
            self.entries.insert(key.to_owned(), LocatedValue { value, origin });
        }
    }

    pub(super) fn report(&mut self, origin: Origin, key: &str, problem: String) {
        self.problems.push(Problem { origin, key: key.to_owned(), problem });
    }

    /// Reports a problem with a key that has already been read.
    pub(super) fn reject(&mut self, key: &str, problem: impl Into<String>) {
        let origin = self.origins.get(key).cloned().unwrap_or(Origin::Absent);
        self.report(origin, key, problem.into());
    }

    /// Returns whether a key was given and has not been read yet.
    pub(super) fn is_given(&self, key: &str) -> bool {
        self.entries.contains_key(key)
    }

    /// Takes a key's value if it is set and valid.
    pub(super) fn take<T: FromValue>(&mut self, key: &str) -> Option<T> {
        let entry = self.take_raw(key)?;
        self.parse(key, entry)
    }

    /// Converts a value, and reports a problem if it is invalid.
    pub(super) fn parse<T: FromValue>(&mut self, key: &str, entry: LocatedValue) -> Option<T> {
        let value = T::from_value(&entry.value);
        if value.is_none() {
            self.report(entry.origin, key, format!("expected {}", T::EXPECTED));
        }
        value
    }

    /// Takes a key's value without converting it.
    pub(super) fn take_raw(&mut self, key: &str) -> Option<LocatedValue> {
        let entry = self.entries.remove(key)?;
        self.origins.insert(key.to_owned(), entry.origin.clone());
        Some(entry)
    }

    /// Takes a number if it is set and within the limits.
    pub(super) fn take_in_range<T: FromValue + PartialOrd + fmt::Display>(
        &mut self,
        key: &str,
        limits: std::ops::RangeInclusive<T>,
    ) -> Option<T> {
        let value = self.take(key)?;
        if !limits.contains(&value) {
            self.reject(key, format!("must be between {} and {}", limits.start(), limits.end()));
            return None;
        }
        Some(value)
    }

    /// Takes a required value, and reports a problem if it is missing.
    pub(super) fn require<T: FromValue>(&mut self, key: &str) -> Option<T> {
        if !self.entries.contains_key(key) {
            self.report(Origin::Absent, key, format!("is missing: expected {}", T::EXPECTED));
        }
        self.take(key)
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
        for (key, entry) in std::mem::take(&mut self.entries) {
            self.report(entry.origin, &key, "unknown key".to_owned());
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

fn from_environment(kind: ValueType, text: String, origin: &Origin) -> Value {
    match kind {
        ValueType::Text => Value::Text(text),
        ValueType::Number => text.trim().parse().map_or(Value::Other, Value::Number),
        ValueType::Bool => text.trim().parse().map_or(Value::Other, Value::Bool),
        ValueType::List => {
            let parts = text.split(',').map(str::trim).filter(|part| !part.is_empty());
            let item =
                |part: &str| LocatedValue { value: Value::Text(part.to_owned()), origin: origin.clone() };
            Value::List(parts.map(item).collect())
        }
        ValueType::Toml if find_deep_nesting(&text).is_some() => Value::Other,
        ValueType::Toml => {
            DeValue::parse(&text).map_or(Value::Other, |value| convert(&value, &|_| origin.clone(), 0).value)
        }
    }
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

/// `locate` returns the origin of the value at a byte offset.
fn convert(spanned: &Spanned<DeValue<'_>>, locate: &dyn Fn(usize) -> Origin, depth: usize) -> LocatedValue {
    let nested = |inner| convert(inner, locate, depth + 1);
    let value = match spanned.get_ref() {
        _ if depth > DEPTH_MAX => Value::Other,
        DeValue::String(string) => Value::Text(string.as_ref().to_owned()),
        DeValue::Integer(integer) => {
            i64::from_str_radix(integer.as_str(), integer.radix()).map_or(Value::Other, Value::Number)
        }
        DeValue::Boolean(switch) => Value::Bool(*switch),
        DeValue::Array(items) => Value::List(items.iter().map(nested).collect()),
        DeValue::Table(keys) => Value::Table(
            keys.iter().map(|(key, value)| (key.get_ref().as_ref().to_owned(), nested(value))).collect(),
        ),
        DeValue::Float(_) | DeValue::Datetime(_) => Value::Other,
    };
    LocatedValue { value, origin: locate(spanned.span().start) }
}

fn line_of(text: &str, offset: usize) -> usize {
    1 + text.bytes().take(offset).filter(|byte| *byte == b'\n').count()
}
