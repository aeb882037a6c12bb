//! Tests for the configuration history and for configuration files.

mod apply;
mod guards;
mod guests;
mod history;
mod masking;
mod safeguards;
mod settings;
mod strict;
mod typed_settings;
mod words;

use serde_json::{Value, json};
use tessera_core::configuration::Configuration;
use tessera_core::decide::admins::session::AdminLogin;
use tessera_core::decide::cluster::bootstrap::Bootstrap;
use tessera_core::decide::config::{
    ApplyConfig, ChangeOptions, ConfigHistory, ConfigItemDiff, ConfigReport, ExportConfig, GetConfigHistory,
    RollbackConfig, RollbackTarget,
};
use tessera_core::decide::directory::user::UserParams;
use tessera_core::decide::system::settings::SetConfig;
use tessera_core::decision::Refusal;
use tessera_core::record::IndexKey;
use tessera_core::secret::SecretText;
use tessera_core::state::StateRead;
use tessera_core::token::init::{Init, SeedSource};

use crate::state::TestState;

const PASSWORD: &str = "long enough";
const MASK: &str = "********";

/// Returns a new cluster in which `admin` is signed in.
fn cluster() -> TestState {
    let mut state = TestState::new().without_callers();
    state.delete(tessera_core::record::Key::FormatLevel);
    state.run(&Bootstrap { admin: Some(("admin".into(), PASSWORD.into())), ..Bootstrap::default() }).unwrap();
    state.delete(tessera_core::record::Key::Policy("self_enrollment_portal".into()));
    state.add_user("staff", "alice", "u1");
    sign_in(&mut state, "admin");
    state
}

/// Returns a cluster whose version 1 is [`site`].
fn configured() -> TestState {
    let mut state = cluster();
    apply(&mut state, &site()).unwrap();
    state
}

/// Has every kind of item. Every secret contains `hush`.
fn site() -> Value {
    json!({
        "settings": {
            "DefaultMaxFailCount": 5,
            "DefaultRealm": "office",
            "totp": { "timeStep": 60 },
            "radius.server": { "value": "hush-setting", "type": "password" },
            "remote.server": "https://otp:hush,url@old.example/check?apikey=hush-query",
        },
        "resolvers": {
            "staff": { "type": "passwdresolver", "fileName": "users", "content": "alice:hush-hash:1:1:::" },
            "cloud": { "type": "scimresolver", "URL": "https://id.example/scim/v2", "SECRET": "hush-bearer" },
            "directory": {
                "type": "ldapresolver", "LDAPURI": "ldaps://dc.example", "LDAPBASE": "dc=example", "BINDDN": "cn=otp",
                "BINDPW": "hush-bind", "LOGINNAMEATTRIBUTE": "uid", "LDAPFILTER": "(uid=%s)", "LDAPSEARCHFILTER": "(uid=*)",
                "USERINFO": { "username": "uid" },
            },
        },
        "realms": { "Office": { "resolvers": ["staff"] }, "lab": { "resolvers": ["directory"] } },
        "realm_aliases": { "corp.example": "office" },
        "email_providers": {
            "a": mail_provider(),
            "b": mail_provider(),
        },
        "policies": {
            "forward": {
                "scope": "authentication", "realm": "lab",
                "action": "forward_server=radius://old.example/?secret=hush%2Cradius https://u:hush-http@old.example/check",
            },
            "mail": { "scope": "authentication", "realm": "*", "action": ["otppin=1", "email_provider=b"] },
        },
        "sinks": {
            "siem": { "url": "tls://siem.example:6514", "format": "cef", "types": ["login.*"], "realms": ["office"] },
            "hook": {
                "url": "https://hook.example/in", "secret": "whsec_hush0123456789abcdef0123456789ab",
                "authorization": "Bearer hush-hook",
            },
        },
        "radius_clients": {
            "vpn": { "addresses": ["192.0.2.1"], "secret": "hush-0123456789ab", "realm": "office" },
            "wifi": { "addresses": ["192.0.2.2"], "secret": "hush-ba9876543210", "record_accounting": true },
        },
    })
}

fn mail_provider() -> Value {
    json!({
        "class": "linotp.provider.emailprovider.SMTPEmailProvider",
        "config": { "SMTP_SERVER": "mail.example", "SMTP_USER": "otp", "SMTP_PASSWORD": "hush-smtp" },
    })
}

