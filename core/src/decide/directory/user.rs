//! Identifies the user that a request refers to.
//!
//! [`UserParams::parse`] splits the parameters without any lookup. The lookup then queries all of the realm's resolvers
//! concurrently and evaluates the results in resolver order.

use std::sync::Arc;

use super::{LoginMatch, match_login, prefetch_login};
use crate::configuration::Configuration;
use crate::context::Context;
use crate::decision::{Refusal, Stop};
use crate::policy::Identity;
use crate::record::{IndexKey, Key};
use crate::resolver_name::{ADMIN_REALM, name_of};
use crate::user::{Owner, RealmName, ResolverSpec, Serial, UserEntry};
use crate::user_input::{has_single_form, to_nfc};

pub(crate) use super::resolver_ref;
pub(crate) use super::users_by_id;
pub use super::{UserLookup, search_users, user_by_id, user_by_login};

/// The raw parameters that identify a user. Empty strings count as absent.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct UserParams {
    /// `user`: a login name, optionally qualified with a realm.
    pub user: String,
    pub realm: Option<String>,
    /// `resConf`: a resolver name, possibly followed by its specification in brackets.
    pub res_conf: Option<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ParsedUser<'a> {
    pub login: &'a str,
    /// The realm from the parameter or from the login; `None` means the default realm.
    pub realm: Option<&'a str>,
    /// The resolver name from `resConf`.
    pub resolver: Option<&'a str>,
    pub has_realm_param: bool,
}

/// The user named in a request, who may not exist.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RequestUser {
    /// The login name without the realm.
    pub login: String,
    /// The realm from the parameter or login name, or else the default realm, if any.
    pub realm: Option<RealmName>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KnownUser {
    /// The resolver's canonical login name. Several spellings may match the same user.
    pub login: String,
    /// The login name as submitted, without the realm.
    pub submitted_login: String,
    /// The lowercase login name, if the resolver is case-insensitive.
    pub lowercase_login: Option<String>,
    pub realm: RealmName,
    /// The realm name for display: as submitted, or else as stored.
    pub display_realm: String,
    /// The resolver and user id. The last resolver wins if several have the same user id.
    pub owner: Owner,
    /// The same user in the other resolvers that matched. Their tokens belong to this user too.
    pub aliases: Vec<Owner>,
    pub entry: Arc<UserEntry>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum UserResolution {
    NoUser,
    /// The user is in none of the realm's resolvers, or the realm does not exist.
    Unknown(RequestUser),
    /// Several users in the realm share the login name, in one resolver or across resolvers.
    Ambiguous(RequestUser),
    Known(KnownUser),
}

impl UserParams {
    #[must_use]
    pub fn login(user: &str) -> Self {
        Self { user: user.to_owned(), ..Self::default() }
    }

    /// Returns the realm parameter unless it is missing or empty.
    #[must_use]
    pub fn realm(&self) -> Option<&str> {
        self.realm.as_deref().map(str::trim).filter(|realm| !realm.is_empty())
    }

    /// Returns the resolver name from `resConf`: the part before the first parenthesis.
    #[must_use]
    pub fn resolver(&self) -> Option<&str> {
        let text = self.res_conf.as_deref()?;
        let name = text.split_once('(').map_or(text, |(name, _)| name).trim();
        (!name.is_empty()).then_some(name)
    }

    /// Splits the parameters. Returns `None` if there is no user.
    ///
    /// The login name is not split if there is a realm parameter or `split_at_sign` is off. Surrounding whitespace,
    /// which autocompleting keyboards add, is trimmed.
    #[must_use]
    pub fn parse(&self, split_at_sign: bool) -> Option<ParsedUser<'_>> {
        if self.user.is_empty() {
            return None;
        }
        let realm_param = self.realm();
        let (login, realm) = match realm_param {
            Some(realm) => (self.user.as_str(), Some(realm)),
            None if split_at_sign => split_login(&self.user),
            None => (self.user.as_str(), None),
        };
        let realm = realm.filter(|realm| !realm.trim().is_empty());
        Some(ParsedUser {
            login: login.trim(),
            realm,
            resolver: self.resolver(),
            has_realm_param: realm_param.is_some(),
        })
    }
}

/// Parses `login@realm` (splitting at the last `@`) or, failing that, `realm\login` (at the first backslash).
#[must_use]
pub fn split_login(text: &str) -> (&str, Option<&str>) {
    if let Some((login, realm)) = text.rsplit_once('@') {
        return (login, Some(realm));
    }
    match text.split_once('\\') {
        Some((realm, login)) => (login, Some(realm)),
        None => (text, None),
    }
}

