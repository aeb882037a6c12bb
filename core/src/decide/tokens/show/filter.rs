//! Token list filters.

use super::Candidate;
use super::owner_names::{OwnerIds, OwnerName, OwnerNames};
use crate::audit::search::Pattern;
use crate::decide::directory::user::{UserParams, UserResolution, identify_user, tokens_of};
use crate::decide::prelude::*;
use crate::decide::rights::GrantedRealms;
use crate::record::{OwnerHead, RawStr, TokenHead};
use crate::text::wildcard::matches_ignore_case;
use crate::user::user_input::to_nfc;

/// Placeholder login for an owner who no longer exists. Also accepted as an owner filter.
pub(crate) const NO_USER_INFO: &str = "/:no user info:/";

/// The realm filter. A token passes if any part matches.
pub(super) struct RealmFilter(Option<Vec<RealmTerm>>);

enum RealmTerm {
    None,
    /// An exact realm name, which is the most common filter.
    Name(String),
    Pattern(Pattern),
}

impl RealmTerm {
    fn matches(&self, realm: RawStr<'_>) -> bool {
        match self {
            Self::None => false,
            Self::Name(name) => realm == **name,
            Self::Pattern(pattern) => pattern.matches(realm.as_str()),
        }
    }
}

impl RealmFilter {
    pub(super) fn parse(text: Option<&str>) -> Self {
        let Some(text) = text.map(str::trim).filter(|text| !text.is_empty() && *text != "*") else {
            return Self(None);
        };
        let part = |part: &str| match part.trim() {
            "/:no realm:/" | "''" | "\"\"" => RealmTerm::None,
            pattern if pattern.contains(['*', '?']) => {
                RealmTerm::Pattern(Pattern::shell(&pattern.to_lowercase()))
            }
            name => RealmTerm::Name(name.to_lowercase()),
        };
        Self(Some(text.split(',').map(part).collect()))
    }

    pub(super) const fn unfiltered() -> Self {
        Self(None)
    }

    pub(super) const fn is_unfiltered(&self) -> bool {
        self.0.is_none()
    }

    /// Returns true if any term of the filter is a realm name or pattern, as opposed to "no realm".
    pub(super) fn has_realm_terms(&self) -> bool {
        self.0.iter().flatten().any(|part| !matches!(part, RealmTerm::None))
    }

    /// Returns true if any part of the realm filter matches `realm`.
    pub(super) fn matches_realm(&self, realm: &RealmName) -> bool {
        self.0.iter().flatten().any(|part| part.matches(realm.as_str().into()))
    }

    pub(super) fn matches_token(&self, token: &TokenHead<'_>) -> bool {
        let Some(parts) = &self.0 else { return true };
        parts.iter().any(|part| match part {
            RealmTerm::None => token.realms.is_empty(),
            RealmTerm::Name(_) | RealmTerm::Pattern(_) => {
                token.realms.iter().any(|realm| part.matches(*realm))
            }
        })
    }
}

pub(super) enum TextFilter {
    Any,
    Active(bool),
    Substring(SubstringSearch),
}

/// A substring search across several fields. Many tokens share a type or resolver, so those matches are precomputed.
pub(super) struct SubstringSearch {
    /// The search string in lower case.
    text: String,
    types: Vec<TokenType>,
    /// Each existing resolver, and whether its spec contains the search string.
    resolvers: Vec<(ResolverSpec, bool)>,
}

impl TextFilter {
    pub(super) fn parse(text: Option<&str>, configuration: &Configuration) -> Self {
        match text {
            None => Self::Any,
            Some("/:active:/" | "/:enabled:/" | "/:token is active:/" | "/:token is enabled:/") => {
                Self::Active(true)
            }
            Some("/:inactive:/" | "/:disabled:/" | "/:token is inactive:/" | "/:token is disabled:/") => {
                Self::Active(false)
            }
            Some(text) => Self::Substring(SubstringSearch::new(text.to_lowercase(), configuration)),
        }
    }

    pub(super) fn matches_token(&self, serial: &str, token: &TokenHead<'_>) -> bool {
        match self {
            Self::Any => true,
            Self::Active(active) => token.active == *active,
            Self::Substring(part) => part.matches(serial, token),
        }
    }
}

impl SubstringSearch {
    fn new(text: String, configuration: &Configuration) -> Self {
        let types = TokenType::ALL
            .iter()
            .copied()
            .filter(|known| contains_ignore_case(known.stored_name().into(), &text));
        let resolvers = configuration.sources.keys();
        let resolvers =
            resolvers.map(|spec| (spec.clone(), contains_ignore_case(spec.as_str().into(), &text)));
        Self { types: types.collect(), resolvers: resolvers.collect(), text }
    }

    fn matches(&self, serial: &str, token: &TokenHead<'_>) -> bool {
        let in_resolver =
            |spec: RawStr<'_>| match self.resolvers.iter().find(|(known, _)| spec == *known.as_str()) {
                Some((_, contains)) => *contains,
                None => contains_ignore_case(spec, &self.text),
            };
        self.types.contains(&token.token_type)
            || contains_ignore_case(serial.into(), &self.text)
            || contains_ignore_case(token.description, &self.text)
            || token.owner.is_some_and(|owner| {
                in_resolver(owner.resolver) || contains_ignore_case(owner.user_id, &self.text)
            })
    }
}

