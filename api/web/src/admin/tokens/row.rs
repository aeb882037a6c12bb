//! Converts tokens into page data.

use tessera_core::decide::tokens::show::TokenRow;
use tessera_core::record::InfoValue;
use tessera_core::resolver::resolver_name::ADMIN_REALM;
use tessera_core::time::validity_date::parse_validity;
use tessera_core::user::UserEntry;
use tessera_texts::{Language, msg, say};

use crate::components::form::url_encode;

pub(crate) const OWNER_FIELDS: [&str; 2] = ["givenname", "surname"];

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Owner {
    /// The full name, falling back to the username.
    pub(crate) name: String,
    pub(crate) realm: String,
    /// URL of the owner's user page; empty if there is none.
    pub(crate) address: String,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Settings {
    pub(crate) description: String,
    /// Comma-separated realm names.
    pub(crate) realms: String,
    pub(crate) digits: u32,
    pub(crate) max_fail_count: u32,
    pub(crate) window: u32,
    pub(crate) sync_window: u32,
    /// Maximum number of logins; empty for no limit.
    pub(crate) max_logins: String,
    /// Maximum number of successful logins; empty for no limit.
    pub(crate) max_successes: String,
    /// `YYYY-MM-DDTHH:MM` in UTC; empty for no limit.
    pub(crate) valid_from: String,
    pub(crate) valid_until: String,
    /// The TOTP time step in seconds.
    pub(crate) step: Option<String>,
    /// Field name and value of the phone number or email address that receives codes.
    pub(crate) target: Option<(String, String)>,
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
    let realms: Vec<&str> = token.realms.iter().map(|realm| realm.as_str()).collect();
    if token.user.is_unavailable {
        let name = language.say(msg::token_resolver_unavailable).to_owned();
        return Some(Owner { name, realm: realms.join(", "), address: String::new() });
    }
    if token.is_orphaned() {
        let name = former_user(language, token.user.former_username.as_deref());
        return Some(Owner { name, realm: realms.join(", "), address: String::new() });
    }
    let owner_realm = realms.iter().find(|realm| **realm != ADMIN_REALM).or(realms.first());
    let name = match token.user.former_username.as_deref() {
        None => full_name(field("givenname"), field("surname"), login),
        former => former_user(language, former),
    };
    Some(Owner {
        name,
        realm: realms.join(", "),
        address: owner_realm.map(|realm| user_url(realm, login)).unwrap_or_default(),
    })
}

pub(crate) fn former_user(language: Language, login: Option<&str>) -> String {
    match login {
        Some(login) => say!(language, token_login_former_user, login),
        None => language.say(msg::token_former_user).to_owned(),
    }
}

fn text<'t>(token: &'t TokenRow, key: &str) -> Option<&'t str> {
    match token.info.0.get(key)? {
        InfoValue::Text(text) => Some(text),
        InfoValue::Integer(_) | InfoValue::Json(_) => None,
    }
}

fn number(token: &TokenRow, key: &str) -> Option<String> {
    match token.info.0.get(key)? {
        InfoValue::Text(text) => Some(text.to_string()),
        InfoValue::Integer(number) => Some(number.to_string()),
        InfoValue::Json(_) => None,
    }
}

/// Formats the start or end of the token's validity period for a `datetime-local` input.
fn datetime_value(token: &TokenRow, key: &str) -> String {
    text(token, key).and_then(parse_validity).map(|at| at.format("%FT%H:%M")).unwrap_or_default()
}

pub(crate) fn settings(token: &TokenRow) -> Settings {
    let realms: Vec<&str> = token.realms.iter().map(|realm| realm.as_str()).collect();
    let target = ["phone", "email_address"]
        .into_iter()
        .find_map(|key| Some((key.to_owned(), text(token, key)?.to_owned())));
    Settings {
        description: token.description.clone(),
        realms: realms.join(", "),
        digits: token.digits,
        max_fail_count: token.fail_count_max,
        window: token.count_window,
        sync_window: token.sync_window,
        max_logins: number(token, "count_auth_max").unwrap_or_default(),
        max_successes: number(token, "count_auth_success_max").unwrap_or_default(),
        valid_from: datetime_value(token, "validity_period_start"),
        valid_until: datetime_value(token, "validity_period_end"),
        step: number(token, "timeStep"),
        target,
    }
}
