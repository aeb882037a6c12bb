//! Names that do not exist are errors, except in LinOTP's calls.

use tessera_core::decide::system::policy::{ImportPolicy, SetPolicy};
use tessera_core::decide::system::strict::Checked;
use tessera_core::decide::users::realm::{DelRealm, SetRealm};
use tessera_core::decide::users::resolver::DelResolver;

use super::*;

fn strict<R>(request: R) -> Checked<R> {
    Checked { request, is_strict: true }
}

fn prohibition(realm: &str, user: &str) -> SetPolicy {
    let [name, scope, action, realm, user] =
        ["ban", "authorization", "authorize=false", realm, user].map(|text| Some(text.to_owned()));
    SetPolicy { name, scope, action, realm, user, ..SetPolicy::default() }
}

#[test]
fn a_policy_for_an_unknown_realm_or_resolver_is_stored_only_by_linotps_call() {
    for (realm, user, expected) in [
        ("ofice", "alice", "unknown realm 'ofice' (did you mean office?)"),
        ("*, !ofice", "alice", "unknown realm 'ofice'"),
        ("corp.example", "alice", "use the name office"),
        ("office", "*, !alice@ofice", "unknown realm 'ofice' (did you mean office?)"),
        ("office", "*, ! alice", "remove the space after the sign"),
        ("office", "alice.staf:", "unknown resolver 'staf' (did you mean staff?)"),
    ] {
        let mut state = configured();
        let item =
            json!({ "scope": "authorization", "action": "authorize=false", "realm": realm, "user": user });
        assert_rejected(&mut state, request(&json!({ "policies": { "ban": item } })), expected);
        let file =
            format!("[ban]\nscope = authorization\naction = authorize=false\nrealm = {realm}\nuser = {user}");
        let import = state.run(&ImportPolicy { file: Some(file), dry_run: true, is_strict: true }).map(drop);
        for result in [import, state.run(&strict(prohibition(realm, user))).map(drop)] {
            assert!(result.unwrap_err().to_string().contains(expected), "{expected}");
        }
        assert!(!state.last_audit().success);

        state.run(&prohibition(realm, user)).unwrap();
        state.run(&strict(SetPolicy { active: Some("False".into()), ..prohibition(realm, user) })).unwrap();
        let exported = export(&mut state);
        assert_eq!(state.run(&pruning(&exported)).unwrap().items, []);
    }
}

#[test]
fn setrealm_leads_from_any_domain_to_a_realm_that_exists() {
    for (action, is_valid) in [("setrealm=office", true), ("setrealm=ofice", false)] {
        let policy = SetPolicy { action: Some(action.into()), ..prohibition("*", "*@olddomain") };
        assert_eq!(configured().run(&strict(policy)).is_ok(), is_valid, "{action}");
    }
}

#[test]
fn unknown_and_retired_settings_are_errors() {
    let mut state = configured();
    for (key, expected) in [
        ("audit.retention_day", "(did you mean audit.retention_days?)"),
        ("prefer_first_resolver.ofice", "names a realm that does not exist"),
        ("resolver_organization.staf", "names a resolver that does not exist"),
        ("policy_action_validation", "no longer exists"),
    ] {
        assert_rejected(&mut state, request(&json!({ "settings": { key: "1" } })), expected);
        let refusal = state.run(&strict(SetConfig::Bulk([(key.to_owned(), "1".to_owned())].into())));
        assert!(refusal.unwrap_err().to_string().contains(expected), "{key}");
    }
}

#[test]
fn a_resolver_that_a_policy_depends_on_is_neither_swapped_nor_deleted() {
    let swap = |state: &TestState| {
        let sources = Configuration::load(state).sources;
        let spec = sources.keys().find(|spec| spec.as_str().ends_with(".directory")).unwrap();
        strict(SetRealm { realm: Some("office".into()), resolvers: Some(spec.to_string()) })
    };
    for (realm, user, depends) in [
        ("office", "#left", true),
        ("*", "alice.staff:", true),
        ("lab", "#left", false),
        ("office", "alice", false),
    ] {
        let mut state = configured();
        state.run(&prohibition(realm, user)).unwrap();
        if depends {
            let file = json!({ "realms": { "office": { "resolvers": ["directory"] } } });
            assert_rejected(&mut state, request(&file), "tessera resolver replace");
        }
        assert_eq!(state.run(&swap(&state)).is_err(), depends, "{realm} {user}");
        let both = request(&json!({ "realms": { "office": { "resolvers": ["staff", "directory"] } } }));
        assert_eq!(state.run(&both).is_err(), depends && user.starts_with('#'), "adding: {realm} {user}");
        assert_eq!(state.run(&swap(&state)).is_err(), depends, "in two steps: {realm} {user}");
        state.run(&DelRealm { realm: Some("office".into()) }).unwrap();
        assert_eq!(
            state.run(&swap(&state)).is_err(),
            depends && user.starts_with('#'),
            "anew: {realm} {user}"
        );
    }
    let mut state = configured();
    state.run(&prohibition("office", "cloud:")).unwrap();
    let refusal = state.run(&strict(DelResolver { resolver: Some("cloud".into()) })).unwrap_err();
    assert!(refusal.to_string().contains("policy ban would name an unknown resolver 'cloud'"), "{refusal}");
}

#[test]
fn a_public_url_with_a_path_works_only_if_it_is_already_stored() {
    let (mut state, key, url) = (cluster(), "selfservice.url", "https://example.com/otp");
    assert_rejected(&mut state, request(&json!({ "settings": { key: url } })), "only at the root of a host");
    state.set(key, url);
    set(&mut state, key, url);
    assert_eq!(Configuration::load(&state).settings.selfservice_base_url(), Some(url));
}
