//! The user column.
//!
//! Attributes such as groups can have several values. `==` and `~=` match if any value does, and `!=` matches if none
//! is equal. If a resolver treats logins as case-insensitive, its attribute values are compared case-insensitively too.

use super::pattern::{InvalidPattern, Pattern, Search};
use super::{Class, negation};
use crate::decision::Stop;
use crate::policy::query::{Directory, Identity, Name};
use crate::typed::composed;
use crate::user::UserEntry;

/// Conditions on users, tried in order.
#[derive(Clone, Debug)]
pub struct UserCondition {
    entries: Vec<Entry>,
}

/// Why a user column cannot be parsed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum InvalidUser {
    /// An expression does not compile.
    #[error(transparent)]
    Pattern(#[from] InvalidPattern),
    /// A resolver condition does not end with a colon.
    #[error("'{0}' is not a resolver condition such as 'resolver:' or 'login.resolver:'")]
    Resolver(Box<str>),
    /// An attribute condition has no attribute.
    #[error("'{0}' has no attribute name after the '#'")]
    NoAttribute(Box<str>),
    /// An attribute condition has several operators.
    #[error("'{0}' has more than one of the operators ==, != and ~=")]
    Operators(Box<str>),
}

/// The set of users that a condition can match, as far as is known without querying a resolver.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Extent {
    Everybody,
    /// This many explicit logins. The same login may exist in several resolvers.
    Logins(usize),
    /// Cannot be determined without querying the resolvers.
    Some,
}

#[derive(Clone, Debug)]
struct Entry {
    negated: bool,
    /// The condition without its sign.
    name: Name,
    form: Form,
}

/// The type of a condition, inferred from its syntax.
#[derive(Clone, Debug)]
enum Form {
    Selector(Selector),
    Attribute { selector: Option<Selector>, attribute: Box<str>, test: Test },
}

#[derive(Clone, Debug)]
enum Selector {
    Login(LoginPart),
    Domain {
        login: LoginPart,
        realm: Pattern,
        /// The full string, because a login such as `eve@example.com` looks like `login@realm`.
        whole: Name,
    },
    Resolver {
        login: LoginPart,
        resolver: Box<str>,
    },
}

#[derive(Clone, Debug)]
enum LoginPart {
    Anybody,
    Like {
        written: Pattern,
        /// For case-insensitive resolvers. `None` if that version of the regex exceeds the size limit.
        folded: Option<Box<Pattern>>,
    },
}

#[derive(Clone, Debug)]
enum Test {
    Present,
    Equals(Value),
    Differs(Value),
    /// The expression, and its case-insensitive form.
    Contains(Search, Search),
}

/// A value in its original and case-folded forms.
#[derive(Clone, Debug)]
struct Value {
    exact: Box<str>,
    folded: String,
}

impl Value {
    fn new(text: &str) -> Self {
        Self { exact: text.into(), folded: folded(text) }
    }

    fn is_one_of(&self, values: &[String], ignores_case: bool) -> bool {
        values
            .iter()
            .map(|value| composed(value.trim()))
            .any(|value| *value == *self.exact || ignores_case && folded(&value) == self.folded)
    }
}

/// Lowercases a value. For a distinguished name, also removes insignificant spaces between its components.
fn folded(value: &str) -> String {
    if !value.contains('=') {
        return value.to_lowercase();
    }
    let parts = value.split(',').map(|part| match part.split_once('=') {
        Some((kind, name)) => format!("{}={}", kind.trim(), name.trim()),
        None => part.to_owned(),
    });
    // An escaped comma has two notations.
    parts.collect::<Vec<_>>().join(",").to_lowercase().replace("\\2c", "\\,")
}

impl LoginPart {
    fn parse(text: &str) -> Result<Self, InvalidPattern> {
        if text == "*" {
            return Ok(Self::Anybody);
        }
        let written = Pattern::parse(text, false)?;
        Ok(Self::Like { written, folded: Pattern::parse(text, true).ok().map(Box::new) })
    }

    fn matches(&self, who: &Identity<'_>) -> bool {
        match self {
            Self::Anybody => true,
            Self::Like { written, folded } => {
                let folded = folded.as_deref().zip(who.folded);
                written.matches(who.login) || folded.is_some_and(|(pattern, login)| pattern.matches(login))
            }
        }
    }

    fn rules_out(&self, who: &Identity<'_>) -> bool {
        match self {
            Self::Anybody => false,
            Self::Like { written, folded } => {
                let folded = folded.as_deref().zip(who.folded);
                written.rules_out(who.login) && folded.is_none_or(|(pattern, login)| pattern.rules_out(login))
            }
        }
    }
}

