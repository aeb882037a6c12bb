//! Converts tokens into page data.

use tessera_core::decide::tokens::show::TokenRow;
use tessera_core::record::InfoValue;
use tessera_core::resolver::resolver_name::ADMIN_REALM;
use tessera_core::time::validity_date::parse_validity;
use tessera_core::user::UserEntry;

use crate::prelude::*;

pub(crate) const OWNER_FIELDS: [&str; 2] = ["givenname", "surname"];

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Owner {
    /// The full name, falling back to the username.
    pub(crate) name: String,
    pub(crate) realm: String,
    /// URL of the owner's user page; empty if there is none.
    pub(crate) address: String,
}

pub(crate) fn user_url(realm: &str, login: &str) -> String {
    format!("/manage/users/{}/{}", url_encode(realm), url_encode(login))
}

pub(crate) fn entry_name(entry: &UserEntry) -> String {
    let field = |name: &str| entry.attributes.get(name).map_or("", String::as_str);
    full_name(field("givenname"), field("surname"), &entry.login)
}

/// Returns the full name, falling back to the username.
pub(crate) fn full_name(given: &str, surname: &str, login: &str) -> String {
    let name = format!("{} {}", given.trim(), surname.trim());
    if name.trim().is_empty() { login.to_owned() } else { name.trim().to_owned() }
}

pub(crate) fn owner(language: Language, token: &TokenRow) -> Option<Owner> {
    token.owner.as_ref()?;
    let field = |requested: &str| {
        let fields = &token.user.fields;
        fields.iter().find(|(name, _)| name == requested).map_or("", |(_, text)| text.as_str())
    };
    let login = token.user.username.as_str();
    let realm = realm_list(token);
    if token.user.is_unavailable {
        let name = language.say(msg::token_resolver_unavailable).to_owned();
        return Some(Owner { name, realm, address: String::new() });
    }
    if token.is_orphaned() {
        let name = former_user(language, token.user.former_username.as_deref());
        return Some(Owner { name, realm, address: String::new() });
    }
    let owner_realm =
        token.realms.iter().find(|realm| realm.as_str() != ADMIN_REALM).or(token.realms.first());
    let name = match token.user.former_username.as_deref() {
        None => full_name(field("givenname"), field("surname"), login),
        former => former_user(language, former),
    };
    let address = owner_realm.map(|realm| user_url(realm.as_str(), login)).unwrap_or_default();
    Some(Owner { name, realm, address })
}

pub(crate) fn former_user(language: Language, login: Option<&str>) -> String {
    match login {
        Some(login) => say!(language, token_login_former_user, login),
        None => language.say(msg::token_former_user).to_owned(),
    }
}

pub(super) fn text<'t>(token: &'t TokenRow, key: &str) -> Option<&'t str> {
    match token.info.0.get(key)? {
        InfoValue::Text(text) => Some(text),
        InfoValue::Integer(_) | InfoValue::Json(_) => None,
    }
}

pub(super) fn number(token: &TokenRow, key: &str) -> Option<String> {
    match token.info.0.get(key)? {
        InfoValue::Text(text) => Some(text.to_string()),
        InfoValue::Integer(number) => Some(number.to_string()),
        InfoValue::Json(_) => None,
    }
}

/// Returns the start and end of the token's validity period as `YYYY-MM-DDTHH:MM` in UTC; empty for no limit.
pub(super) fn validity(token: &TokenRow) -> [String; 2] {
    let time = |key| text(token, key).and_then(parse_validity).map(|at| at.format("%FT%H:%M"));
    ["validity_period_start", "validity_period_end"].map(|key| time(key).unwrap_or_default())
}

pub(super) fn realm_list(token: &TokenRow) -> String {
    token.realms.iter().map(RealmName::as_str).collect::<Vec<_>>().join(", ")
}
