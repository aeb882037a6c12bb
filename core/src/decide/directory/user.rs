//! Which user a request is about.
//!
//! [`UserParams::parse`] splits the parameters and only works on text. Looking the user up asks all resolvers of the realm at
//! the same time, and evaluates their answers in the order of the resolvers.

use std::sync::Arc;

use super::{Meant, ask_for_login, meant_by_login};
use crate::configuration::Configuration;
use crate::context::Context;
use crate::decision::{Refusal, Stop};
use crate::record::{IndexKey, Key};
use crate::resolver_name::{ADMIN_REALM, name_of};
use crate::typed::{composed, has_one_spelling};
use crate::user::{Owner, RealmName, ResolverSpec, Serial, UserEntry};

pub(crate) use super::resolver_ref;
pub(crate) use super::users_by_id;
pub use super::{UserLookup, search_users, user_by_id, user_by_login};

/// The parameters that name a user, as sent; an empty text counts as absent.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct UserParams {
    /// `user`: a login, possibly with its realm.
    pub user: String,
    /// `realm`.
    pub realm: Option<String>,
    /// `resConf`: a resolver name, possibly followed by its specification in brackets.
    pub res_conf: Option<String>,
}

/// The parameters split into their parts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ParsedUser<'a> {
    /// The login.
    pub login: &'a str,
    /// The realm from the parameter or from the login; `None` stands for the default realm.
    pub realm: Option<&'a str>,
    /// The resolver name from `resConf`.
    pub resolver: Option<&'a str>,
    /// Whether the realm was sent as a parameter of its own.
    pub realm_sent: bool,
}

/// A user as the request names it, found or not.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RequestUser {
    /// The login after splitting.
    pub login: String,
    /// The realm as sent, split off, or the default realm; `None` if there is none.
    pub realm: Option<RealmName>,
}

/// A user found by a resolver.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KnownUser {
    /// The login as the user store spells it: the same user may be found by several spellings.
    pub login: String,
    /// The login as the request spells it, after splitting.
    pub typed: String,
    /// The login in lower case, if the user store ignores case.
    pub folded: Option<String>,
    /// The realm the user was found in.
    pub realm: RealmName,
    /// The realm as the request spells it, or else as it is stored: the spelling people see.
    pub realm_typed: String,
    /// Where the user was found; the last resolver wins if several know the same user id.
    pub owner: Owner,
    /// The same user id in the other resolvers that know the login; tokens of these owners count as well.
    pub also: Vec<Owner>,
    /// What the resolver says about the user.
    pub entry: Arc<UserEntry>,
}

/// The outcome of identifying a user.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Identified {
    /// The request names no user.
    NoUser,
    /// No resolver of the realm knows the user, or the realm does not exist.
    Unknown(RequestUser),
    /// Several users of the realm have the login, in different resolvers or in one.
    Ambiguous(RequestUser),
    /// Found.
    Known(KnownUser),
}

impl UserParams {
    /// A user without realm or resolver parameter.
    #[must_use]
    pub fn login(user: &str) -> Self {
        Self { user: user.to_owned(), ..Self::default() }
    }

    /// The realm parameter, if it was sent and not empty.
    #[must_use]
    pub fn realm(&self) -> Option<&str> {
        self.realm.as_deref().map(str::trim).filter(|realm| !realm.is_empty())
    }

    /// The resolver name of `resConf`: the text before the first bracket.
    #[must_use]
    pub fn resolver(&self) -> Option<&str> {
        let text = self.res_conf.as_deref()?;
        let name = text.split_once('(').map_or(text, |(name, _)| name).trim();
        (!name.is_empty()).then_some(name)
    }

