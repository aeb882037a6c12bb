//! Validates a resolver's parameters against [`crate::configuration::fields::resolver`] and seals the secret ones.

use tessera_texts::{Label, msg};

use crate::configuration::fields::FieldType::{
    self, Choice, Json, Mapping, Multiline, Number, Secret, Switch, Text,
};
use crate::configuration::fields::Presence::{MayBeEmpty, Optional, Required};
use crate::configuration::fields::resolver::{PROXY_CREDENTIALS, fields, implied_value};
use crate::configuration::fields::{Field, Role, by_key, by_role};
use crate::decide::prelude::*;
use crate::record::{Parameter, ResolverV1};
use crate::resolver::ldap_filter;
use crate::resolver::resolver_name::mapped_column;
pub(super) use crate::resolver::resolver_name::plain_text;
use crate::secret::random::Random;
use crate::secret::{Keyring, Sealed, constant_time_eq};
use crate::settings::parse_bool;
use crate::user::ResolverName;

/// Maximum parameter size in bytes, large enough for certificates and mappings.
const TEXT_MAX: usize = 64 * 1024;

/// Returns the type of a parameter, or `None` if this kind of resolver does not have it.
pub(super) fn field_type(kind: ResolverKind, parameter: &str) -> Option<FieldType> {
    by_key(fields(kind), parameter).map(|field| field.value_type)
}

/// Returns the parameters that determine where a secret is sent. Changing one requires resubmitting the secret, so that
/// the stored secret cannot be redirected to an attacker's server.
///
/// Unlike in LinOTP, this includes `Connect` and `conParams` (can change the server) and `Where` (can read any table).
pub(super) const fn destination_parameters(kind: ResolverKind) -> &'static [&'static str] {
    match kind {
        ResolverKind::Passwd => &["fileName"],
        ResolverKind::Ldap => &["LDAPBASE", "BINDDN", "LDAPURI"],
        ResolverKind::Sql => {
            &["Driver", "Server", "Port", "Database", "User", "Table", "Where", "Connect", "conParams"]
        }
        ResolverKind::Scim => &["URL", "USERNAME", "PROXY_URL"],
        ResolverKind::Entra => &["TENANT", "CLIENT_ID", "GRAPH_URL", "LOGIN_URL", "PROXY_URL"],
    }
}

/// The TLS parameters. Weakening TLS can leak a secret, so changing them is treated like changing the server.
const TLS_PARAMETERS: [&str; 5] =
    ["EnforceTLS", "only_trusted_certs", "CACERTIFICATE", "conParams", "Connect"];

/// Returns true if the values from `new` change the effective TLS settings. Ignores differences caused by omitted
/// defaults (older definitions), boolean spellings (clients) and line endings (browsers).
pub(super) fn changes_tls<'a>(old: &ResolverV1, new: impl Fn(&str) -> &'a str) -> bool {
    fields(old.kind).iter().filter(|field| TLS_PARAMETERS.contains(&field.key)).any(|field| {
        let (old, new) = (plain_text(old, field.key).trim(), new(field.key).trim());
        let flag = |text: &str| parse_bool(text).or_else(|| parse_bool(field.default_value()));
        if field.value_type == Switch { flag(old) != flag(new) } else { old.lines().ne(new.lines()) }
    })
}

/// Returns the parameter that holds the account name. If it is empty, access is anonymous and needs no password.
fn account_parameter(kind: ResolverKind) -> &'static str {
    by_role(fields(kind), Role::Account).map_or("", |field| field.key)
}

/// The stored definition, whose secrets may be carried over.
#[derive(Clone, Copy, Debug)]
pub(super) struct PreviousResolver<'a> {
    pub(super) name: &'a ResolverName,
    pub(super) definition: &'a ResolverV1,
}

/// Returns the identifier to which an encrypted resolver secret is cryptographically bound.
pub(super) fn secret_identity(name: &ResolverName, parameter: &str) -> String {
    format!("{name}/{parameter}")
}

#[derive(Debug)]
pub(super) struct ParameterReader<'a> {
    pub(super) name: &'a ResolverName,
    pub(super) kind: ResolverKind,
    pub(super) submitted_params: &'a BTreeMap<String, String>,
    pub(super) previous: Option<PreviousResolver<'a>>,
    pub(super) keyring: &'a Keyring,
}