fn sign_in(state: &mut TestState, login: &str) {
    let session = state.run(&AdminLogin { login: login.into(), password: PASSWORD.into() });
    state.caller.administrator = Some(session.unwrap().unwrap().administrator);
}

fn request(document: &Value) -> ApplyConfig {
    ApplyConfig { document: SecretText::new(document.to_string()), ..ApplyConfig::default() }
}

fn pruning(document: &Value) -> ApplyConfig {
    ApplyConfig { prune: true, ..request(document) }
}

fn apply(state: &mut TestState, document: &Value) -> Result<ConfigReport, Refusal> {
    state.run(&request(document))
}

fn export(state: &mut TestState) -> Value {
    state.run(&ExportConfig { short: false }).unwrap()
}

fn roll_back(state: &mut TestState, target: RollbackTarget) -> Result<ConfigReport, Refusal> {
    state.run(&RollbackConfig { target, options: ChangeOptions::default() })
}

fn history(state: &mut TestState) -> ConfigHistory {
    state.run(&GetConfigHistory { limit: Some(usize::MAX), ..GetConfigHistory::default() }).unwrap()
}

fn set(state: &mut TestState, key: &str, value: &str) {
    state.run(&SetConfig::Bulk([(key.to_owned(), value.to_owned())].into())).unwrap();
}

fn setting(state: &TestState, key: &str) -> Option<String> {
    Configuration::load(state).settings.text(key).map(str::to_owned)
}

fn enroll_alice(state: &mut TestState) {
    let seed = SeedSource { provided: None, generate: true };
    state
        .run(&Init { serial: Some("T1".into()), seed, user: UserParams::login("alice"), ..Init::default() })
        .unwrap();
}

/// Decrypts the stored secrets, independently of the code under test.
fn stored_secrets(state: &TestState) -> Vec<String> {
    let mut secrets = Vec::new();
    for key in state.index(&IndexKey::Configuration).1 {
        let record = state.record(&key).unwrap().record;
        let visited = record.reseal(&key, &mut |purpose, identity, sealed| {
            secrets.push(
                String::from_utf8(state.keyring.open(purpose, identity, sealed).unwrap().to_vec()).unwrap(),
            );
            Ok::<_, ()>(None)
        });
        visited.unwrap();
    }
    secrets
}

fn lines(items: &[ConfigItemDiff]) -> Vec<String> {
    let text = |value: &Option<String>| value.clone().unwrap_or_else(|| "-".to_owned());
    let fields = items.iter().flat_map(|item| item.fields.iter().map(move |field| (&item.item, field)));
    fields
        .map(|(item, field)| {
            format!("{item} {}: {} > {}", field.name, text(&field.before), text(&field.after))
        })
        .collect()
}

/// Asserts that a request and its dry run both fail, and write nothing.
#[track_caller]
fn assert_rejected(state: &mut TestState, mut request: ApplyConfig, expected: &str) {
    for dry_run in [true, false] {
        request.options.dry_run = dry_run;
        let decision = state.decide(&request);
        assert_fails(decision.reply, expected);
        assert_eq!(decision.txn.writes, []);
    }
}

#[track_caller]
fn assert_fails(result: Result<ConfigReport, Refusal>, expected: &str) {
    let message = result.expect_err(expected).to_string();
    assert!(message.contains(expected) && !message.contains("hush"), "expected '{expected}': {message}");
}

#[test]
fn a_declared_key_keeps_its_role_when_it_prunes_with_a_file_that_has_roles() {
    use tessera_core::decide::admins::api_key::{DeclareApiKey, VerifiedApiKey};
    use tessera_core::decide::admins::roles::{RoleHolder, RoleParams, SetRole};

    let mut state = cluster();
    let holder = RoleHolder { username: Some("admin".into()), ..RoleHolder::default() };
    state.run(&SetRole { holder, role: RoleParams { name: Some("owner".into()), realms: None } }).unwrap();
    let file = json!({ "policies": export(&mut state)["policies"] });
    let key = format!("tsk.jobs.{}", "a".repeat(32));
    state.caller.administrator = None;
    state.run(&DeclareApiKey::new(&key.as_str().into(), &["system".to_owned()]).unwrap()).unwrap();
    state.caller.administrator = VerifiedApiKey::verify(&state, &key, state.now).map(|key| key.administrator);
    for _ in 0..2 {
        assert_eq!(lines(&state.run(&pruning(&file)).unwrap().items), [""; 0]);
    }
}
