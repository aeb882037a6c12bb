//! Parsing and matching of a policy's user column.
//!
//! Attributes such as groups can have several values. `==` and `~=` match if any value does, and `!=` matches if none
//! is equal. If a resolver treats logins as case-insensitive, its attribute values are compared case-insensitively too.

mod hidden_groups;
mod references;

use tessera_texts::{Text, text};

use super::pattern::{Pattern, UnanchoredRegex};
use super::user_list::{parse_group, split_conditions};
use super::{Specificity, split_negation};
use crate::decision::{Refusal, Stop};
use crate::policy::identity::{Directory, Identity, LiteralName, WatchedDirectory};
use crate::record::GroupV1;
use crate::user::UserEntry;
use crate::user::group::MatchEffect;
use crate::user::user_input::to_nfc;

#[derive(Clone, Debug)]
pub struct UserCondition {
    entries: Vec<Entry>,
}

/// The users that a condition can match, determined without querying a resolver.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum UserCoverage {
    AllUsers,
    /// The number of explicitly listed logins. The same login may exist in several resolvers.
    Logins(usize),
    /// Cannot be determined without querying the resolvers.
    Unknown,
}

/// How to treat an entry that cannot be evaluated, for example because its resolver is down.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum WhenUnknown {
    /// The entry neither includes nor excludes the user.
    Ignore,
    /// An inclusion matches, and an exclusion does not.
    Include,
    /// An exclusion matches, and an inclusion does not.
    Exclude,
}

#[derive(Clone, Debug)]
struct Entry {
    negated: bool,
    /// The condition without its negation prefix.
    name: LiteralName,
    form: Matcher,
}

/// The type of a condition, inferred from its syntax.
#[derive(Clone, Debug)]
enum Matcher {
    Selector(Selector),
    Group(GroupV1),
    Attribute { selector: Option<Selector>, attribute: Box<str>, test: AttributeTest },
}

#[derive(Clone, Debug)]
enum Selector {
    Login(LoginPart),
    Domain {
        login: LoginPart,
        realm: Pattern,
        /// The whole condition, not split at `@`. It is also compared with the login, which may contain `@`.
        full_name: LiteralName,
    },
    Resolver {
        login: LoginPart,
        resolver: Box<str>,
    },
}

#[derive(Clone, Debug)]
enum LoginPart {
    Any,
    Like {
        case_sensitive: Pattern,
        /// The pattern compiled for case-insensitive resolvers, or `None` if it insists on case or is too large.
        case_folded: Option<Box<Pattern>>,
    },
}

#[derive(Clone, Debug)]
enum AttributeTest {
    Present,
    Equals(Value),
    NotEquals(Value),
    /// The expression, and its case-insensitive form.
    Contains(UnanchoredRegex, UnanchoredRegex),
}

/// A value in its original and case-folded forms.
#[derive(Clone, Debug)]
struct Value {
    exact: Box<str>,
    case_folded: String,
}

impl Value {
    fn new(text: &str) -> Self {
        Self { exact: text.into(), case_folded: fold_case(text) }
    }

    fn is_one_of(&self, values: &[String], ignore_case: bool) -> bool {
        values
            .iter()
            .map(|value| to_nfc(value.trim()))
            .any(|value| *value == *self.exact || ignore_case && self.equals_folded(&value))
    }

    fn equals_folded(&self, value: &str) -> bool {
        // Fast path: case folding allocates, and a login compares every group with every group condition. Most pairs
        // can be ruled out by a differing letter.
        if value.is_ascii() && !value.contains('\\') {
            let letters = value.bytes().filter(u8::is_ascii_graphic).map(|byte| byte.to_ascii_lowercase());
            if !letters.eq(self.case_folded.bytes().filter(u8::is_ascii_graphic)) {
                return false;
            }
        }
        fold_case(value) == self.case_folded
    }
}

/// Lowercases a value. For a distinguished name, also removes insignificant spaces between its components.
fn fold_case(value: &str) -> String {
    if !value.contains('=') {
        return value.to_lowercase();
    }
    let parts = value.split(',').map(|part| match part.split_once('=') {
        Some((kind, name)) => format!("{}={}", kind.trim(), name.trim()),
        None => part.to_owned(),
    });
    // Normalize the two ways of escaping a comma.
    parts.collect::<Vec<_>>().join(",").to_lowercase().replace("\\2c", "\\,")
}

impl LoginPart {
    fn parse(text: &str) -> Result<Self, Text> {
        if text == "*" {
            return Ok(Self::Any);
        }
        let case_sensitive = Pattern::parse(text, false)?;
        let case_folded =
            if text.starts_with("(?-i)") { None } else { Pattern::parse(text, true).ok().map(Box::new) };
        Ok(Self::Like { case_sensitive, case_folded })
    }