impl ParsedUser<'_> {
    /// Splits the login name again, treating the part after the last `@` as the realm. Used if the first lookup fails.
    #[must_use]
    fn resplit(self) -> Option<Self> {
        if self.has_realm_param || self.resolver.is_some() {
            return None;
        }
        let (login, realm) = self.login.rsplit_once('@')?;
        Some(ParsedUser { login: login.trim_end(), realm: Some(realm), ..self })
    }
}

impl KnownUser {
    /// Creates a user from a resolver entry. `submitted` is the login name as spelled in the request.
    #[must_use]
    pub fn new(entry: Arc<UserEntry>, owner: Owner, realm: RealmName, submitted: &str) -> Self {
        let login = if entry.login.is_empty() { submitted } else { &entry.login }.to_owned();
        let lowercase_login = entry.ignores_case.then(|| login.to_lowercase());
        let display_realm = realm.as_str().to_owned();
        Self {
            login,
            submitted_login: submitted.to_owned(),
            lowercase_login,
            realm,
            display_realm,
            owner,
            aliases: Vec::new(),
            entry,
        }
    }

    /// Returns the user's identity in each resolver that matched.
    pub fn owners(&self) -> impl Iterator<Item = &Owner> {
        std::iter::once(&self.owner).chain(&self.aliases)
    }

    pub(crate) fn identity(&self) -> Identity<'_> {
        Identity {
            login: &self.login,
            lowercase_login: self.lowercase_login.as_deref(),
            realm: Some(self.realm.as_str()),
            resolver: Some(name_of(&self.owner.resolver)),
            entry: Some(&self.entry),
        }
    }

    /// Returns true if `owner` is this user, in any resolver that matched.
    pub(crate) fn matches_owner(&self, owner: &Owner) -> bool {
        self.owners().any(|own| own == owner)
    }

    #[must_use]
    pub fn is_administrator(&self) -> bool {
        self.realm.as_str() == ADMIN_REALM
    }
}

impl UserResolution {
    /// Returns the user to assign a token to, or `None` if no user was given. Fails if the user is unknown or ambiguous.
    pub(crate) fn new_owner(self) -> Result<Option<KnownUser>, Refusal> {
        let Self::Unknown(user) = self else { return self.known() };
        let realm = user.realm.map(|realm| realm.to_string()).unwrap_or_default();
        Err(Refusal::UnknownOwner { login: user.login, realm })
    }

    /// Returns the user, if found. Fails if the login name is ambiguous.
    pub fn known(self) -> Result<Option<KnownUser>, Refusal> {
        match self {
            Self::Known(user) => Ok(Some(user)),
            Self::NoUser | Self::Unknown(_) => Ok(None),
            Self::Ambiguous(user) => Err(Refusal::AmbiguousUser(user.login)),
        }
    }
}

/// Looks up the request's user and records them in the audit row. An unknown user is not an error.
pub fn identify(cx: &mut Context<'_>, params: &UserParams) -> Result<UserResolution, Stop> {
    let configuration = cx.view.configuration();
    let Some(parsed) = params.parse(configuration.settings.split_at_sign()) else {
        if let Some(realm) = params.realm() {
            cx.audit.realm = RealmName::normalized(realm).as_str().into();
        }
        return Ok(UserResolution::NoUser);
    };
    let realm = match parsed.realm {
        Some(name) => Some(RealmName::normalized(name)),
        None => configuration.settings.default_realm(),
    };
    let mut resolution = find(cx, &configuration, &parsed, realm)?;
    if matches!(resolution, UserResolution::Unknown(_))
        && let Some(second) = parsed.resplit()
    {
        let realm =
            second.realm.map(RealmName::normalized).filter(|name| configuration.realms.contains_key(name));
        if realm.is_some() {
            resolution = find(cx, &configuration, &second, realm)?;
        }
    }
    audit_user(cx, &resolution);
    Ok(resolution)
}

/// Records the canonical login name, which audit searches use, and also the submitted spelling if it differs.
fn audit_user(cx: &mut Context<'_>, resolution: &UserResolution) {
    if let UserResolution::Known(user) = resolution
        && to_nfc(&user.submitted_login) != user.login
    {
        cx.note(&format!("login typed as '{}'", user.submitted_login));
    }
    let (login, realm) = match resolution {
        UserResolution::NoUser => return,
        UserResolution::Unknown(user) | UserResolution::Ambiguous(user) => (&user.login, user.realm.as_ref()),
        UserResolution::Known(user) => (&user.login, Some(&user.realm)),
    };
    cx.audit.user = login.as_str().into();
    cx.audit.realm = realm.map_or("", RealmName::as_str).into();
}