impl Selector {
    /// See [`UserCondition::rules_out`].
    fn rules_out(&self, who: &Identity<'_>) -> bool {
        match self {
            Self::Login(login) | Self::Resolver { login, .. } => login.rules_out(who),
            Self::Domain { login, whole, .. } => login.rules_out(who) && !who.is_named_by(whole),
        }
    }

    fn parse(text: &str) -> Result<Self, InvalidUser> {
        if let Some((login, realm)) = text.rsplit_once('@') {
            // A `*` after the `@` used to be invalid and now matches any realm.
            let realm = Pattern::parse(realm, true)?;
            return Ok(Self::Domain { login: LoginPart::parse(login)?, realm, whole: Name::new(text) });
        }
        if text.contains(':') {
            let name = text.strip_suffix(':').filter(|name| !name.contains(':'));
            let name = name.ok_or_else(|| InvalidUser::Resolver(text.into()))?;
            let (login, resolver) = name.rsplit_once('.').unwrap_or(("", name));
            if resolver.is_empty() {
                return Err(InvalidUser::Resolver(text.into()));
            }
            let login = if login.is_empty() { LoginPart::Anybody } else { LoginPart::parse(login)? };
            return Ok(Self::Resolver { login, resolver: resolver.into() });
        }
        Ok(Self::Login(LoginPart::parse(text)?))
    }

    fn matches(&self, who: &Identity<'_>, directory: &mut dyn Directory) -> Result<bool, Stop> {
        Ok(match self {
            Self::Login(login) => login.matches(who),
            Self::Domain { login, realm, whole } => {
                who.realm.is_some_and(|name| realm.matches(name)) && login.matches(who)
                    || who.is_named_by(whole)
            }
            Self::Resolver { login, resolver } => {
                login.matches(who) && who.in_resolver(resolver, directory)?
            }
        })
    }
}

impl Form {
    fn parse(text: &str) -> Result<Self, InvalidUser> {
        let Some((selector, rest)) = text.split_once('#') else {
            return Selector::parse(text).map(Self::Selector);
        };
        let selector = selector.trim();
        let selector = if selector.is_empty() { None } else { Some(Selector::parse(selector)?) };
        let (attribute, test) = attribute_test(rest, text)?;
        Ok(Self::Attribute { selector, attribute, test })
    }

    fn rules_out(&self, who: &Identity<'_>) -> bool {
        match self {
            Self::Selector(selector) | Self::Attribute { selector: Some(selector), .. } => {
                selector.rules_out(who)
            }
            Self::Attribute { selector: None, .. } => false,
        }
    }

    fn matches(&self, who: &Identity<'_>, directory: &mut dyn Directory) -> Result<bool, Stop> {
        let (selector, attribute, test) = match self {
            Self::Selector(selector) => return selector.matches(who, directory),
            Self::Attribute { selector, attribute, test } => (selector, attribute, test),
        };
        if let Some(selector) = selector
            && !selector.matches(who, directory)?
        {
            return Ok(false);
        }
        let elsewhere = match selector {
            Some(Selector::Resolver { resolver, .. }) => Some(&**resolver),
            Some(Selector::Login(_) | Selector::Domain { .. }) | None => None,
        };
        who.with_entry(elsewhere, directory, |entry| test.holds(entry, attribute))
    }
}

fn attribute_test(rest: &str, condition: &str) -> Result<(Box<str>, Test), InvalidUser> {
    let operators: Vec<(usize, &str)> =
        ["==", "!=", "~="].into_iter().flat_map(|operator| rest.match_indices(operator)).collect();
    let (attribute, test) = match operators[..] {
        [] => (rest.trim(), Test::Present),
        [(at, operator)] => {
            let (attribute, value) = rest.split_at_checked(at).unwrap_or_default();
            let value = value.strip_prefix(operator).unwrap_or_default().trim();
            let test = match operator {
                "==" => Test::Equals(Value::new(value)),
                "!=" => Test::Differs(Value::new(value)),
                _ => Test::Contains(Search::parse(value)?, Search::parse_folded(value)?),
            };
            (attribute.trim(), test)
        }
        _ => return Err(InvalidUser::Operators(condition.into())),
    };
    if attribute.is_empty() {
        return Err(InvalidUser::NoAttribute(condition.into()));
    }
    Ok((attribute.into(), test))
}

impl Test {
    fn holds(&self, entry: &UserEntry, attribute: &str) -> bool {
        let values = entry.values(attribute);
        let is = |wanted: &Value| wanted.is_one_of(values.unwrap_or_default(), entry.ignores_case);
        match self {
            Self::Present => values.is_some(),
            Self::Equals(wanted) => is(wanted),
            Self::Differs(unwanted) => !is(unwanted),
            Self::Contains(exact, folded) => {
                let search = if entry.ignores_case { folded } else { exact };
                let mut filled = values.unwrap_or_default().iter().map(|value| composed(value.trim()));
                filled.any(|value| !value.is_empty() && search.is_in(&value))
            }
        }
    }
}