    /// Splits the parameters; `None` if they name no user. The login is not split if a realm parameter exists or
    /// `split_at_sign` is off. Blanks around it are dropped: keyboards that complete words add them.
    #[must_use]
    pub fn parse(&self, split_at_sign: bool) -> Option<ParsedUser<'_>> {
        if self.user.is_empty() {
            return None;
        }
        let sent = self.realm();
        let (login, realm) = match sent {
            Some(realm) => (self.user.as_str(), Some(realm)),
            None if split_at_sign => split_login(&self.user),
            None => (self.user.as_str(), None),
        };
        let realm = realm.filter(|realm| !realm.trim().is_empty());
        Some(ParsedUser { login: login.trim(), realm, resolver: self.resolver(), realm_sent: sent.is_some() })
    }
}

/// Splits at the last `@` into login and realm, else at the first backslash into realm and login.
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
    /// The second reading of a login that was not found: the part after its last `@` may be a realm.
    #[must_use]
    fn reread(self) -> Option<Self> {
        if self.realm_sent || self.resolver.is_some() {
            return None;
        }
        let (login, realm) = self.login.rsplit_once('@')?;
        Some(ParsedUser { login: login.trim_end(), realm: Some(realm), ..self })
    }
}

impl KnownUser {
    /// A user that a resolver found in a realm; `typed` is the request's spelling of the login.
    #[must_use]
    pub fn new(entry: Arc<UserEntry>, owner: Owner, realm: RealmName, typed: &str) -> Self {
        let login = if entry.login.is_empty() { typed } else { &entry.login }.to_owned();
        let folded = entry.ignores_case.then(|| login.to_lowercase());
        let realm_typed = realm.as_str().to_owned();
        Self { login, typed: typed.to_owned(), folded, realm, realm_typed, owner, also: Vec::new(), entry }
    }

    /// The user in each resolver of the realm that was found to know them.
    pub fn owners(&self) -> impl Iterator<Item = &Owner> {
        std::iter::once(&self.owner).chain(&self.also)
    }

    /// Whether the user is in the realm of administrators.
    #[must_use]
    pub fn is_administrator(&self) -> bool {
        self.realm.as_str() == ADMIN_REALM
    }
}

impl Identified {
    /// The user, if there is one.
    ///
    /// # Errors
    /// When several users have the login.
    pub fn known(self) -> Result<Option<KnownUser>, Refusal> {
        match self {
            Self::Known(user) => Ok(Some(user)),
            Self::NoUser | Self::Unknown(_) => Ok(None),
            Self::Ambiguous(user) => Err(Refusal::AmbiguousUser(user.login)),
        }
    }
}

/// Finds the user of a request and adds them to the audit row.
///
/// # Errors
/// To ask a resolver; a defect if an answer is of the wrong kind. That a user does not exist is not an error.
pub fn identify(cx: &mut Context<'_>, params: &UserParams) -> Result<Identified, Stop> {
    let configuration = cx.view.configuration();
    let Some(parsed) = params.parse(configuration.settings.split_at_sign()) else {
        if let Some(realm) = params.realm() {
            cx.audit.realm = RealmName::folded(realm).as_str().into();
        }
        return Ok(Identified::NoUser);
    };
    let realm = match parsed.realm {
        Some(name) => Some(RealmName::folded(name)),
        None => configuration.settings.default_realm(),
    };
    let mut identified = find(cx, &configuration, &parsed, realm)?;
    if matches!(identified, Identified::Unknown(_))
        && let Some(second) = parsed.reread()
    {
        let realm =
            second.realm.map(RealmName::folded).filter(|name| configuration.realms.contains_key(name));
        if realm.is_some() {
            identified = find(cx, &configuration, &second, realm)?;
        }
    }
    note_user(cx, &identified);
    Ok(identified)
}

/// Rows are found by the user store's login, so a row also says what was typed if that differs.
fn note_user(cx: &mut Context<'_>, identified: &Identified) {
    if let Identified::Known(user) = identified
        && composed(&user.typed) != user.login
    {
        cx.note(&format!("login typed as '{}'", user.typed));
    }
    let (login, realm) = match identified {
        Identified::NoUser => return,
        Identified::Unknown(user) | Identified::Ambiguous(user) => (&user.login, user.realm.as_ref()),
        Identified::Known(user) => (&user.login, Some(&user.realm)),
    };
    cx.audit.user = login.as_str().into();
    cx.audit.realm = realm.map_or("", RealmName::as_str).into();
}