impl ParameterReader<'_> {
    /// Reads every parameter that this resolver type supports, filling in defaults. Unknown parameters are ignored.
    pub(super) fn read(&self, random: &mut Random) -> Result<BTreeMap<Box<str>, Parameter>, Stop> {
        let mut parameters = BTreeMap::new();
        for &Field { key: name, value_type, presence, .. } in fields(self.kind) {
            let sent = self.submitted_params.get(name).map(|text| text.trim());
            if let Some((previous, implied)) = self.previous.zip(implied_value(self.kind, name)) {
                // Older scripts and exports omit the parameter, and must not change it.
                let stored = previous.definition.parameters.get(name);
                let sent =
                    sent.filter(|text| !text.is_empty()).map(|text| parse_plain(name, value_type, text));
                let value = sent.transpose()?.or_else(|| stored.cloned());
                let value =
                    value.filter(|value| stored.is_some() || *value != Parameter::Plain(implied.into()));
                parameters.extend(value.map(|value| (name.into(), value)));
                continue;
            }
            let value = match (value_type, presence) {
                (Secret, Optional(_)) => match self.optional_secret(name, random)? {
                    Some(secret) => Parameter::Secret(secret),
                    None => continue,
                },
                (Secret, _) => Parameter::Secret(self.secret(name, random)?),
                (_, Required) => parse_plain(name, value_type, required(sent, name)?)?,
                (_, MayBeEmpty) => {
                    parse_plain(name, value_type, sent.ok_or(Refusal::MissingParameter(name))?)?
                }
                (_, Optional(fallback)) => {
                    parse_plain(name, value_type, sent.filter(|text| !text.is_empty()).unwrap_or(fallback))?
                }
            };
            parameters.insert(name.into(), value);
        }
        Ok(parameters)
    }

    /// Returns the submitted secret, or the stored one if none was submitted and the server that the secret is sent to
    /// has not changed.
    fn secret(&self, parameter: &'static str, random: &mut Random) -> Result<Sealed, Stop> {
        let sent = self.submitted_params.get(parameter).map(String::as_str);
        let stored = self.stored_secret(parameter)?;
        let secret = match (sent, &stored) {
            (Some(text), _) if !text.is_empty() => SecretText::from(text),
            (Some(_), None) => SecretText::from(""),
            (Some(_), Some((_, secret))) if secret.expose().is_empty() => SecretText::from(""),
            (_, Some((_, secret))) if !self.destination_changed() => secret.clone(),
            // The resolver is switching to anonymous access, which needs no secret. A bearer token has no account name,
            // so an empty name does not mean that for a web API.
            (Some(_), Some(_))
                if !self.kind.is_http()
                    && self
                        .submitted_params
                        .get(account_parameter(self.kind))
                        .is_none_or(|name| name.trim().is_empty()) =>
            {
                SecretText::from("")
            }
            (Some(_) | None, _) => return Err(Refusal::MissingParameter(parameter).into()),
        };
        self.seal_if_changed(parameter, &secret, stored.as_ref(), random)
    }

    /// Reads an optional secret parameter. If the parameter is omitted, the stored secret is kept, unless the server
    /// that it is sent to has changed. An empty value removes the secret.
    fn optional_secret(&self, parameter: &str, random: &mut Random) -> Result<Option<Sealed>, Stop> {
        let stored = self.stored_secret(parameter)?;
        let secret = match (self.submitted_params.get(parameter), &stored) {
            (Some(text), _) if text.is_empty() => return Ok(None),
            (Some(text), _) => SecretText::from(text.as_str()),
            (None, Some((_, secret))) if parameter == PROXY_CREDENTIALS.key => {
                if !self.keeps_proxy()? {
                    return Ok(None);
                }
                secret.clone()
            }
            (None, Some((_, secret))) if !self.destination_changed() => secret.clone(),
            (None, _) => return Ok(None),
        };
        self.seal_if_changed(parameter, &secret, stored.as_ref(), random).map(Some)
    }

    /// Returns true if the proxy is unchanged. Fails if another CA would vouch for it.
    fn keeps_proxy(&self) -> Result<bool, Refusal> {
        let sent = |name: &str| self.submitted_params.get(name).map_or("", |text| text.trim());
        let url = sent("PROXY_URL");
        let Some(old) = self.previous.filter(|old| plain_text(old.definition, "PROXY_URL") == url) else {
            return Ok(false);
        };
        if !url.is_empty() && !url.starts_with("http://") && changes_tls(old.definition, sent) {
            return Err(Refusal::MissingParameter(PROXY_CREDENTIALS.key));
        }
        Ok(true)
    }

    fn seal_if_changed(
        &self,
        parameter: &str,
        secret: &SecretText,
        stored: Option<&(&Sealed, SecretText)>,
        random: &mut Random,
    ) -> Result<Sealed, Stop> {
        if let (Some((sealed, stored)), Some(previous)) = (stored, self.previous)
            && previous.name == self.name
            && constant_time_eq(stored.expose().as_bytes(), secret.expose().as_bytes())
        {
            // Keep the stored ciphertext. Encrypting the value again would produce a different ciphertext and make the
            // definition appear modified.
            return Ok((*sealed).clone());
        }
        let identity = secret_identity(self.name, parameter);
        Ok(self.keyring.seal(Purpose::Resolver, &identity, secret.expose().as_bytes(), random.bytes())?)
    }

    fn stored_secret(&self, parameter: &str) -> Result<Option<(&Sealed, SecretText)>, Stop> {
        let Some(previous) = self.previous else { return Ok(None) };
        let Some(Parameter::Secret(sealed)) = previous.definition.parameters.get(parameter) else {
            return Ok(None);
        };
        let opened =
            self.keyring.open(Purpose::Resolver, &secret_identity(previous.name, parameter), sealed)?;
        Ok(Some((sealed, SecretText::new(String::from_utf8_lossy(&opened).into_owned()))))
    }

    pub(super) fn destination_changed(&self) -> bool {
        let sent = |name: &str| self.submitted_params.get(name).map_or("", |text| text.trim());
        self.previous.is_none_or(|old| {
            destination_parameters(self.kind)
                .iter()
                .any(|name| plain_text(old.definition, name) != sent(name))
                || changes_tls(old.definition, sent)
        })
    }
}

