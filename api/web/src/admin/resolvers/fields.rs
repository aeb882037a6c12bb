//! Converts resolver parameters to and from form fields.

use std::collections::BTreeMap;

use tessera_core::configuration::fields::{Field, FieldType, resolver, resolver_type};
use tessera_core::decide::users::resolver::ResolverView;
use tessera_core::decide::users::resolver_overview::ResolverOverview;
use tessera_core::record::ResolverKind;
use tessera_core::resolver::resolver_name;

use super::view::ResolverType;
use crate::prelude::*;

/// Field values, keyed by LinOTP parameter name.
pub(crate) type FieldValues = BTreeMap<String, String>;

/// Imported users and local administrators have no parameters that a person sets.
fn with_parameters(kind: ResolverType) -> Option<resolver_type::ResolverType> {
    resolver_type::ResolverType::named(kind.name())
}

pub(crate) fn fields_of(kind: ResolverType) -> &'static [Field] {
    with_parameters(kind).map_or(&[], |chosen| resolver::fields(chosen.kind()))
}

fn keys_of_type(value_type: FieldType) -> impl Iterator<Item = &'static str> {
    let all = ResolverType::ALL.into_iter().flat_map(fields_of);
    all.filter(move |field| field.value_type == value_type).map(|field| field.key)
}

/// Returns true for secrets and imported user data, which are never displayed and change only if submitted.
pub(crate) fn is_secret(name: &str) -> bool {
    name == "Users" || keys_of_type(FieldType::Secret).any(|key| key == name)
}

fn is_mapping(name: &str) -> bool {
    keys_of_type(FieldType::Mapping).any(|key| key == name)
}

/// Returns the `type` parameter for `system/setResolver`.
pub(crate) fn type_name(kind: ResolverType) -> &'static str {
    resolver_name::type_name(with_parameters(kind).map_or(ResolverKind::Sql, |chosen| chosen.kind()))
}

pub(crate) fn kind(view: &ResolverView) -> ResolverType {
    let has = |name: &str, value: &str| view.data.get(name).is_some_and(|text| text == value);
    match view.kind {
        _ if view.admin => ResolverType::Administrators,
        "sqlresolver" if view.readonly => ResolverType::Imported,
        "sqlresolver" => ResolverType::Database,
        "ldapresolver" if has("UIDTYPE", "objectGUID") || has("LOGINNAMEATTRIBUTE", "sAMAccountName") => {
            ResolverType::ActiveDirectory
        }
        "ldapresolver" => ResolverType::Directory,
        "entraresolver" => ResolverType::Entra,
        "scimresolver" => ResolverType::Scim,
        _ => ResolverType::File,
    }
}

pub(crate) fn location(view: &ResolverView) -> String {
    let text = |name: &str| view.data.get(name).map_or("", String::as_str);
    let all = ["LDAPURI", "fileName", "Connect", "Server", "Database", "URL", "TENANT"].map(text);
    let filled: Vec<&str> = all.into_iter().filter(|text| !text.is_empty()).collect();
    if view.admin { String::new() } else { filled.join(", ") }
}

pub(crate) fn preset(kind: ResolverType) -> FieldValues {
    let mut values = with_parameters(kind).map(|chosen| shown(&chosen.preset())).unwrap_or_default();
    if kind == ResolverType::Database {
        values.extend(
            [("Driver", "postgresql"), ("Table", "users")].map(|(name, text)| (name.into(), text.into())),
        );
    }
    values
}

pub(crate) fn shown(parameters: &FieldValues) -> FieldValues {
    let display_field = |(name, text): (&String, &String)| {
        let text = if is_mapping(name) { format_mapping(text) } else { text.clone() };
        (name.clone(), text)
    };
    parameters.iter().filter(|(name, _)| !is_secret(name)).map(display_field).collect()
}

/// Overwrites `values` with the submitted form values, except for secrets.
fn merge_form_input(mut values: FieldValues, params: &Params) -> FieldValues {
    let submitted = params.iter().filter(|(name, _)| !is_secret(name));
    values.extend(submitted.map(|(name, text)| (name.to_owned(), text.to_owned())));
    values
}

