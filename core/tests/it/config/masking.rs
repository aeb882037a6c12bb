//! Credentials in URLs and free-form values are never shown, and survive being written back.

use tessera_core::decide::config::DiffConfig;
use tessera_core::decide::system::policy::{
    ExplainPolicy, GetEffectiveRules, GetPolicy, ImportPolicy, PolicyUpdateOutcome, SetPolicy, UpdatePolicy,
};
use tessera_core::decide::system::provider::{GetProvider, ProviderParams};
use tessera_core::decide::system::settings::{ChangeSettings, GetConfig, ListSettings, SettingChange};
use tessera_core::decide::system::sinks::{ListSinks, SetSink};
use tessera_core::decide::users::resolver::GetResolvers;
use tessera_core::policy::import_export;

use super::*;

const ACTION: &str = "qrtanurl=https://app.example/cb?k=hush,otppin=1";

fn with_free_form_secrets() -> TestState {
    let (mut state, mut document) = (cluster(), site());
    document["sinks"]["hook"]["url"] = json!("https://hook.example/services/hush?x=hush");
    document["policies"]["app"] = json!({ "scope": "authentication", "realm": "*", "action": ACTION });
    document["resolvers"]["cloud"]["PROXY_URL"] = json!("http://me:hush@proxy.example");
    document["resolvers"]["people"] = json!({
        "type": "sqlresolver", "Server": "db.example", "Limit": 77, "conParams": "sslmode=require&sslpassword=hush",
    });
    document["sms_providers"]["gateway"] = json!({ "class": "HttpSMSProvider", "config": {
        "URL": "https://sms.example/hush/send?user=acme&password=hush", "PROXY": "me:hush@cache.example:3128",
        "PARAMETER": { "pwd": "hush", "from": "ACME" }, "HEADERS": { "Cookie": "hush" },
    }});
    apply(&mut state, &document).unwrap();
    state
}

#[test]
fn no_reply_or_audit_row_shows_a_credential() {
    let mut state = with_free_form_secrets();
    set(&mut state, "yubico.url", "https://yubi.example/?k=hush");
    let sms = ProviderParams { channel: Some("sms".into()), ..ProviderParams::default() };
    let (scope, action) = (Some("authentication".into()), Some("qrtanurl".into()));
    let policies = state.run(&GetPolicy::default()).unwrap();
    let file = import_export::export(policies.iter().map(AsRef::as_ref));
    for output in [
        format!("{:?}", state.run(&GetProvider(sms))),
        format!("{:?}", state.run(&ListSinks)),
        format!("{:?}", state.run(&GetResolvers)),
        format!("{:?}", state.run(&GetConfig::default())),
        format!("{:?}", state.run(&ListSettings)),
        format!("{policies:?}"),
        format!("{:?}", state.run(&ExplainPolicy { scope, action, ..ExplainPolicy::default() })),
        format!("{:?}", state.run(&GetEffectiveRules { user: UserParams::login("alice") })),
        format!("{:?}", state.run(&ImportPolicy { file: Some(file), dry_run: true, is_strict: false })),
        format!("{:?}", state.run(&DiffConfig { from: Some(0), to: None })),
        export(&mut state).to_string(),
        format!("{:?}", state.audit),
    ] {
        assert!(output.contains(MASK) && !output.contains("hush"), "{output}");
    }
}

#[test]
fn an_edited_export_keeps_credentials_unless_their_destination_changes() {
    let mut state = with_free_form_secrets();
    let edited = |state: &mut TestState, from, to| {
        serde_json::from_str::<Value>(&export(state).to_string().replace(from, to)).unwrap()
    };
    for host in ["hook.example", "app.example", "proxy.example", "db.example", "sms.example", "cache.example"]
    {
        let document = edited(&mut state, host, "other.example");
        assert_rejected(&mut state, request(&document), "connection settings have changed");
    }
    for (from, to, field) in [
        ("ACME", "Corp", "config.PARAMETER"),
        (r#""77""#, r#""78""#, "Limit"),
        (r#""enabled":true"#, r#""enabled":false"#, "enabled"),
    ] {
        let (document, secrets) = (edited(&mut state, from, to), stored_secrets(&state).concat());
        let items = apply(&mut state, &document).unwrap().items;
        assert_eq!(items[0].fields.iter().map(|field| &*field.name).collect::<Vec<_>>(), [field]);
        assert_eq!(stored_secrets(&state).concat(), secrets.replace(from, to));
    }
}

#[test]
fn forms_write_masked_values_back() {
    let mut state = with_free_form_secrets();
    let policy =
        state.run(&GetPolicy { name: Some("app".into()), ..GetPolicy::default() }).unwrap().remove(0);
    let edit = SetPolicy {
        name: Some("copy".into()),
        action: Some(policy.fields.action.replace("otppin=1", "otppin=2")),
        scope: Some("authentication".into()),
        realm: Some("lab".into()),
        ..SetPolicy::default()
    };
    state.run(&edit).unwrap();
    let expected = import_export::export([&*policy]);
    let update = UpdatePolicy { name: "app".into(), expected, replacement: Some(edit) };
    assert!(matches!(state.run(&update), Ok(PolicyUpdateOutcome::Done)));
    for name in ["app", "copy"] {
        let stored = Configuration::load(&state).policies.get(&name.into()).unwrap().record.clone();
        assert_eq!(*stored.action, ACTION.replace("otppin=1", "otppin=2"));
    }

    let (key, url) = ("remote.server", "https://otp:********@old.example/check?apikey=********");
    let change = SettingChange { key: key.into(), expected: url.into(), value: Some(url.into()) };
    state.run(&ChangeSettings { changes: vec![change] }).unwrap();
    assert_eq!(setting(&state, key).unwrap(), site()["settings"][key]);

    let ca_certificate = Some("-----BEGIN CERTIFICATE-----".into());
    let other_ca = state.run(&SetSink { name: "hook".into(), ca_certificate, ..SetSink::default() });
    assert!(other_ca.unwrap_err().to_string().contains("'url' needs its secret"));
}