pub(super) fn parse_plain(name: &str, value_type: FieldType, text: &str) -> Result<Parameter, Refusal> {
    let invalid = |problem: Label| Refusal::invalid(name, problem);
    if text.len() > TEXT_MAX {
        return Err(invalid(msg::error_must_not_exceed_64));
    }
    if matches!(name, "LDAPFILTER" | "LDAPSEARCHFILTER") {
        ldap_filter::check_depth(text).map_err(|problem| Refusal::invalid(name, problem))?;
    }
    let text = match value_type {
        Text | Multiline | Secret | Mapping | Json | Choice(_) => text,
        Number if text.parse::<i32>().is_ok() => text,
        Number => return Err(invalid(msg::error_expected_whole_number)),
        Switch => match parse_bool(text) {
            Some(true) => "True",
            Some(false) => "False",
            None => return Err(invalid(msg::error_expected_boolean_such_as)),
        },
    };
    Ok(Parameter::Plain(text.into()))
}

/// Returns the parameters of a renamed managed resolver, with its secrets re-encrypted for the new name.
pub(super) fn reseal_for_rename(
    reader: &ParameterReader<'_>,
    previous: PreviousResolver<'_>,
    random: &mut Random,
) -> Result<BTreeMap<Box<str>, Parameter>, Stop> {
    let mut parameters = previous.definition.parameters.clone();
    for (name, value) in &mut parameters {
        if let Parameter::Secret(sealed) = value {
            let opened =
                reader.keyring.open(Purpose::Resolver, &secret_identity(previous.name, name), sealed)?;
            *sealed = reader.keyring.seal(
                Purpose::Resolver,
                &secret_identity(reader.name, name),
                &opened,
                random.bytes(),
            )?;
        }
    }
    Ok(parameters)
}