    fn matches(&self, identity: &Identity<'_>) -> bool {
        match self {
            Self::Any => true,
            Self::Like { case_sensitive: written, case_folded: folded } => {
                let folded = folded.as_deref().zip(identity.lowercase_login);
                written.matches(identity.login)
                    || folded.is_some_and(|(pattern, login)| pattern.matches(login))
            }
        }
    }

    fn rules_out(&self, identity: &Identity<'_>) -> bool {
        match self {
            Self::Any => false,
            Self::Like { case_sensitive: written, case_folded: folded } => {
                let folded = folded.as_deref().zip(identity.lowercase_login);
                written.rules_out(identity.login)
                    && folded.is_none_or(|(pattern, login)| pattern.rules_out(login))
            }
        }
    }
}

impl Selector {
    /// See [`UserCondition::rules_out`].
    fn rules_out(&self, identity: &Identity<'_>) -> bool {
        match self {
            Self::Login(login) | Self::Resolver { login, .. } => login.rules_out(identity),
            Self::Domain { login, full_name: whole, .. } => {
                login.rules_out(identity) && !identity.matches_literal(whole)
            }
        }
    }

    fn parse(text: &str) -> Result<Self, Text> {
        if let Some((login, realm)) = text.rsplit_once('@') {
            // The realm part is a pattern too, so `*` after the `@` matches any realm.
            let realm = Pattern::parse(realm, true)?;
            return Ok(Self::Domain {
                login: LoginPart::parse(login)?,
                realm,
                full_name: LiteralName::new(text),
            });
        }
        if text.contains(':') {
            let name = text.strip_suffix(':').filter(|name| !name.contains(':')).unwrap_or_default();
            let (login, resolver) = name.rsplit_once('.').unwrap_or(("", name));
            if resolver.is_empty() {
                return Err(text!(error_text_not_resolver_condition, text));
            }
            let login = if login.is_empty() { LoginPart::Any } else { LoginPart::parse(login)? };
            return Ok(Self::Resolver { login, resolver: resolver.into() });
        }
        Ok(Self::Login(LoginPart::parse(text)?))
    }

    fn matches(&self, identity: &Identity<'_>, directory: &mut dyn Directory) -> Result<bool, Stop> {
        for login in identity.login_aliases() {
            let lowercase = identity.lowercase_login.map(|_| login.to_lowercase());
            let alias = Identity { login, lowercase_login: lowercase.as_deref(), ..*identity };
            if directory.matches_all_logins() && self.matches_login(&alias, directory)? {
                return Ok(true);
            }
        }
        self.matches_login(identity, directory)
    }

    fn matches_login(&self, identity: &Identity<'_>, directory: &mut dyn Directory) -> Result<bool, Stop> {
        Ok(match self {
            Self::Login(login) => login.matches(identity),
            Self::Domain { login, realm, full_name: whole } => {
                identity.realm.is_some_and(|name| realm.matches(name)) && login.matches(identity)
                    || identity.matches_literal(whole)
            }
            Self::Resolver { login, resolver } => {
                login.matches(identity) && identity.in_resolver(resolver, directory)?
            }
        })
    }
}

impl Matcher {
    fn parse(text: &str) -> Result<Self, Text> {
        if let Some(group) = parse_group(text) {
            return Ok(Self::Group(group));
        }
        let Some((selector, rest)) = text.split_once('#') else {
            return Selector::parse(text).map(Self::Selector);
        };
        let selector = selector.trim();
        let selector = if selector.is_empty() { None } else { Some(Selector::parse(selector)?) };
        let (attribute, test) = parse_attribute_test(rest, text)?;
        Ok(Self::Attribute { selector, attribute, test })
    }

    fn rules_out(&self, identity: &Identity<'_>) -> bool {
        match self {
            Self::Selector(selector) | Self::Attribute { selector: Some(selector), .. } => {
                selector.rules_out(identity)
            }
            Self::Group(_) | Self::Attribute { selector: None, .. } => false,
        }
    }