impl UserCondition {
    /// Parses the column; an empty one matches no user.
    pub fn parse(text: &str) -> Result<Self, InvalidUser> {
        let text = &*composed(text);
        let parse = |entry: &str| -> Result<Entry, InvalidUser> {
            let (negated, text) = negation(entry);
            Ok(Entry { negated, name: Name::new(text), form: Form::parse(text)? })
        };
        Ok(Self { entries: conditions(text).into_iter().map(parse).collect::<Result<_, InvalidUser>>()? })
    }

    /// Returns the attributes that the condition uses.
    pub fn attributes(&self) -> impl Iterator<Item = &str> {
        self.entries.iter().filter_map(|entry| match &entry.form {
            Form::Attribute { attribute, .. } => Some(&**attribute),
            Form::Selector(_) => None,
        })
    }

    #[must_use]
    pub fn extent(&self) -> Extent {
        let is_login = |entry: &&Entry| match &entry.form {
            Form::Selector(Selector::Login(LoginPart::Like { written, .. })) => written.is_literal(),
            Form::Selector(_) | Form::Attribute { .. } => false,
        };
        let is_everybody =
            |entry: &Entry| matches!(entry.form, Form::Selector(Selector::Login(LoginPart::Anybody)));
        let wanted: Vec<&Entry> = self.entries.iter().filter(|entry| !entry.negated).collect();
        if wanted.iter().all(is_login) {
            return Extent::Logins(wanted.len());
        }
        let excludes = wanted.len() < self.entries.len();
        if !excludes && wanted.into_iter().any(is_everybody) { Extent::Everybody } else { Extent::Some }
    }

    /// Returns true if a cheap check shows that the user cannot match. False is inconclusive.
    #[must_use]
    pub fn rules_out(&self, who: &Identity<'_>) -> bool {
        self.entries.iter().all(|entry| entry.negated || entry.form.rules_out(who))
    }

    /// Matches a user. An exclusion overrides all other entries.
    ///
    /// May stop to query a resolver. If the resolver does not respond, the entry does not match.
    pub fn class(&self, who: &Identity<'_>, directory: &mut dyn Directory) -> Result<Option<Class>, Stop> {
        let mut best = None;
        for entry in &self.entries {
            // Skip what can no longer change the result.
            if !entry.negated && best == Some(Class::Exact) {
                continue;
            }
            if !entry.form.matches(who, directory)? {
                continue;
            }
            if entry.negated {
                return Ok(None);
            }
            best = best.max(Some(entry.class(who)));
        }
        Ok(best)
    }
}

/// Splits a list into conditions.
///
/// Commas also occur in distinguished names such as `cn=vpn,ou=groups,dc=example`. After a value that contains `=`,
/// anything that looks like a DN component continues that value, since logins never have that form.
fn conditions(list: &str) -> Vec<&str> {
    let mut found = Vec::new();
    let (mut rest, mut end, mut piece) = (list, 0, "");
    let mut names_entry = false;
    for next in list.split(',') {
        let goes_on = names_entry && (is_part_of_name(next) || piece.ends_with('\\'));
        if end > 0 && !goes_on {
            let (condition, behind) = rest.split_at_checked(end - 1).unwrap_or((rest, ""));
            found.push(condition.trim());
            (rest, end) = (behind.strip_prefix(',').unwrap_or_default(), 0);
        }
        if end == 0 {
            names_entry = is_about_name(next);
        }
        (end, piece) = (end + next.len() + 1, next);
    }
    found.push(rest.trim());
    found.retain(|condition| !condition.is_empty());
    found
}

/// Returns true if a condition compares an attribute with something like `cn=vpn`.
fn is_about_name(condition: &str) -> bool {
    let test = condition.split_once('#').map_or("", |(_, test)| test);
    ["==", "!=", "~="]
        .iter()
        .find_map(|operator| test.split_once(operator))
        .is_some_and(|(_, value)| value.contains('='))
}

/// Returns true if `text` looks like `ou=groups`.
fn is_part_of_name(text: &str) -> bool {
    text.split_once('=').is_some_and(|(kind, _)| {
        let kind = kind.trim();
        !kind.is_empty()
            && kind.bytes().all(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'.'))
    })
}

impl Entry {
    /// Returns the specificity of an entry that is known to match.
    fn class(&self, who: &Identity<'_>) -> Class {
        if who.is_named_by(&self.name) {
            return Class::Exact;
        }
        match self.form {
            Form::Selector(Selector::Login(LoginPart::Anybody)) => Class::Wildcard,
            Form::Selector(_) | Form::Attribute { .. } => Class::Pattern,
        }
    }
}

#[cfg(test)]
mod tests;