/// Returns true if the resolver may now read another directory.
pub(super) fn changes_directory(old: &ResolverV1, new: &ResolverV1) -> bool {
    destination_parameters(new.kind).iter().any(|name| plain_text(old, name) != plain_text(new, name))
}

/// Returns true if the user ID attribute or column has changed.
pub(super) fn changes_user_ids(kind: ResolverKind, old: &ResolverV1, new: &ResolverV1) -> bool {
    match kind {
        ResolverKind::Passwd | ResolverKind::Scim | ResolverKind::Entra => false,
        ResolverKind::Ldap => !plain_text(old, "UIDTYPE").eq_ignore_ascii_case(plain_text(new, "UIDTYPE")),
        ResolverKind::Sql => mapped_column(old, "userid") != mapped_column(new, "userid"),
    }
}

#[cfg(test)]
mod tests {

    use super::*;
    use crate::decide::test_state::TestState;

    #[test]
    fn deeply_nested_filters_are_not_saved() {
        let nested = |depth| format!("{}(uid=%s){}", "(!".repeat(depth), ")".repeat(depth));
        let wide = format!("(|{})", "(uid=%s)".repeat(1000));
        for (filter, is_saved) in [(nested(31), true), (wide, true), (nested(32), false)] {
            for name in ["LDAPFILTER", "LDAPSEARCHFILTER"] {
                assert_eq!(parse_plain(name, Text, &filter).is_ok(), is_saved, "{filter}");
            }
        }
    }

    #[test]
    fn proxy_credentials_are_kept_only_for_the_same_proxy() {
        let (state, name, kind) = (TestState::new(), &ResolverName::from("corp"), ResolverKind::Scim);
        let read = |changes: [(&str, &str); 2], stored: Option<&ResolverV1>| {
            let pairs = [("URL", "https://id.example"), ("SECRET", "x")].into_iter().chain(changes);
            let sent: BTreeMap<_, _> = pairs.map(|(key, text)| (key.to_owned(), text.to_owned())).collect();
            let previous = stored.map(|definition| PreviousResolver { name, definition });
            let reader =
                ParameterReader { name, kind, submitted_params: &sent, previous, keyring: &state.keyring };
            reader.read(&mut Random::new(&[1; 32])).ok()
        };
        let key = PROXY_CREDENTIALS.key;
        for (proxy, change, is_kept) in [
            ("http://a.example", ("URL", "https://other.example"), Some(true)),
            ("http://a.example", ("CACERTIFICATE", "other"), Some(true)),
            ("http://a.example", ("PROXY_URL", "http://b.example"), Some(false)),
            ("http://a.example", (key, ""), Some(false)),
            ("https://a.example", ("CACERTIFICATE", "other"), None),
        ] {
            let parameters = read([("PROXY_URL", proxy), (key, "me:hush")], None).unwrap();
            assert!(matches!(parameters[key], Parameter::Secret(_)));
            let after =
                read([("PROXY_URL", proxy), change], Some(&ResolverV1 { kind, parameters, readonly: false }));
            assert_eq!(after.map(|after| after.contains_key(key)), is_kept, "{proxy} {change:?}");
        }
    }

    #[test]
    fn each_secret_gets_its_own_nonce() {
        let (state, name, kind) = (TestState::new(), &ResolverName::from("corp"), ResolverKind::Sql);
        let seal = |key: &str| {
            let sealed = state.keyring.seal(Purpose::Resolver, &secret_identity(name, key), b"x", [0; 12]);
            (Box::<str>::from(key), Parameter::Secret(sealed.unwrap()))
        };
        let definition = &ResolverV1 { kind, parameters: ["a", "b"].map(seal).into(), readonly: true };
        let reader = ParameterReader {
            name,
            kind,
            submitted_params: &BTreeMap::new(),
            previous: None,
            keyring: &state.keyring,
        };
        let new =
            reseal_for_rename(&reader, PreviousResolver { name, definition }, &mut Random::new(&[1; 32]))
                .unwrap();
        let (Parameter::Secret(a), Parameter::Secret(b)) = (&new["a"], &new["b"]) else { panic!("{new:?}") };
        assert_ne!(a.nonce, b.nonce);
    }
}
