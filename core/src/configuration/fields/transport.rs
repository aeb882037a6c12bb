//! A connection that leaves the machine is encrypted and verified, unless its own definition says otherwise.
//!
//! Most definitions say so in their URL's scheme. This module has the rule for those that do not: databases, mail
//! servers, SMS centres and RADIUS servers. An exception stays while its server does, so that a script or a file that
//! does not mention it cuts nobody off.

use std::collections::BTreeMap;

use percent_encoding::percent_decode_str;
use serde_json::Value;

use super::provider::{SMPP_TLS, fields, key_of};
use super::{Role, by_role, is_set};
use crate::local_host::is_local;
use crate::message::provider_class::ProviderClass;
use crate::record::ResolverV1;
use crate::resolver::resolver_name::plain_text;
use crate::settings::is_off;
use crate::text::url::Url;

/// The parameter of an SQL resolver that holds its `sslmode`.
pub const SQL_OPTIONS: &str = "conParams";
/// The mode that encrypts if the server offers it, and verifies nothing.
pub const SQL_UNVERIFIED: &str = "sslmode=prefer";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Encryption {
    None,
    StartTls,
    Implicit,
}

impl Encryption {
    /// Returns how a provider connects to its mail server or SMS centre.
    #[must_use]
    pub fn of(class: ProviderClass, config: &Value) -> Self {
        let text = |key: &str| {
            let value = config.get(key).filter(|_| is_set(config, key))?;
            Some(value.as_str().map_or_else(|| value.to_string(), |text| text.trim().to_lowercase()))
        };
        let implicit = text(key_of(class, Role::ImplicitTls));
        // A typo must not send passwords and OTPs in plaintext.
        let is_plain = implicit.as_deref().is_none_or(is_off)
            && tls_switch(class)
                .and_then(text)
                .map_or_else(|| is_local(server(class, config)), |text| is_off(&text));
        match (is_plain, class.uses_smtp() && implicit.as_deref() != Some("true")) {
            (true, _) => Self::None,
            (false, true) => Self::StartTls,
            (false, false) => Self::Implicit,
        }
    }
}

fn server(class: ProviderClass, config: &Value) -> &str {
    config.get(key_of(class, Role::Server)).and_then(Value::as_str).unwrap_or_default().trim()
}

/// Returns the setting that turns a provider's TLS off, unless its URL decides that.
#[must_use]
pub fn tls_switch(class: ProviderClass) -> Option<&'static str> {
    let smpp = (class == ProviderClass::SmppSms).then_some(SMPP_TLS.key);
    smpp.or_else(|| Some(by_role(fields(class), Role::StartTls)?.key))
}

/// Turns TLS off for a provider that has it only by default. Returns the setting that it added.
pub fn waive_provider_tls(class: ProviderClass, config: &mut Value) -> Option<&'static str> {
    let switch = tls_switch(class).filter(|key| !is_set(config, key) && !server(class, config).is_empty())?;
    let mut waived = config.clone();
    waived.as_object_mut()?.insert(switch.to_owned(), false.into());
    (Encryption::of(class, &waived) != Encryption::of(class, config)).then(|| {
        *config = waived;
        switch
    })
}

/// Keeps TLS off if the provider's new settings name the same server and say nothing about TLS.
pub(crate) fn keep_provider_exception(class: ProviderClass, config: &mut Value, stored: &Value) {
    if server(class, config) == server(class, stored) && Encryption::of(class, stored) == Encryption::None {
        waive_provider_tls(class, config);
    }
}

/// Where an SQL resolver connects, and what its definition says about TLS.
struct SqlConnection<'a> {
    /// `None` if the connection stays on the machine.
    remote_host: Option<String>,
    /// The whole option, such as `sslmode=disable`.
    mode: Option<&'a str>,
    has_ca: bool,
}

impl<'a> SqlConnection<'a> {
    fn read(parameter: impl Fn(&str) -> &'a str) -> Self {
        let url = Url::parse(parameter("Connect").trim());
        let query = url.and_then(|url| url.tail.split_once('?')).unwrap_or_default().1;
        let option = |names: &[&str]| {
            let all =
                query.split('&').chain(parameter(SQL_OPTIONS).trim().trim_start_matches('?').split('&'));
            all.rev().find(|option| {
                option.split_once('=').is_some_and(|(name, _)| {
                    names.contains(&name.trim().to_ascii_lowercase().replace('_', "-").as_str())
                })
            })
        };
        let host =
            url.map(|url| url.host).filter(|host| !host.is_empty()).unwrap_or_else(|| parameter("Server"));
        let host = percent_decode_str(host.trim()).decode_utf8_lossy().into_owned();
        let driver = url.map_or_else(|| parameter("Driver"), |url| url.scheme);
        let stays_here = host.is_empty()
            || is_local(&host)
            || option(&["unix-socket"]).is_some()
            || driver.trim().to_ascii_lowercase().starts_with("sqlite");
        Self {
            remote_host: (!stays_here).then_some(host),
            mode: option(&["sslmode", "ssl-mode"]),
            has_ca: option(&["sslrootcert", "ssl-ca"]).is_some()
                || !parameter("CACERTIFICATE").trim().is_empty(),
        }
    }
}

