//! The filters of the token list.

use std::collections::BTreeSet;

use super::Candidate;
use super::names::{Asked, Names};
use crate::configuration::Configuration;
use crate::context::Context;
use crate::decide::directory::user::{KnownUser, UserParams, identify, tokens_of};
use crate::decision::{Refusal, Stop};
use crate::pattern::matches_folded;
use crate::record::{HeldText, OwnerHead, TokenHead, TokenType};
use crate::typed::composed;
use crate::user::{RealmName, ResolverSpec, Serial};

/// Shown as the login of an owner who no longer exists; also a value of the owner filter.
pub(crate) const NO_USER_INFO: &str = "/:no user info:/";

/// The realm filter. A token passes if any part matches.
pub(super) struct Realms(Option<Vec<RealmPart>>);

enum RealmPart {
    /// Tokens in no realm.
    None,
    /// One realm; most filters are of this kind.
    Name(String),
    Pattern(String),
}

impl RealmPart {
    fn fits(&self, realm: HeldText<'_>) -> bool {
        match self {
            Self::None => false,
            Self::Name(name) => realm == **name,
            Self::Pattern(pattern) => shell_match(pattern, realm.as_str()),
        }
    }
}

impl Realms {
    pub(super) fn parse(text: Option<&str>) -> Self {
        let Some(text) = text.map(str::trim).filter(|text| !text.is_empty() && *text != "*") else {
            return Self(None);
        };
        let part = |part: &str| match part.trim() {
            "/:no realm:/" | "''" | "\"\"" => RealmPart::None,
            pattern if pattern.contains(['*', '?']) => RealmPart::Pattern(pattern.to_lowercase()),
            name => RealmPart::Name(name.to_lowercase()),
        };
        Self(Some(text.split(',').map(part).collect()))
    }

    pub(super) const fn everything() -> Self {
        Self(None)
    }

    pub(super) const fn is_everything(&self) -> bool {
        self.0.is_none()
    }

    /// Returns true if any part is a realm name or pattern, as opposed to "no realm".
    pub(super) fn names_any(&self) -> bool {
        self.0.iter().flatten().any(|part| !matches!(part, RealmPart::None))
    }

    /// Returns true if any part matches `realm`.
    pub(super) fn names(&self, realm: &RealmName) -> bool {
        self.0.iter().flatten().any(|part| part.fits(realm.as_str().into()))
    }

    pub(super) fn passes(&self, token: &TokenHead<'_>) -> bool {
        let Some(parts) = &self.0 else { return true };
        parts.iter().any(|part| match part {
            RealmPart::None => token.realms.is_empty(),
            RealmPart::Name(_) | RealmPart::Pattern(_) => token.realms.iter().any(|realm| part.fits(*realm)),
        })
    }
}

/// Shell-style pattern: `*` matches any text, `?` any one character.
fn shell_match(pattern: &str, text: &str) -> bool {
    let (mut pattern, mut text) = (pattern.chars(), text.chars());
    // Where to continue after the last `*` if what follows it does not match here.
    let mut retry = None;
    loop {
        let before = pattern.clone();
        match (pattern.next(), text.clone().next()) {
            (Some('*'), _) => retry = Some((pattern.clone(), text.clone())),
            (None, None) => return true,
            (Some(wanted), Some(given)) if wanted == '?' || wanted == given => {
                text.next();
            }
            (Some(_) | None, _) => {
                drop(before);
                let Some((after_star, mut skipped)) = retry.take() else { return false };
                if skipped.next().is_none() {
                    return false;
                }
                pattern = after_star.clone();
                text = skipped.clone();
                retry = Some((after_star, skipped));
            }
        }
    }
}

pub(super) enum Text {
    Any,
    Active(bool),
    Part(Part),
}

/// A substring search across several fields. Types and resolvers are shared by many tokens, so they are matched up
/// front.
pub(super) struct Part {
    /// In lower case.
    text: String,
    types: Vec<TokenType>,
    /// Each existing resolver, and whether its spec contains the search string.
    resolvers: Vec<(ResolverSpec, bool)>,
}

impl Text {
    pub(super) fn parse(text: Option<&str>, configuration: &Configuration) -> Self {
        match text {
            None => Self::Any,
            Some("/:active:/" | "/:enabled:/" | "/:token is active:/" | "/:token is enabled:/") => {
                Self::Active(true)
            }
            Some("/:inactive:/" | "/:disabled:/" | "/:token is inactive:/" | "/:token is disabled:/") => {
                Self::Active(false)
            }
            Some(text) => Self::Part(Part::new(text.to_lowercase(), configuration)),
        }
    }

    pub(super) fn passes(&self, serial: &str, token: &TokenHead<'_>) -> bool {
        match self {
            Self::Any => true,
            Self::Active(active) => token.active == *active,
            Self::Part(part) => part.is_in(serial, token),
        }
    }
}

impl Part {
    fn new(text: String, configuration: &Configuration) -> Self {
        let types =
            TokenType::ALL.iter().copied().filter(|known| contains_folded(known.stored_name().into(), &text));
        let resolvers = configuration.sources.keys();
        let resolvers = resolvers.map(|spec| (spec.clone(), contains_folded(spec.as_str().into(), &text)));
        Self { types: types.collect(), resolvers: resolvers.collect(), text }
    }

    fn is_in(&self, serial: &str, token: &TokenHead<'_>) -> bool {
        let in_resolver =
            |spec: HeldText<'_>| match self.resolvers.iter().find(|(known, _)| spec == *known.as_str()) {
                Some((_, contains)) => *contains,
                None => contains_folded(spec, &self.text),
            };
        self.types.contains(&token.token_type)
            || contains_folded(serial.into(), &self.text)
            || contains_folded(token.description, &self.text)
            || token.owner.is_some_and(|owner| {
                in_resolver(owner.resolver) || contains_folded(owner.user_id, &self.text)
            })
    }
}

