//! Writes an exception into each connection that 0.4.0 left unprotected by default. That release reads `sslmode=prefer`
//! and `START_TLS=false` as its own defaults, and ignores the others.
//!
//! Its nodes can write such definitions until the level rises, so the conversion is repeated until then. Meanwhile this
//! version stores none, because nobody could tell which default was meant.

use std::sync::Arc;

use super::batch::Batch;
use super::{progress, switches};
use crate::configuration::fields::transport::{self, SQL_OPTIONS, SQL_UNVERIFIED};
use crate::context::Context;
use crate::decide::sealed_fields::provider_encryption_context;
use crate::decision::Stop;
use crate::local_host::is_local;
use crate::message::provider_class::ProviderClass;
use crate::policy::forward_server::allow_unsigned;
use crate::record::{
    FORMAT_LEVEL, IndexKey, Key, Parameter, Record, ResolverKind, TokenType, TokenV1, key, token_info,
};
use crate::resolver::resolver_name::plain_text;
use crate::secret::{Purpose, SecretText};
use crate::state::{StateRead, stored_tokens};
use crate::token::radius::ALLOW_UNSIGNED;

const SETTING: &str = "RADIUS_REQUIRE_MESSAGE_AUTHENTICATOR";

#[must_use]
pub fn find(state: &dyn StateRead) -> Vec<Key> {
    // By then the setting is gone, and newer definitions mean what they say.
    if progress::is_complete(state, switches::NAME) {
        return Vec::new();
    }
    let mut keys = state.index(&IndexKey::Configuration).1;
    keys.retain(|key| matches!(key, Key::Resolver(_) | Key::Provider(..) | Key::Policy(_)));
    let tokens = stored_tokens(state, state.index(&IndexKey::TokensOfType(TokenType::Radius)).1);
    keys.extend(tokens.filter(|(_, token)| lacks_choice(token)).map(|(serial, _)| Key::Token(serial)));
    keys
}

fn lacks_choice(token: &TokenV1) -> bool {
    token_info::text(&token.info, "radius.server").is_some_and(|host| !is_local(host))
        && !token.info.contains_key(ALLOW_UNSIGNED)
}

fn is_auto(text: &str) -> bool {
    text.trim().is_empty() || text.trim().eq_ignore_ascii_case("auto")
}

fn accepted_unsigned(url: &str) -> bool {
    url.split(['?', '&'])
        .find_map(|pair| pair.strip_prefix("require_message_authenticator="))
        .is_none_or(is_auto)
}

pub(super) fn convert(cx: &mut Context<'_>, batch: &Batch) -> Result<(), Stop> {
    for key in &batch.keys {
        if let Some(record) = with_exception(cx, key)? {
            cx.view.put(key.clone(), record);
        }
    }
    Ok(())
}

/// Converts what nodes of 0.4.0 have written since the first run.
pub fn convert_again(cx: &mut Context<'_>, batch: &Batch) -> Result<(), Stop> {
    let has_risen = cx.view.get(&key::FormatLevel) == Some(FORMAT_LEVEL);
    if has_risen { Ok(()) } else { convert(cx, batch) }
}