    fn matches(
        &self,
        identity: &Identity<'_>,
        directory: &mut dyn Directory,
        effect: MatchEffect,
    ) -> Result<bool, Stop> {
        let (selector, attribute, test) = match self {
            Self::Group(group) => return directory.is_in_group(identity, group, effect),
            Self::Selector(selector) => return selector.matches(identity, directory),
            Self::Attribute { selector, attribute, test } => (selector, attribute, test),
        };
        if let Some(selector) = selector
            && !selector.matches(identity, directory)?
        {
            return Ok(false);
        }
        let elsewhere = match selector {
            Some(Selector::Resolver { resolver, .. }) => Some(&**resolver),
            Some(Selector::Login(_) | Selector::Domain { .. }) | None => None,
        };
        let mut gap = None;
        let is_match = identity.with_entry(elsewhere, directory, |entry| {
            gap = entry.groups.gaps.get(&**attribute).copied();
            test.matches(entry, attribute)
        })?;
        if let Some(gap) = gap
            && effect.needs_proof(is_match)
        {
            test.confirm(is_match, gap, elsewhere.or(identity.resolver).unwrap_or_default(), directory)?;
        }
        Ok(is_match)
    }
}

fn parse_attribute_test(rest: &str, condition: &str) -> Result<(Box<str>, AttributeTest), Text> {
    let operators: Vec<(usize, &str)> =
        ["==", "!=", "~="].into_iter().flat_map(|operator| rest.match_indices(operator)).collect();
    let (attribute, test) = match operators[..] {
        [] => (rest.trim(), AttributeTest::Present),
        [(at, operator)] => {
            let (attribute, value) = rest.split_at_checked(at).unwrap_or_default();
            let value = value.strip_prefix(operator).unwrap_or_default().trim();
            let test = match operator {
                "==" => AttributeTest::Equals(Value::new(value)),
                "!=" => AttributeTest::NotEquals(Value::new(value)),
                _ => AttributeTest::Contains(
                    UnanchoredRegex::parse(value)?,
                    UnanchoredRegex::parse_ignore_case(value)?,
                ),
            };
            (attribute.trim(), test)
        }
        _ => return Err(text!(error_text_more_than_one, text = condition)),
    };
    if attribute.is_empty() {
        return Err(text!(error_text_no_attribute_name, text = condition));
    }
    Ok((attribute.into(), test))
}

impl AttributeTest {
    fn matches(&self, entry: &UserEntry, attribute: &str) -> bool {
        let values = entry.values(attribute);
        let equals = |expected: &Value| expected.is_one_of(values.unwrap_or_default(), entry.ignores_case);
        match self {
            Self::Present => values.is_some(),
            Self::Equals(expected) => equals(expected),
            Self::NotEquals(unwanted) => !equals(unwanted),
            Self::Contains(exact, folded) => {
                let search = if entry.ignores_case { folded } else { exact };
                let mut filled = values.unwrap_or_default().iter().map(|value| to_nfc(value.trim()));
                filled.any(|value| !value.is_empty() && search.is_match(&value))
            }
        }
    }
}

impl UserCondition {
    /// Parses a policy's user column. An empty column matches no user.
    pub fn parse(text: &str) -> Result<Self, Text> {
        let text = &*to_nfc(text);
        let parse = |entry: &str| -> Result<Entry, Text> {
            let (negated, text) = split_negation(entry);
            Ok(Entry { negated, name: LiteralName::new(text), form: Matcher::parse(text)? })
        };
        Ok(Self { entries: split_conditions(text).into_iter().map(parse).collect::<Result<_, _>>()? })
    }

    pub(crate) fn resolvers(&self) -> impl Iterator<Item = &str> {
        self.entries.iter().filter_map(|entry| match &entry.form {
            Matcher::Selector(Selector::Resolver { resolver, .. })
            | Matcher::Attribute { selector: Some(Selector::Resolver { resolver, .. }), .. } => {
                Some(&**resolver)
            }
            Matcher::Group(group) => Some(group.resolver.as_str()),
            Matcher::Selector(_) | Matcher::Attribute { .. } => None,
        })
    }

    /// Returns the plain names after an `@`. A name with a dot is left out, because it may be part of a login.
    pub(crate) fn realms(&self) -> impl Iterator<Item = &str> {
        self.entries.iter().filter_map(|entry| match &entry.form {
            Matcher::Selector(Selector::Domain { realm, .. })
            | Matcher::Attribute { selector: Some(Selector::Domain { realm, .. }), .. } => realm.as_literal(),
            Matcher::Group(_) | Matcher::Selector(_) | Matcher::Attribute { .. } => None,
        })
    }

    /// Returns the exclusions with a space after their sign, which is then part of the name.
    pub(crate) fn detached_exclusions(&self) -> impl Iterator<Item = &str> {
        self.entries
            .iter()
            .map(|entry| &*entry.name.original)
            .filter(|name| name.starts_with(char::is_whitespace))
    }

    pub fn attributes(&self) -> impl Iterator<Item = &str> {
        self.entries.iter().filter_map(|entry| match &entry.form {
            Matcher::Attribute { attribute, .. } => Some(&**attribute),
            Matcher::Group(_) | Matcher::Selector(_) => None,
        })
    }