/// Returns the [`SQL_OPTIONS`] with `mode` added, if the resolver is verified only by default.
pub fn with_sql_mode<'a>(parameter: impl Fn(&str) -> &'a str, mode: &str) -> Option<String> {
    let (connection, options) = (SqlConnection::read(&parameter), parameter(SQL_OPTIONS).trim());
    let separator = if options.is_empty() { "" } else { "&" };
    (connection.remote_host.is_some() && connection.mode.is_none() && !connection.has_ca)
        .then(|| format!("{options}{separator}{mode}"))
}

/// Keeps the `sslmode` if the resolver's new parameters name the same server and say nothing about TLS.
pub(crate) fn keep_sql_mode(parameters: &mut BTreeMap<String, String>, stored: &ResolverV1) {
    let (old, new) = (SqlConnection::read(|key| plain_text(stored, key)), |key: &str| {
        parameters.get(key).map_or("", String::as_str)
    });
    // With a CA, every mode meant full verification.
    let mode = old.mode.filter(|_| !old.has_ca && old.remote_host == SqlConnection::read(new).remote_host);
    if let Some(options) = mode.and_then(|mode| with_sql_mode(new, mode)) {
        parameters.insert(SQL_OPTIONS.to_owned(), options);
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::record::{Parameter, ResolverKind};

    #[test]
    fn providers_use_tls_unless_they_turn_it_off() {
        use ProviderClass::{SmppSms, SmtpEmail, SmtpSms};
        for (class, config, expected) in [
            (SmtpEmail, json!({"SMTP_SERVER": "mail"}), Encryption::StartTls),
            (
                SmtpEmail,
                json!({"SMTP_SERVER": "mail", "START_TLS": "", "USE_SSL": false}),
                Encryption::StartTls,
            ),
            (SmtpEmail, json!({"SMTP_SERVER": "mail", "START_TLS": "Flase"}), Encryption::StartTls),
            (
                SmtpEmail,
                json!({"SMTP_SERVER": "mail", "START_TLS": false, "USE_SSL": "Ture"}),
                Encryption::StartTls,
            ),
            (
                SmtpEmail,
                json!({"SMTP_SERVER": "mail", "START_TLS": false, "USE_SSL": "True"}),
                Encryption::Implicit,
            ),
            (SmtpEmail, json!({"SMTP_SERVER": "mail", "START_TLS": false}), Encryption::None),
            (SmtpEmail, json!({"SMTP_SERVER": "localhost:25"}), Encryption::None),
            (SmtpEmail, json!({"SMTP_SERVER": "localhost", "START_TLS": true}), Encryption::StartTls),
            (SmtpSms, json!({"mailserver": "mail"}), Encryption::StartTls),
            (SmtpSms, json!({"mailserver": "mail", "start_tls": "no"}), Encryption::None),
            (SmppSms, json!({"server": "smsc"}), Encryption::Implicit),
            (SmppSms, json!({"server": "smsc", "use_ssl": false}), Encryption::None),
            (SmppSms, json!({"server": "127.0.0.1"}), Encryption::None),
        ] {
            assert_eq!(Encryption::of(class, &config), expected, "{config}");
        }
    }

    #[test]
    fn a_provider_keeps_its_exception_only_for_the_same_server() {
        let stored = json!({"SMTP_SERVER": "mail", "START_TLS": false});
        for (mut config, expected) in [
            (json!({"SMTP_SERVER": "mail"}), Encryption::None),
            (json!({"SMTP_SERVER": "mail", "START_TLS": true}), Encryption::StartTls),
            (json!({"SMTP_SERVER": "mail", "USE_SSL": true}), Encryption::Implicit),
            (json!({"SMTP_SERVER": "other"}), Encryption::StartTls),
        ] {
            keep_provider_exception(ProviderClass::SmtpEmail, &mut config, &stored);
            assert_eq!(Encryption::of(ProviderClass::SmtpEmail, &config), expected, "{config}");
        }
    }

    #[test]
    fn a_database_keeps_its_mode_only_for_the_same_server() {
        let stored = [("Server", "db"), (SQL_OPTIONS, "sslmode=disable")];
        let parameters = stored.map(|(key, text)| (key.into(), Parameter::Plain(text.into()))).into();
        let stored = ResolverV1 { kind: ResolverKind::Sql, parameters, readonly: false };
        for ((key, text), expected) in [
            (("Limit", "5"), Some("sslmode=disable")),
            ((SQL_OPTIONS, "charset=utf8"), Some("charset=utf8&sslmode=disable")),
            ((SQL_OPTIONS, "ssl_mode=verify-full"), Some("ssl_mode=verify-full")),
            (("CACERTIFICATE", "PEM"), None),
            (("Server", "other"), None),
            (("Connect", "mysql://otp@other/hr"), None),
        ] {
            let mut sent = BTreeMap::from([("Server".to_owned(), "db".to_owned())]);
            sent.insert(key.to_owned(), text.to_owned());
            keep_sql_mode(&mut sent, &stored);
            assert_eq!(sent.get(SQL_OPTIONS).map(String::as_str), expected, "{key}={text}");
        }
    }
}