/// Returns the record with its exception, or `None` if it needs none.
pub(crate) fn with_exception(cx: &mut Context<'_>, key: &Key) -> Result<Option<Record>, Stop> {
    if !matches!(key, Key::Resolver(_) | Key::Provider(..) | Key::Policy(_) | Key::Token(_)) {
        return Ok(None);
    }
    let had_to_sign = switches::has_text(cx.view.peek(&Key::Setting(SETTING.into())), |text| !is_auto(text));
    Ok(match (key, cx.view.get(key)) {
        (_, Some(Record::Resolver(mut resolver))) if resolver.kind == ResolverKind::Sql => {
            transport::with_sql_mode(|name| plain_text(&resolver, name), SQL_UNVERIFIED).map(|text| {
                Arc::make_mut(&mut resolver)
                    .parameters
                    .insert(SQL_OPTIONS.into(), Parameter::Plain(text.into()));
                Record::Resolver(resolver)
            })
        }
        (Key::Provider(channel, name), Some(Record::Provider(mut provider))) => {
            let identity = provider_encryption_context(*channel, name);
            // A provider that cannot be decrypted sends nothing, and must not keep the cluster closed.
            let Ok(opened) = cx.facts.keyring.open(Purpose::Provider, &identity, &provider.config) else {
                return Ok(None);
            };
            let mut config = serde_json::from_slice(&opened).unwrap_or_default();
            let class = ProviderClass::find(*channel, &provider.class);
            if class.and_then(|class| transport::waive_provider_tls(class, &mut config)).is_none() {
                return Ok(None);
            }
            let text = SecretText::new(config.to_string());
            Arc::make_mut(&mut provider).config =
                cx.seal(Purpose::Provider, &identity, text.expose().as_bytes())?;
            Some(Record::Provider(provider))
        }
        (_, Some(Record::Policy(mut policy))) if !had_to_sign => {
            let action = allow_unsigned(&policy.action, accepted_unsigned);
            (*action != *policy.action).then(|| {
                Arc::make_mut(&mut policy).action = action.into();
                Record::Policy(policy)
            })
        }
        (_, Some(Record::Token(mut token))) if !had_to_sign && lacks_choice(&token) => {
            token_info::set_text(&mut Arc::make_mut(&mut token).info, ALLOW_UNSIGNED, "1");
            Some(Record::Token(token))
        }
        _ => None,
    })
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::configuration::Configuration;
    use crate::decide::fixtures::add_policy;
    use crate::decide::system::policy::SetPolicy;
    use crate::decide::system::provider::{ProviderParams, SetProvider};
    use crate::decide::test_state::TestState;
    use crate::decision::Refusal;
    use crate::record::{Channel, PREVIOUS_LEVEL, ResolverV1};
    use crate::token::init::{Init, UpstreamParams};

    fn converted(state: &mut TestState) -> Configuration {
        state.run(&Batch::new(convert, find(state))).unwrap();
        assert_eq!(state.decide(&Batch::new(convert, find(state))).txn.writes, []);
        Configuration::load(state)
    }

    #[test]
    fn only_databases_that_rely_on_the_default_get_a_mode() {
        for (key, text, expected) in [
            ("Limit", "5", "sslmode=prefer"),
            ("conParams", "charset=utf8", "charset=utf8&sslmode=prefer"),
            ("conParams", "sslmode=require", "sslmode=require"),
            ("conParams", "unix_socket=/run/db", "unix_socket=/run/db"),
            ("Connect", "postgresql://otp@db/hr?sslrootcert=/ca.pem", ""),
            ("Connect", "postgresql://otp@localhost/hr", ""),
            ("CACERTIFICATE", "PEM", ""),
            ("Server", "127.0.0.1:5433", ""),
            ("Driver", "sqlite", ""),
        ] {
            let mut state = TestState::new();
            let pairs = [("Driver", "postgresql"), ("Server", "db.example"), (key, text)];
            let parameters =
                pairs.iter().map(|&(key, text)| (key.into(), Parameter::Plain(text.into()))).collect();
            let resolver = ResolverV1 { kind: ResolverKind::Sql, parameters, readonly: false };
            state.put(Key::Resolver("hr".into()), Record::Resolver(Arc::new(resolver)));
            let configuration = converted(&mut state);
            assert_eq!(
                plain_text(configuration.resolvers.values().next().unwrap(), SQL_OPTIONS),
                expected,
                "{text}"
            );
        }
    }

    #[test]
    fn a_mail_server_stays_in_plaintext_also_when_its_old_definition_is_saved_again() {
        for (server, expected) in [("mail.example", json!(false)), ("localhost", Value::Null)] {
            let mut state = TestState::new();
            let config = json!({"SMTP_SERVER": server, "SMTP_USER": "otp", "SMTP_PASSWORD": "hush"});
            let request = SetProvider {
                params: ProviderParams {
                    channel: Some("email".into()),
                    name: Some("post".into()),
                    managed: None,
                },
                class: Some("SMTPEmailProvider".into()),
                timeout: Some("5".into()),
                config: Some(SecretText::new(config.to_string())),
                default: false,
            };
            state.run(&request).unwrap();
            converted(&mut state);
            for _ in 0..2 {
                let provider = Configuration::load(&state).providers.into_values().next().unwrap();
                let identity = provider_encryption_context(Channel::Email, &"post".into());
                let opened = state.keyring.open(Purpose::Provider, &identity, &provider.config).unwrap();
                let stored: Value = serde_json::from_slice(&opened).unwrap();
                assert_eq!((&stored["START_TLS"], &stored["SMTP_PASSWORD"]), (&expected, &json!("hush")));
                state.run(&request).unwrap();
            }
        }
    }

    #[test]
    fn until_the_rise_only_the_previous_release_writes_definitions_that_rely_on_the_default() {
        let action = "forward_server=radius://a/?secret=hush";
        for (level, converted) in [(PREVIOUS_LEVEL, 1), (FORMAT_LEVEL, 0)] {
            let mut state = TestState::with_users();
            state.set_format_level(level);
            add_policy(&mut state, "old", "authentication", action, "*");
            assert_eq!(state.run(&Batch::new(convert_again, find(&state))).unwrap().0, converted);
            let mut save = |name: &str, action: &str| {
                let [name, scope, action, realm, user] =
                    [name, "authentication", action, "*", "*"].map(|text| Some(text.to_owned()));
                state.run(&SetPolicy { name, scope, action, realm, user, ..SetPolicy::default() })
            };
            assert_eq!(
                matches!(save("new", action), Err(Refusal::UpgradePending(_))),
                level == PREVIOUS_LEVEL
            );
            save("explicit", &format!("{action}&allow_unsigned=false")).unwrap();
        }
    }

    #[test]
    fn radius_servers_may_stay_unsigned_unless_they_had_to_sign() {
        let others = "radius://b/?require_message_authenticator=yes radius://127.0.0.1/ https://c/";
        for (setting, waiver, flag) in [("auto", "allow_unsigned=true&", Some("1")), ("yes", "", None)] {
            let mut state = TestState::new();
            let radius = UpstreamParams {
                server: Some("radius.example".into()),
                user: Some("eva".into()),
                secret: Some("hush".into()),
                ..UpstreamParams::default()
            };
            let (serial, token_type) = (Some("R".to_owned()), Some("radius".to_owned()));
            state.run(&Init { serial, token_type, radius, ..Init::default() }).unwrap();
            state.set(SETTING, setting);
            let action = |waiver| format!("forward_server=radius://a/?{waiver}encsecret=1 {others}");
            add_policy(&mut state, "old", "authentication", &action(""), "*");
            let configuration = converted(&mut state);
            assert_eq!(*configuration.policies.iter().next().unwrap().record.action, action(waiver));
            assert_eq!(token_info::text(&state.token("R").info, ALLOW_UNSIGNED), flag);
        }
    }
}
