//! Writes an exception into each connection that 0.4.0 left unprotected by default. That release reads `sslmode=prefer`
//! and `START_TLS=false` as its own defaults, and ignores the others.

use std::sync::Arc;

use super::batch::Batch;
use super::{progress, switches};
use crate::configuration::Configuration;
use crate::configuration::transport::{self, SQL_OPTIONS, SQL_UNVERIFIED};
use crate::context::Context;
use crate::decide::sealed_fields::provider_encryption_context;
use crate::decision::Stop;
use crate::message::provider_class::ProviderClass;
use crate::policy::forward_server::allow_unsigned;
use crate::record::{IndexKey, Key, Parameter, Record, ResolverKind, TokenType, token_info};
use crate::resolver::resolver_name::plain_text;
use crate::secret::{Purpose, SecretText};
use crate::state::StateRead;
use crate::token::radius::ALLOW_UNSIGNED;

const SETTING: &str = "RADIUS_REQUIRE_MESSAGE_AUTHENTICATOR";

pub(super) fn find(state: &dyn StateRead) -> Vec<Key> {
    // By then the setting is gone, and newer definitions mean what they say.
    if progress::is_complete(state, switches::NAME) {
        return Vec::new();
    }
    let configuration = Configuration::load(state);
    let mut keys: Vec<Key> = configuration.resolvers.keys().cloned().map(Key::Resolver).collect();
    keys.extend(configuration.providers.keys().map(|(channel, name)| Key::Provider(*channel, name.clone())));
    let stored = state.record(&Key::Setting(SETTING.into())).map(|slot| slot.record);
    if !switches::has_text(stored, |text| !is_auto(text)) {
        keys.extend(configuration.policies.iter().map(|policy| Key::Policy(policy.name.clone())));
        keys.extend(state.index(&IndexKey::TokensOfType(TokenType::Radius)).1);
    }
    keys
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
        match (key, cx.view.get(key)) {
            (_, Some(Record::Resolver(mut resolver))) if resolver.kind == ResolverKind::Sql => {
                if let Some(text) =
                    transport::with_sql_mode(|name| plain_text(&resolver, name), SQL_UNVERIFIED)
                {
                    Arc::make_mut(&mut resolver)
                        .parameters
                        .insert(SQL_OPTIONS.into(), Parameter::Plain(text.into()));
                    cx.view.put(key.clone(), Record::Resolver(resolver));
                }
            }
            (Key::Provider(channel, name), Some(Record::Provider(mut provider))) => {
                let identity = provider_encryption_context(*channel, name);
                // A provider that cannot be decrypted sends nothing, and must not keep the cluster closed.
                let Ok(opened) = cx.facts.keyring.open(Purpose::Provider, &identity, &provider.config) else {
                    continue;
                };
                let mut config = serde_json::from_slice(&opened).unwrap_or_default();
                let class = ProviderClass::find(*channel, &provider.class);
                if class.and_then(|class| transport::waive_provider_tls(class, &mut config)).is_some() {
                    let text = SecretText::new(config.to_string());
                    Arc::make_mut(&mut provider).config =
                        cx.seal(Purpose::Provider, &identity, text.expose().as_bytes())?;
                    cx.view.put(key.clone(), Record::Provider(provider));
                }
            }
            (_, Some(Record::Policy(mut policy))) => {
                let action = allow_unsigned(&policy.action, accepted_unsigned);
                if *action != *policy.action {
                    Arc::make_mut(&mut policy).action = action.into();
                    cx.view.put(key.clone(), Record::Policy(policy));
                }
            }
            (Key::Token(serial), Some(Record::Token(token)))
                if token_info::text(&token.info, "radius.server")
                    .is_some_and(|host| !transport::is_local(host))
                    && !token.info.contains_key(ALLOW_UNSIGNED) =>
            {
                let mut token = Arc::unwrap_or_clone(token);
                token_info::set_text(&mut token.info, ALLOW_UNSIGNED, "1");
                cx.view.put_token(serial, token);
            }
            _ => {}
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::decide::fixtures::add_policy;
    use crate::decide::system::provider::{ProviderParams, SetProvider};
    use crate::decide::test_state::TestState;
    use crate::record::{Channel, ResolverV1};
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