/// Looks a login up in all resolvers of a realm: exactly one distinct user id must result.
fn find(
    cx: &mut Context<'_>,
    configuration: &Configuration,
    parsed: &ParsedUser<'_>,
    realm: Option<RealmName>,
) -> Result<Identified, Stop> {
    let realm = realm.or_else(|| realm_of_resolver(configuration, parsed.resolver?));
    let named = |realm| RequestUser { login: composed(parsed.login).into_owned(), realm };
    let unknown = |realm| Identified::Unknown(named(realm));
    let Some(name) = realm else { return Ok(unknown(None)) };
    let Some(record) = configuration.realms.get(&name).filter(|_| !parsed.login.is_empty()) else {
        return Ok(unknown(Some(name)));
    };
    let is_meant =
        |spec: &&ResolverSpec| parsed.resolver.is_none_or(|name| name.eq_ignore_ascii_case(name_of(spec)));
    let resolvers: Vec<&ResolverSpec> = record.resolvers.iter().filter(is_meant).collect();
    // One question needs no company.
    if resolvers.len() > 1 || !has_one_spelling(parsed.login) {
        ask_for_login(cx, &resolvers, parsed.login)?;
    }
    let mut found: Option<(Owner, Arc<UserEntry>)> = None;
    let mut also = Vec::new();
    for spec in resolvers {
        let entry = match meant_by_login(cx, spec, parsed.login)? {
            Meant::One(UserLookup::Entry(entry)) => entry,
            Meant::One(UserLookup::Absent | UserLookup::Unavailable) => continue,
            // The person logging in may be anyone who has the login.
            Meant::Several => return Ok(Identified::Ambiguous(named(Some(name)))),
        };
        let owner = Owner { resolver: spec.clone(), user_id: entry.user_id.clone() };
        if let Some((earlier, _)) = found.replace((owner, entry)) {
            if found.as_ref().is_some_and(|(now, _)| now.user_id != earlier.user_id) {
                return Ok(Identified::Ambiguous(named(Some(name))));
            }
            also.push(earlier);
        }
    }
    Ok(match found {
        Some((owner, entry)) => {
            let mut user = KnownUser { also, ..KnownUser::new(entry, owner, name, parsed.login) };
            if let Some(typed) = parsed.realm {
                typed.trim().clone_into(&mut user.realm_typed);
            }
            Identified::Known(user)
        }
        None => unknown(Some(name)),
    })
}

/// Without any realm, `resConf` alone still names a place: the first realm that contains the resolver.
fn realm_of_resolver(configuration: &Configuration, resolver: &str) -> Option<RealmName> {
    let contains = |spec: &ResolverSpec| name_of(spec).eq_ignore_ascii_case(resolver);
    configuration
        .realms
        .iter()
        .find(|(_, realm)| realm.resolvers.iter().any(contains))
        .map(|(name, _)| name.clone())
}

/// All realms a user belongs to: those that include the user's resolver, ordered by name.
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

/// The tokens a user owns that are in the user's realm or in none, ordered by serial.
///
/// # Errors
/// None at present; the signature leaves room for questions.
pub fn tokens_of(cx: &mut Context<'_>, user: &KnownUser) -> Result<Vec<Serial>, Stop> {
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
    if !user.also.is_empty() {
        serials.sort_unstable();
        serials.dedup();
    }
    Ok(serials)
}

/// Requests of the same user, or about the same token, share a lane.
pub(crate) fn lane(user: &UserParams, serial: Option<&str>) -> String {
    match sent(serial) {
        Some(serial) => ["s\0", serial].concat(),
        None => ["u\0", &user.user, "\0", &user.realm().unwrap_or_default().to_lowercase()].concat(),
    }
}

/// A parameter that is present and not empty.
pub(crate) fn sent(parameter: Option<&str>) -> Option<&str> {
    parameter.filter(|text| !text.is_empty())
}

#[cfg(test)]
mod tests;
