//! Splits a request's user parameters into login name and realm, without querying a resolver.

use crate::configuration::Configuration;
use crate::user::RealmName;

/// The raw parameters that identify a user. Empty strings count as absent.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct UserParams {
    /// `user`: a login name, optionally qualified with a realm.
    pub user: String,
    pub realm: Option<String>,
    /// `resConf`: a resolver name, possibly followed by its specification in brackets.
    pub res_conf: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ParsedUser<'a> {
    /// The name as submitted, including any domain part.
    pub full_name: &'a str,
    /// The login name. Its domain part is removed if it names the realm; otherwise the name is kept in full.
    pub login: &'a str,
    /// The realm from the parameter or the domain part, with aliases resolved. `None` means the default realm.
    pub realm: Option<RealmName>,
    /// The resolver name from `resConf`.
    pub resolver: Option<&'a str>,
    /// Whether the domain part of the login is the realm's actual name (not an alias), as in LinOTP's `login@realm`.
    pub is_realm_qualified: bool,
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
    /// The domain part is split off only if it names a realm and `splitAtSign` is on. It never overrides the realm
    /// parameter. Surrounding whitespace, which keyboard autocompletion often adds, is trimmed.
    #[must_use]
    pub fn parse(&self, configuration: &Configuration) -> Option<ParsedUser<'_>> {
        if self.user.is_empty() {
            return None;
        }
        let full_name = self.user.trim();
        let mut parsed = ParsedUser {
            full_name,
            login: full_name,
            realm: self.realm().map(|name| configuration.canonical_realm(name)),
            resolver: self.resolver(),
            is_realm_qualified: false,
        };
        if let (login, Some(domain)) = split_login(full_name)
            && configuration.settings.split_at_sign()
        {
            let named = configuration.find_realm(domain);
            if configuration.settings.has_privacyidea_names() {
                // With a realm parameter, privacyIDEA discards any realm's name and any Windows domain.
                if named.is_some() || (parsed.realm.is_some() && !full_name.contains('@')) {
                    parsed.is_realm_qualified = named == Some(RealmName::normalized(domain));
                    parsed.login = login.trim();
                    parsed.realm = parsed.realm.or(named);
                }
            } else if parsed.realm.is_none() && (named.is_some() || domain.is_empty()) {
                parsed.is_realm_qualified = named == Some(RealmName::normalized(domain));
                (parsed.login, parsed.realm) = (login.trim(), named);
            } else if named.is_some() && named == parsed.realm {
                parsed.login = login.trim();
            }
        }
        Some(parsed)
    }

    /// Returns the realm named by the parameter or the domain part, with aliases resolved. The returned realm does not
    /// necessarily exist.
    pub(crate) fn named_realm(&self, configuration: &Configuration) -> Option<RealmName> {
        match self.realm() {
            Some(name) => Some(configuration.canonical_realm(name)),
            None => self.parse(configuration)?.realm,
        }
    }

    /// If the input contains a domain that would normally select the realm, but no such realm exists, returns the login
    /// name and the domain.
    pub(crate) fn split_unknown_domain(&self, configuration: &Configuration) -> Option<(&str, &str)> {
        let (login, domain) = split_login(self.user.trim());
        let domain = domain.filter(|domain| !domain.is_empty() && self.realm().is_none())?;
        (configuration.settings.split_at_sign() && configuration.find_realm(domain).is_none())
            .then(|| (login.trim(), domain))
    }
}

impl<'a> ParsedUser<'a> {
    /// Returns the name to look up first, and the name to fall back on.
    ///
    /// The full name normally comes first, because the part before the `@` in a user principal name or e-mail address
    /// can be another user's login name.
    #[must_use]
    pub fn lookup_order(&self) -> (&'a str, Option<&'a str>) {
        if self.login == self.full_name {
            (self.login, None)
        } else if self.is_realm_qualified {
            (self.login, Some(self.full_name))
        } else {
            (self.full_name, Some(self.login))
        }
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