    #[must_use]
    pub fn coverage(&self) -> UserCoverage {
        let is_login = |entry: &&Entry| match &entry.form {
            Matcher::Selector(Selector::Login(LoginPart::Like { case_sensitive: written, .. })) => {
                written.is_literal()
            }
            Matcher::Group(_) | Matcher::Selector(_) | Matcher::Attribute { .. } => false,
        };
        let matches_all_users =
            |entry: &Entry| matches!(entry.form, Matcher::Selector(Selector::Login(LoginPart::Any)));
        let inclusions: Vec<&Entry> = self.entries.iter().filter(|entry| !entry.negated).collect();
        if inclusions.iter().all(is_login) {
            return UserCoverage::Logins(inclusions.len());
        }
        let has_exclusions = inclusions.len() < self.entries.len();
        if !has_exclusions && inclusions.into_iter().any(matches_all_users) {
            UserCoverage::AllUsers
        } else {
            UserCoverage::Unknown
        }
    }

    /// Returns true if a cheap check shows that the user cannot match. If it returns false, a full match is needed.
    #[must_use]
    pub fn rules_out(&self, identity: &Identity<'_>) -> bool {
        self.entries.iter().all(|entry| entry.negated || entry.form.rules_out(identity))
            && identity.login_aliases().is_empty()
    }

    /// Matches a user. An exclusion overrides all other entries.
    ///
    /// May suspend evaluation to query a resolver. An entry does not match if its resolver fails to respond.
    pub fn specificity(
        &self,
        identity: &Identity<'_>,
        directory: &mut dyn Directory,
    ) -> Result<Option<Specificity>, Stop> {
        self.evaluate(identity, directory, WhenUnknown::Ignore)
    }

    /// Like [`Self::specificity`], with a choice of how to fail.
    pub(crate) fn evaluate(
        &self,
        identity: &Identity<'_>,
        directory: &mut dyn Directory,
        when_unknown: WhenUnknown,
    ) -> Result<Option<Specificity>, Stop> {
        let (mut best, mut undecided) = (None, None);
        for entry in &self.entries {
            // Skip entries that can no longer change the result.
            if !entry.negated && best == Some(Specificity::Exact) {
                continue;
            }
            let effect = MatchEffect {
                excludes: entry.negated != (when_unknown == WhenUnknown::Include),
                decides_access: when_unknown != WhenUnknown::Ignore,
            };
            let result = if effect.excludes && effect.decides_access {
                let mut watched = WatchedDirectory { inner: &mut *directory, was_inconclusive: false };
                entry
                    .form
                    .matches(identity, &mut watched, effect)
                    .map(|is_match| is_match || watched.was_inconclusive)
            } else {
                entry.form.matches(identity, directory, effect)
            };
            // An unknown membership does not matter if another entry settles the result.
            if !entry.negated
                && matches!(result, Err(Stop::Refuse(Refusal::Conflict(_) | Refusal::Unavailable(_))))
            {
                undecided = result.err();
                continue;
            }
            if !result? {
                continue;
            }
            if entry.negated {
                return Ok(None);
            }
            best = best.max(Some(entry.specificity(identity)));
        }
        undecided.filter(|_| best < Some(Specificity::Pattern)).map_or(Ok(best), Err)
    }
}

/// Returns a user column with a resolver's new name, or `None` if the column does not mention that resolver.
#[must_use]
pub fn with_resolver_renamed(list: &str, old: &str, new: &str) -> Option<String> {
    let rename = |condition: &str| {
        let selector = condition.split('#').next()?.trim_end();
        let parsed = Selector::parse(split_negation(selector).1.trim()).ok()?;
        let (start, end) =
            (selector.strip_suffix(':')?.strip_suffix(old)?, condition.strip_prefix(selector)?);
        matches!(parsed, Selector::Resolver { resolver, .. } if *resolver == *old)
            .then(|| format!("{start}{new}:{end}"))
    };
    let before = split_conditions(list);
    let after: Vec<String> =
        before.iter().map(|&condition| rename(condition).unwrap_or_else(|| condition.to_owned())).collect();
    (after != before).then(|| after.join(", "))
}

impl Entry {
    /// Returns the specificity of an entry that is known to match.
    fn specificity(&self, identity: &Identity<'_>) -> Specificity {
        if identity.matches_literal(&self.name) {
            return Specificity::Exact;
        }
        match self.form {
            Matcher::Selector(Selector::Login(LoginPart::Any)) => Specificity::Wildcard,
            Matcher::Group(_) | Matcher::Selector(_) | Matcher::Attribute { .. } => Specificity::Pattern,
        }
    }
}

#[cfg(test)]
mod tests;