/// Returns true if `text` contains `needle`, ignoring case. `needle` must be lower case.
fn contains_ignore_case(text: RawStr<'_>, needle: &str) -> bool {
    if !text.as_bytes().is_ascii() {
        return text.as_str().to_lowercase().contains(needle);
    }
    let (text, needle) = (text.as_bytes(), needle.as_bytes());
    let Some(first) = needle.first() else { return true };
    let matches_start =
        |window: &[u8]| window.first().is_some_and(|byte| byte.to_ascii_lowercase() == *first);
    text.windows(needle.len()).any(|window| matches_start(window) && window.eq_ignore_ascii_case(needle))
}

pub(super) enum OwnerFilter {
    Any,
    Unassigned,
    /// The tokens of one user.
    Serials(Vec<Serial>),
    /// A login pattern with `*` wildcards.
    Pattern(String),
}

impl OwnerFilter {
    pub(super) fn parse(
        cx: &mut Context<'_>,
        params: &UserParams,
        granted: &GrantedRealms,
    ) -> Result<Self, Stop> {
        let user = params.user.trim();
        Ok(match user {
            "" => Self::Any,
            "/:no user:/" | "/:none:/" | "''" | "\"\"" => Self::Unassigned,
            _ if user.contains('*') || user == NO_USER_INFO => Self::Pattern(to_nfc(user).into_owned()),
            _ => Self::Serials(user_tokens(cx, params, granted)?),
        })
    }

    pub(super) fn serials(&self) -> Option<&[Serial]> {
        match self {
            Self::Serials(serials) => Some(serials),
            Self::Any | Self::Unassigned | Self::Pattern(_) => None,
        }
    }

    /// Applies the part of the filter that does not need the owner's name.
    pub(super) const fn may_match(&self, token: &TokenHead<'_>) -> bool {
        match self {
            Self::Any | Self::Serials(_) => true,
            Self::Unassigned => token.owner.is_none(),
            Self::Pattern(_) => token.owner.is_some(),
        }
    }

    /// Keeps the tokens whose owner's name matches. This looks up all owners, not just those on the page.
    pub(super) fn retain_matching(
        &self,
        cx: &mut Context<'_>,
        found: &mut Vec<Candidate<'_>>,
    ) -> Result<(), Stop> {
        let Self::Pattern(pattern) = self else { return Ok(()) };
        let mut owners = OwnerIds::default();
        for owner in found.iter().filter_map(|candidate| candidate.owner) {
            owners.add(owner.resolver.as_str(), owner.user_id.as_str());
        }
        let names = OwnerNames::look_up(cx, &owners, &[], None)?;
        let mut outage = None;
        let matching: BTreeSet<OwnerHead<'_>> = owners
            .iter()
            .filter(|(resolver, user_id)| match names.get(resolver, user_id) {
                OwnerName::Found(name) => matches_ignore_case(pattern, &name.login),
                OwnerName::Gone => matches_ignore_case(pattern, NO_USER_INFO),
                OwnerName::Unknown(cause) => {
                    outage = Some(cause);
                    pattern == "*"
                }
            })
            .map(|(resolver, user_id)| OwnerHead {
                resolver: resolver.as_str().into(),
                user_id: user_id.as_str().into(),
            })
            .collect();
        if let Some(outage) = outage.filter(|_| matching.is_empty()) {
            return Err(outage.refusal("look up users").into());
        }
        let keep = |candidate: &Candidate<'_>| candidate.owner.is_some_and(|owner| matching.contains(&owner));
        found.retain(keep);
        Ok(())
    }
}

/// Returns a user's tokens in one realm, or in all realms if `realm=*`. The list is empty for an unknown user.
fn user_tokens(
    cx: &mut Context<'_>,
    params: &UserParams,
    granted: &GrantedRealms,
) -> Result<Vec<Serial>, Stop> {
    if params.realm() != Some("*") {
        return Ok(find_user(cx, params, granted)?
            .into_known_user()?
            .map(|user| tokens_of(cx, &user))
            .unwrap_or_default());
    }
    let configuration = cx.view.configuration();
    let mut users = Vec::new();
    for realm in configuration.realms.keys() {
        users.push(find_user(cx, &UserParams { realm: Some(realm.to_string()), ..params.clone() }, granted)?);
    }
    if !users.iter().any(|user| matches!(user, UserResolution::Known(_))) {
        // Try again without a realm, because the login may include one.
        users.push(find_user(cx, &UserParams { realm: None, ..params.clone() }, granted)?);
    }
    let mut serials = BTreeSet::new();
    for user in &users {
        if let UserResolution::Known(user) = user {
            serials.extend(tokens_of(cx, user));
        }
    }
    if serials.is_empty() {
        users.iter().try_for_each(UserResolution::require_available)?;
    }
    Ok(serials.into_iter().collect())
}

/// Looks up a user. An outage in a realm that the administrator cannot access is not reported.
fn find_user(
    cx: &mut Context<'_>,
    params: &UserParams,
    granted: &GrantedRealms,
) -> Result<UserResolution, Stop> {
    let earlier_outages = cx.outages.len();
    let user = identify_user(cx, params)?;
    if granted.covers_user(cx, params, &user) {
        return Ok(user);
    }
    cx.outages.truncate(earlier_outages);
    Ok(if user.is_unmatched() { UserResolution::NoUser } else { user })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shell_patterns_support_star_and_question_mark() {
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
            assert_eq!(Pattern::shell(pattern).matches(text), matches, "{pattern} {text}");
        }
    }

    #[test]
    fn text_search_ignores_unicode_case() {
        for (text, part, contains) in [
            ("Büro ÄRGER", "ärger", true),
            ("My Token", "token", true),
            ("My Token", "tokens", false),
            ("", "x", false),
            ("x", "", true),
        ] {
            assert_eq!(contains_ignore_case(text.into(), part), contains, "{text} {part}");
        }
    }
}
