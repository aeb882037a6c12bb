//! Identifies the user that a request refers to.
//!
//! [`UserParams::parse`] splits the parameters without any lookup. The lookup then queries all of the realm's resolvers
//! concurrently and evaluates the results in resolver order. A realm that prefers its first resolver queries one at a time.

mod params;
mod realm_search;

use self::realm_search::{Outages, find_spelling};
use super::known_logins::accounts_named;
use crate::audit::AuditRowV1;
use crate::audit::account::account_of;
use crate::decide::prelude::*;
use crate::decision::availability::Outage;
use crate::policy::Identity;
use crate::resolver::resolver_name::is_active_directory;
use crate::user::user_input::to_nfc;

pub use self::params::{ParsedUser, UserParams, split_login};
pub(crate) use super::resolver_ref;
pub(crate) use super::users_by_id;
pub use super::{UserLookup, search_users, user_by_id, user_by_login};

/// The user named in a request, who may not exist.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RequestUser {
    /// The login name. It still includes its domain part unless that part names the realm.
    pub login: String,
    /// The realm from the parameter or login name, or else the default realm, if any.
    pub realm: Option<RealmName>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KnownUser {
    /// The resolver's canonical login name. Several spellings may match the same user.
    pub login: String,
    /// The spelling that the resolvers matched.
    pub submitted_login: String,
    /// Whether the login name as entered includes a Windows domain that is not needed to identify the user.
    pub has_redundant_domain: bool,
    /// The lowercase login name, if the resolver is case-insensitive.
    pub lowercase_login: Option<String>,
    pub realm: RealmName,
    /// The realm name for display: as spelled in the realm parameter, or else as stored.
    pub display_realm: String,
    /// The realm as spelled in `login@realm`, if that differs in case from the stored name.
    pub realm_in_login: Option<String>,
    /// The resolver and user id. The last resolver wins if several have the same user id.
    pub owner: Owner,
    /// This user's accounts in the other matching resolvers. Tokens of those accounts also belong to this user.
    pub aliases: Vec<Owner>,
    pub entry: Arc<UserEntry>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
#[must_use]
pub enum UserResolution {
    NoUser,
    /// The user is in none of the realm's resolvers, or the realm does not exist.
    Unknown(RequestUser),
    /// Several users in the realm share the login name, in one resolver or across resolvers.
    Ambiguous(RequestUser),
    /// A resolver did not answer, and may have the user or a namesake.
    Unavailable(RequestUser, Outage),
    Known(KnownUser),
}

impl RequestUser {
    pub(crate) fn lookup_failure(&self, outage: &Outage) -> Refusal {
        outage.refusal(&format!("look up user {}", self.login))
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
            has_redundant_domain: false,
            lowercase_login,
            realm,
            display_realm,
            realm_in_login: None,
            owner,
            aliases: Vec::new(),
            entry,
        }
    }

    /// Stands in for a user who has not been looked up.
    pub(crate) fn recorded(owner: &Owner, login: &str, realm: RealmName) -> Self {
        let entry = UserEntry::new(owner.user_id.clone(), login.to_owned(), BTreeMap::new());
        Self::new(Arc::new(entry), owner.clone(), realm, login)
    }

    /// Compares in any case.
    pub(crate) fn has_login(&self, login: &str) -> bool {
        self.login.to_lowercase() == login.to_lowercase()
    }

    /// Returns the name to send to an upstream server, which may not recognize the user under a Windows domain.
    pub(crate) fn upstream_login(&self) -> &str {
        if self.has_redundant_domain { &self.login } else { &self.submitted_login }
    }

    /// Returns the user's identity in each resolver that matched.
    pub fn owners(&self) -> impl Iterator<Item = &Owner> {
        std::iter::once(&self.owner).chain(&self.aliases)
    }

    /// Returns the accounts with the user's [`UserEntry::former_id`].
    pub(crate) fn former_accounts(&self) -> impl Iterator<Item = Owner> {
        self.owners().filter_map(|own| self.entry.former_account_in(&own.resolver))
    }

    /// Makes this user the one whom the row is about.
    pub(crate) fn record_in(&self, row: &mut AuditRowV1) {
        row.user = self.login.as_str().into();
        row.realm = self.realm.as_str().into();
        row.account = account_of(&self.owner);
    }

    /// Returns true if the realm prefers the user's resolver to `other`, which hides any namesake there.
    pub(crate) fn precedes(&self, configuration: &Configuration, other: &ResolverSpec) -> bool {
        let resolvers = configuration.resolvers_of(&self.realm).iter();
        configuration.settings.prefers_first_resolver(self.realm.as_str())
            && resolvers.skip_while(|spec| **spec != self.owner.resolver).skip(1).any(|spec| spec == other)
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

    /// Returns true if this user owns the token and it is valid in the user's realm.
    pub(crate) fn has_token(&self, token: &TokenV1) -> bool {
        token.owner.as_ref().is_some_and(|owner| self.matches_owner(owner)) && token.is_valid_in(&self.realm)
    }

    #[must_use]
    pub fn is_administrator(&self) -> bool {
        self.realm.as_str() == ADMIN_REALM
    }
}

impl UserResolution {
    /// Returns the login and the realm in which it was looked up, whether or not it was found.
    pub(crate) fn login_and_realm(&self) -> Option<(&str, Option<&RealmName>)> {
        match self {
            Self::NoUser => None,
            Self::Known(user) => Some((user.login.as_str(), Some(&user.realm))),
            Self::Unknown(user) | Self::Ambiguous(user) | Self::Unavailable(user, _) => {
                Some((user.login.as_str(), user.realm.as_ref()))
            }
        }
    }

    /// Returns the user to assign a token to, or `None` if no user was given. Fails if the user is unknown or ambiguous.
    pub(crate) fn into_new_owner(self) -> Result<Option<KnownUser>, Refusal> {
        let Self::Unknown(user) = self else { return self.into_known_user() };
        let realm = user.realm.map(|realm| realm.to_string()).unwrap_or_default();
        Err(Refusal::UnknownOwner { login: user.login, realm })
    }

    /// Fails if an outage leaves open whether the user exists.
    pub(crate) fn require_available(&self) -> Result<(), Refusal> {
        if let Self::Unavailable(user, outage) = self { Err(user.lookup_failure(outage)) } else { Ok(()) }
    }

    /// Returns true if no resolver that answered has the user.
    pub(crate) const fn is_unmatched(&self) -> bool {
        matches!(self, Self::Unknown(_) | Self::Unavailable(..))
    }

    /// Returns the user, if found. Fails if the login name is ambiguous or could not be looked up.
    pub fn into_known_user(self) -> Result<Option<KnownUser>, Refusal> {
        match self {
            Self::Unavailable(user, outage) => Err(user.lookup_failure(&outage)),
            Self::Known(user) => Ok(Some(user)),
            Self::NoUser | Self::Unknown(_) => Ok(None),
            Self::Ambiguous(user) => Err(Refusal::AmbiguousUser(user.login)),
        }
    }
}

/// Looks up the request's user and records them in the audit row. An unknown user is not an error.
pub fn identify_user(cx: &mut Context<'_>, params: &UserParams) -> Result<UserResolution, Stop> {
    let configuration = cx.view.configuration();
    let Some(parsed) = params.parse(&configuration) else {
        if let Some(realm) = params.realm() {
            cx.audit.realm = configuration.canonical_realm(realm).as_str().into();
        }
        return Ok(UserResolution::NoUser);
    };
    let mut outages = Outages::default();
    let mut resolution = find(cx, &configuration, &parsed, &mut outages)?;
    if resolution.is_unmatched()
        && let Some(second) = alternative_login_split(&configuration, params, &parsed)
    {
        resolution = match (resolution, find(cx, &configuration, &second, &mut outages)?) {
            (first @ UserResolution::Unavailable(..), UserResolution::Unknown(_)) => first,
            (_, second) => second,
        };
    }
    // An administrator's request lets nobody in, and the help desk must be able to work during an outage.
    if let (UserResolution::Known(user), Some(outage)) = (&resolution, outages.doubt)
        && !cx.may_use_cache()
    {
        let user = RequestUser { login: user.login.clone(), realm: Some(user.realm.clone()) };
        resolution = UserResolution::Unavailable(user, outage);
    }
    if let (UserResolution::Known(user), Some(submitted)) = (&mut resolution, params.realm())
        && submitted.eq_ignore_ascii_case(user.realm.as_str())
    {
        submitted.clone_into(&mut user.display_realm);
    } else if let (UserResolution::Known(user), (_, Some(domain))) =
        (&mut resolution, split_login(parsed.full_name))
        && domain != user.realm.as_str()
        && domain.eq_ignore_ascii_case(user.realm.as_str())
    {
        user.realm_in_login = Some(domain.to_owned());
    }
    audit_user(cx, &resolution);
    Ok(resolution)
}

/// If a login name was not found and still contains `@realm`, splits it into user and realm. LinOTP does this even if
/// `splitAtSign` is off.
fn alternative_login_split<'a>(
    configuration: &Configuration,
    params: &'a UserParams,
    parsed: &ParsedUser<'a>,
) -> Option<ParsedUser<'a>> {
    if params.realm().is_some() || parsed.resolver.is_some() || configuration.settings.has_privacyidea_names()
    {
        return None;
    }
    let full_name = params.split_unknown_domain(configuration).map_or(parsed.login, |(login, _)| login);
    let (login, domain) = full_name.rsplit_once('@')?;
    let realm = configuration.find_realm(domain)?;
    let is_realm_qualified = realm == RealmName::normalized(domain);
    Some(ParsedUser {
        full_name,
        login: login.trim_end(),
        realm: Some(realm),
        resolver: None,
        is_realm_qualified,
    })
}