/// Looks up a login name in all of a realm's resolvers. It must resolve to exactly one user id.
fn find(
    cx: &mut Context<'_>,
    configuration: &Configuration,
    parsed: &ParsedUser<'_>,
    realm: Option<RealmName>,
) -> Result<UserResolution, Stop> {
    let realm = realm.or_else(|| realm_of_resolver(configuration, parsed.resolver?));
    let request_user = |realm| RequestUser { login: to_nfc(parsed.login).into_owned(), realm };
    let unknown = |realm| UserResolution::Unknown(request_user(realm));
    let Some(name) = realm else { return Ok(unknown(None)) };
    let Some(record) = configuration.realms.get(&name).filter(|_| !parsed.login.is_empty()) else {
        return Ok(unknown(Some(name)));
    };
    let is_selected =
        |spec: &&ResolverSpec| parsed.resolver.is_none_or(|name| name.eq_ignore_ascii_case(name_of(spec)));
    let resolvers: Vec<&ResolverSpec> = record.resolvers.iter().filter(is_selected).collect();
    // Prefetching only helps if there is more than one query.
    if resolvers.len() > 1 || !has_single_form(parsed.login) {
        prefetch_login(cx, &resolvers, parsed.login)?;
    }
    let mut found: Option<(Owner, Arc<UserEntry>)> = None;
    let mut aliases = Vec::new();
    for spec in resolvers {
        let entry = match match_login(cx, spec, parsed.login)? {
            LoginMatch::One(UserLookup::Entry(entry)) => entry,
            LoginMatch::One(UserLookup::Absent | UserLookup::Unavailable) => continue,
            // The caller could be any of the users with this name.
            LoginMatch::Ambiguous => return Ok(UserResolution::Ambiguous(request_user(Some(name)))),
        };
        let owner = Owner { resolver: spec.clone(), user_id: entry.user_id.clone() };
        if let Some((earlier, _)) = found.replace((owner, entry)) {
            if found.as_ref().is_some_and(|(now, _)| now.user_id != earlier.user_id) {
                return Ok(UserResolution::Ambiguous(request_user(Some(name))));
            }
            aliases.push(earlier);
        }
    }
    Ok(match found {
        Some((owner, entry)) => {
            let mut user = KnownUser { aliases, ..KnownUser::new(entry, owner, name, parsed.login) };
            if let Some(typed) = parsed.realm {
                typed.trim().clone_into(&mut user.display_realm);
            }
            UserResolution::Known(user)
        }
        None => unknown(Some(name)),
    })
}

/// Returns the first realm that contains the resolver, for requests with `resConf` but no realm.
fn realm_of_resolver(configuration: &Configuration, resolver: &str) -> Option<RealmName> {
    let contains = |spec: &ResolverSpec| name_of(spec).eq_ignore_ascii_case(resolver);
    configuration
        .realms
        .iter()
        .find(|(_, realm)| realm.resolvers.iter().any(contains))
        .map(|(name, _)| name.clone())
}

/// Returns all realms that include the user's resolver, ordered by name.
#[must_use]
pub fn realms_of(cx: &mut Context<'_>, owner: &Owner) -> Vec<RealmName> {
    let configuration = cx.view.configuration();
    let mut realms = Vec::new();
    for (name, realm) in &configuration.realms {
        if realm.resolvers.contains(&owner.resolver) {
            realms.push(name.clone());
        }
    }
    realms
}

/// Returns the user's tokens that are in the user's realm or have no realm, ordered by serial.
pub fn tokens_of(cx: &mut Context<'_>, user: &KnownUser) -> Vec<Serial> {
    let mut serials = Vec::new();
    for owner in user.owners() {
        for key in cx.view.index(&IndexKey::TokensOfOwner(owner.clone())) {
            let Key::Token(serial) = key else { continue };
            let Some(token) = cx.view.token(&serial) else { continue };
            if token.realms.is_empty() || token.realms.contains(&user.realm) {
                serials.push(serial);
            }
        }
    }
    if !user.aliases.is_empty() {
        serials.sort_unstable();
        serials.dedup();
    }
    serials
}

/// Returns the key under which requests for the same user or token are queued.
pub(crate) fn queue_key(user: &UserParams, serial: Option<&str>) -> String {
    match non_empty(serial) {
        Some(serial) => ["s\0", serial].concat(),
        None => ["u\0", &user.user, "\0", &user.realm().unwrap_or_default().to_lowercase()].concat(),
    }
}

pub(crate) fn non_empty(parameter: Option<&str>) -> Option<&str> {
    parameter.filter(|text| !text.is_empty())
}

#[cfg(test)]
mod tests;