/// Returns true if `text` contains `part`, ignoring case. `part` must be lower case.
fn contains_folded(text: HeldText<'_>, part: &str) -> bool {
    if !text.as_bytes().is_ascii() {
        return text.as_str().to_lowercase().contains(part);
    }
    let (text, part) = (text.as_bytes(), part.as_bytes());
    let Some(first) = part.first() else { return true };
    let begins = |window: &[u8]| window.first().is_some_and(|byte| byte.to_ascii_lowercase() == *first);
    text.windows(part.len()).any(|window| begins(window) && window.eq_ignore_ascii_case(part))
}

pub(super) enum Owners {
    Any,
    Unassigned,
    /// The tokens of one user.
    Listed(Vec<Serial>),
    /// A login pattern with `*` wildcards.
    Pattern(String),
}

impl Owners {
    pub(super) fn parse(cx: &mut Context<'_>, params: &UserParams) -> Result<Self, Stop> {
        let user = params.user.trim();
        Ok(match user {
            "" => Self::Any,
            "/:no user:/" | "/:none:/" | "''" | "\"\"" => Self::Unassigned,
            _ if user.contains('*') || user == NO_USER_INFO => Self::Pattern(composed(user).into_owned()),
            _ => Self::Listed(tokens_of_all(cx, params)?),
        })
    }

    pub(super) fn serials(&self) -> Option<&[Serial]> {
        match self {
            Self::Listed(serials) => Some(serials),
            Self::Any | Self::Unassigned | Self::Pattern(_) => None,
        }
    }

    /// Applies the part of the filter that does not need the owner's name.
    pub(super) const fn may_pass(&self, token: &TokenHead<'_>) -> bool {
        match self {
            Self::Any | Self::Listed(_) => true,
            Self::Unassigned => token.owner.is_none(),
            Self::Pattern(_) => token.owner.is_some(),
        }
    }

    /// Keeps the tokens whose owner's name matches. This looks up all owners, not just those on the page.
    pub(super) fn narrow(&self, cx: &mut Context<'_>, found: &mut Vec<Candidate<'_>>) -> Result<(), Stop> {
        let Self::Pattern(pattern) = self else { return Ok(()) };
        let mut owners = Asked::default();
        for owner in found.iter().filter_map(|candidate| candidate.owner) {
            owners.add(owner.resolver.as_str(), owner.user_id.as_str());
        }
        let names = Names::ask(cx, &owners, &[], None)?;
        let fitting: BTreeSet<OwnerHead<'_>> = owners
            .iter()
            .filter(|(resolver, user_id)| {
                matches_folded(pattern, names.get(resolver, user_id).map_or(NO_USER_INFO, |name| &name.login))
            })
            .map(|(resolver, user_id)| OwnerHead {
                resolver: resolver.as_str().into(),
                user_id: user_id.as_str().into(),
            })
            .collect();
        let keep = |candidate: &Candidate<'_>| candidate.owner.is_some_and(|owner| fitting.contains(&owner));
        found.retain(keep);
        Ok(())
    }
}

/// Returns the tokens of a user in one realm, or in all realms with `realm=*`; nothing for an unknown user.
fn tokens_of_all(cx: &mut Context<'_>, params: &UserParams) -> Result<Vec<Serial>, Stop> {
    if params.realm() != Some("*") {
        return match identify(cx, params)?.known()? {
            Some(user) => tokens_of(cx, &user),
            None => Ok(Vec::new()),
        };
    }
    let configuration = cx.view.configuration();
    let mut users: Vec<KnownUser> = Vec::new();
    for realm in configuration.realms.keys().map(RealmName::as_str) {
        let params = UserParams { realm: Some(realm.to_owned()), ..params.clone() };
        users.extend(only_user(cx, &params)?);
    }
    if users.is_empty() {
        // The login may include the realm.
        let params = UserParams { realm: None, ..params.clone() };
        users.extend(only_user(cx, &params)?);
    }
    let mut serials = BTreeSet::new();
    for user in &users {
        serials.extend(tokens_of(cx, user)?);
    }
    Ok(serials.into_iter().collect())
}

/// Looks up a user, treating an ambiguous login as not found. Used when listing across all realms.
fn only_user(cx: &mut Context<'_>, params: &UserParams) -> Result<Option<KnownUser>, Stop> {
    match identify(cx, params).and_then(|identified| Ok(identified.known()?)) {
        Err(Stop::Refuse(Refusal::AmbiguousUser(_))) => Ok(None),
        found => found,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shell_patterns_know_star_and_question_mark() {
        let table = [
            ("my*", "myrealm", true),
            ("my*", "mine", false),
            ("*", "", true),
            ("?", "", false),
            ("a?c", "abc", true),
            ("a?c", "ac", false),
            ("*b*d", "abcbd", true),
            ("*b*d", "abcb", false),
            ("a*a", "a", false),
            ("realm", "realm2", false),
            ("**a", "ba", true),
        ];
        for (pattern, text, matches) in table {
            assert_eq!(shell_match(pattern, text), matches, "{pattern} {text}");
        }
    }

    #[test]
    fn text_search_ignores_case_also_beyond_ascii() {
        for (text, part, contains) in [
            ("Büro ÄRGER", "ärger", true),
            ("My Token", "token", true),
            ("My Token", "tokens", false),
            ("", "x", false),
            ("x", "", true),
        ] {
            assert_eq!(contains_folded(text.into(), part), contains, "{text} {part}");
        }
    }
}