/// Builds the parameters for `system/setResolver`, preserving those that the form does not show.
pub(crate) fn to_parameters(
    before: &FieldValues,
    params: &Params,
) -> Result<BTreeMap<String, String>, Refusal> {
    let mut all = merge_form_input(before.clone(), params);
    for (name, text) in all.iter_mut().filter(|(name, _)| is_mapping(name)) {
        *text = parse_mapping(name, text)?;
    }
    if let Some(servers) = all.get_mut("LDAPURI") {
        *servers = ldap_urls(servers);
    }
    let secrets = params.iter().filter(|(name, _)| is_secret(name));
    all.extend(secrets.map(|(name, text)| (name.to_owned(), resolver::encode_secret(name, text))));
    // A browser also submits the untouched field, and an empty value would remove the stored credentials.
    all.retain(|name, text| name != resolver::PROXY_CREDENTIALS.key || !text.is_empty());
    Ok(all)
}

/// Turns bare hostnames into URLs. A list that contains only URLs is left untouched, because any change to it would
/// force the administrator to re-enter the password.
fn ldap_urls(text: &str) -> String {
    let is_bare_host = |server: &str| !server.trim().is_empty() && !server.contains("://");
    if !text.split(',').any(is_bare_host) {
        return text.to_owned();
    }
    let address = |server: &str| match is_bare_host(server) {
        true => format!("ldap://{}", server.trim()),
        false => server.trim().to_owned(),
    };
    text.split(',').map(address).collect::<Vec<_>>().join(",")
}

/// Formats a JSON object as `name = value` lines. Other text is returned unchanged.
fn format_mapping(text: &str) -> String {
    let object = text.trim().trim_matches('\'');
    match serde_json::from_str::<BTreeMap<String, String>>(object) {
        Ok(all) => all.iter().map(|(name, value)| format!("{name} = {value}\n")).collect(),
        Err(_) => text.to_owned(),
    }
}

/// Parses `name = value` lines into a JSON object. JSON input is passed through.
fn parse_mapping(name: &str, text: &str) -> Result<String, Refusal> {
    if text.trim_start().starts_with(['{', '\'']) {
        return Ok(text.to_owned());
    }
    let mut all = BTreeMap::new();
    for line in text.lines().map(str::trim).filter(|line| !line.is_empty()) {
        let Some((field, value)) = line.split_once('=') else {
            return Err(invalid_param(name, format!("'{line}': expected a line such as 'email = mail'")));
        };
        all.insert(field.trim(), value.trim());
    }
    serde_json::to_string(&all).map_err(|problem| invalid_param(name, problem.to_string()))
}

/// Returns the names of all user resolvers except those in `excluded`.
pub(crate) fn other_resolvers(overview: &ResolverOverview, excluded: &[&str]) -> Vec<String> {
    let views = overview.resolvers.iter().map(|(view, _)| view);
    let others = views
        .filter(|view| kind(view) != ResolverType::Administrators && !excluded.contains(&view.name.as_str()));
    others.map(|view| view.name.clone()).collect()
}

#[cfg(test)]
mod tests {
    use tessera_api_http::params::{BodyKind, decode};

    use super::*;

    fn form(body: &str) -> Params {
        decode(None, BodyKind::Form, body.as_bytes()).unwrap()
    }

    #[test]
    fn mappings_round_trip() {
        let text = "{\"email\":\"mail\",\"username\":\"uid\"}";
        assert_eq!(format_mapping(text), "email = mail\nusername = uid\n");
        assert_eq!(parse_mapping("USERINFO", &format_mapping(text)).unwrap(), text);
        assert_eq!(parse_mapping("USERINFO", text).unwrap(), text);
        assert!(parse_mapping("USERINFO", "email mail").is_err());
    }

    #[test]
    fn converts_hostnames_to_urls() {
        assert_eq!(ldap_urls("dc1.example, ldaps://dc2.example"), "ldap://dc1.example,ldaps://dc2.example");
        assert_eq!(ldap_urls("ldap://a, ldap://b"), "ldap://a, ldap://b");
    }

    #[test]
    fn preserves_hidden_parameters_and_never_echoes_secrets() {
        let before = FieldValues::from([("Encoding".to_owned(), "latin1".to_owned())]);
        let params = form("Table=users&Password=geheim");
        assert!(!merge_form_input(before.clone(), &params).contains_key("Password"));
        let all = to_parameters(&before, &params).unwrap();
        assert_eq!((all["Encoding"].as_str(), all["Password"].as_str()), ("latin1", "geheim"));
        assert!(!to_parameters(&before, &form("fileName=f")).unwrap().contains_key("content"));
        assert!(
            !to_parameters(&before, &form("PROXY_CREDENTIALS=")).unwrap().contains_key("PROXY_CREDENTIALS")
        );
    }
}