/// Records the canonical login name, which audit searches use, and also the submitted spelling if it differs.
fn audit_user(cx: &mut Context<'_>, resolution: &UserResolution) {
    if let UserResolution::Known(user) = resolution {
        if to_nfc(&user.submitted_login) != user.login {
            cx.note(&format!("login typed as '{}'", user.submitted_login));
        }
        return user.record_in(&mut cx.audit);
    }
    let Some((login, realm)) = resolution.login_and_realm() else { return };
    cx.audit.account = "".into();
    cx.audit.user = login.into();
    cx.audit.realm = realm.map_or("", RealmName::as_str).into();
}

/// Looks up a user in one realm, with and without the domain part.
fn find(
    cx: &mut Context<'_>,
    configuration: &Configuration,
    parsed: &ParsedUser<'_>,
    outages: &mut Outages,
) -> Result<UserResolution, Stop> {
    let realm = parsed.realm.clone().or_else(|| configuration.settings.default_realm());
    let realm = realm.or_else(|| realms_of_resolver(configuration, parsed.resolver?).next());
    let request_user = || RequestUser { login: to_nfc(parsed.login).into_owned(), realm: realm.clone() };
    let stored = realm.as_ref().and_then(|name| configuration.realms.get_key_value(name));
    let Some((name, record)) = stored.filter(|_| !parsed.login.is_empty()) else {
        return Ok(UserResolution::Unknown(request_user()));
    };
    let is_selected =
        |spec: &&ResolverSpec| parsed.resolver.is_none_or(|name| name.eq_ignore_ascii_case(name_of(spec)));
    let resolvers: Vec<&ResolverSpec> = record.resolvers.iter().filter(is_selected).collect();
    let is_windows_domain = |spec: &ResolverSpec| {
        configuration.sources.get(spec).is_some_and(|source| is_active_directory(&source.definition))
    };
    let (first, fallback) = parsed.lookup_order();
    let mut resolution = find_spelling(cx, name, &resolvers, outages, first)?;
    match (&resolution, fallback) {
        (None, Some(fallback)) => {
            resolution = find_spelling(cx, name, &resolvers, outages, fallback)?;
        }
        // If the realm is named after a DNS domain, `login@realm` can also be another user's principal name.
        (Some(UserResolution::Known(user)), Some(full_name))
            if parsed.is_realm_qualified
                && name.as_str().contains('.')
                && !configuration.settings.has_privacyidea_names() =>
        {
            let is_http = |spec: &ResolverSpec| {
                configuration.sources.get(spec).is_some_and(|source| source.definition.kind.is_http())
            };
            let mut resolvers = resolvers.clone();
            resolvers.retain(|spec| is_windows_domain(spec) || is_http(spec));
            let is_same_user =
                |other| matches!(other, UserResolution::Known(other) if user.matches_owner(&other.owner));
            if !find_spelling(cx, name, &resolvers, outages, full_name)?.is_none_or(is_same_user) {
                return Ok(UserResolution::Ambiguous(request_user()));
            }
        }
        _ => {}
    }
    let silent: Vec<_> = resolvers.iter().filter_map(|spec| outages.silent.get_key_value(spec)).collect();
    if let Some(UserResolution::Known(user)) = &mut resolution {
        // A namesake with a token is known without asking, so the name stays ambiguous for administrators too.
        for &(spec, _) in &silent {
            let names = [first, &user.submitted_login];
            let mut namesakes = names.into_iter().flat_map(|login| accounts_named(cx, &to_nfc(login)));
            if namesakes
                .any(|other| other.owner.resolver == *spec && other.owner.user_id != user.owner.user_id)
            {
                return Ok(UserResolution::Ambiguous(request_user()));
            }
        }
        user.has_redundant_domain = split_login(&user.submitted_login).1.is_some()
            && matches!(record.resolvers.as_slice(), [only] if is_windows_domain(only));
    }
    Ok(resolution.unwrap_or_else(|| match silent.last() {
        Some(&(_, outage)) => UserResolution::Unavailable(request_user(), outage.clone()),
        None => UserResolution::Unknown(request_user()),
    }))
}

/// Returns the realms that contain the resolver, for requests with `resConf` but no realm.
pub(crate) fn realms_of_resolver(
    configuration: &Configuration,
    resolver: &str,
) -> impl Iterator<Item = RealmName> {
    let is_named = move |spec: &ResolverSpec| name_of(spec).eq_ignore_ascii_case(resolver);
    let found = configuration.realms.iter().filter(move |(_, realm)| realm.resolvers.iter().any(is_named));
    found.map(|(name, _)| name.clone())
}

/// Returns all realms that include the user's resolver, ordered by name.
#[must_use]
pub fn realms_of(cx: &mut Context<'_>, owner: &Owner) -> Vec<RealmName> {
    cx.view.configuration().realms_with(&owner.resolver).cloned().collect()
}

/// Returns the user's tokens that are valid in the user's realm, ordered by serial.
pub fn tokens_of(cx: &mut Context<'_>, user: &KnownUser) -> Vec<Serial> {
    let mut serials = Vec::new();
    for owner in user.owners() {
        for (serial, token) in cx.view.owned_tokens(owner) {
            if token.is_valid_in(&user.realm) {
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
