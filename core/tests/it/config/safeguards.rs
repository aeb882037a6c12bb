//! Deleting, pruning and rolling back never make a cluster weaker than a new one, and never delete data.

use tessera_core::decide::system::self_enrollment::SetSelfEnrollment;
use tessera_core::decide::system::settings::{ConfigView, DelConfig, GetConfig};
use tessera_core::settings;

use super::*;

const RETENTION: [(&str, &str); 5] = [
    ("audit.retention_rows", "0"),
    ("audit.retention_days", "400"),
    ("undo.retention_days", "90"),
    ("undo.max_changes", "900000"),
    ("leavers.remove_after", "0"),
];

fn exemption(login: &str) -> Value {
    json!({ "scope": "authentication", "action": "mfa_login=false", "realm": "linotp_admins", "user": login })
}

fn has_policy(state: &TestState, name: &str) -> bool {
    Configuration::load(state).policies.get(&name.into()).is_some()
}

#[test]
fn each_operation_leads_back_to_a_new_cluster() {
    let new = export(&mut cluster());
    let weakened = [
        ("PassOnUserNoToken", "True"),
        ("remote.verify_ssl_certificate", "False"),
        ("DefaultMaxFailCount", "99"),
    ];
    let operations: [fn(&mut TestState); 3] = [
        |state| {
            for spec in settings::all() {
                state.run(&DelConfig { key: Some(spec.key.to_owned()) }).unwrap();
            }
        },
        |state| drop(state.run(&pruning(&json!({ "settings": { "PrependPin": true } }))).unwrap()),
        |state| drop(roll_back(state, RollbackTarget::Version(0)).unwrap()),
    ];
    for operation in operations {
        let mut state = cluster();
        for (key, value) in weakened {
            set(&mut state, key, value);
        }
        operation(&mut state);
        assert_eq!(export(&mut state), new);
    }
}

#[test]
fn retention_changes_only_by_name() {
    let mut state = configured();
    for (key, value) in RETENTION {
        set(&mut state, key, value);
    }
    assert_eq!(state.run(&pruning(&site())).unwrap().items, []);
    let report = roll_back(&mut state, RollbackTarget::Version(1)).unwrap();
    assert_eq!((report.items, report.warnings.len()), (Vec::new(), RETENTION.len()));
    apply(&mut state, &json!({ "settings": { "audit.retention_rows": 5 } })).unwrap();
    assert_eq!(Configuration::load(&state).settings.audit_retention().rows, Some(5));
}

#[test]
fn pruning_keeps_what_tessera_wrote_unless_the_file_manages_it() {
    let mut state = configured();
    let own = |scope, action| json!({ "scope": scope, "action": action, "realm": "*" });
    state.run(&SetSelfEnrollment { enabled: true, ..SetSelfEnrollment::default() }).unwrap();
    let policies = json!({ "plugin": exemption("plugin"), "self_enrollment_passkeys": own("enrollment", "fido2_rp_id=otp.example") });
    apply(&mut state, &json!({ "policies": policies })).unwrap();
    let mut document = site();
    state.run(&pruning(&document)).unwrap();
    assert!(!has_policy(&state, "self_enrollment"));
    for (kept, replacement) in [
        ("self_enrollment_portal", own("selfservice", "mfa_login, history")),
        ("self_enrollment_passkeys", own("enrollment", "fido2_rp_id=example.com")),
        ("plugin", exemption("other")),
    ] {
        assert!(has_policy(&state, kept), "{kept}");
        document["policies"][format!("own_{kept}")] = replacement;
        state.run(&pruning(&document)).unwrap();
        assert!(!has_policy(&state, kept), "{kept}");
    }
}

#[test]
fn a_rollback_restores_no_exemption() {
    let mut state = cluster();
    let exempt =
        apply(&mut state, &json!({ "policies": { "plugin": exemption("plugin") } })).unwrap().version;
    roll_back(&mut state, RollbackTarget::Undo(exempt)).unwrap();
    let warnings = roll_back(&mut state, RollbackTarget::Version(exempt)).unwrap().warnings;
    assert!(!has_policy(&state, "plugin") && warnings.concat().contains("is not restored"), "{warnings:?}");
}

#[test]
fn a_file_exempts_an_existing_account_only_if_that_is_enforced() {
    let mut state = cluster();
    let file = json!({ "policies": { "old": exemption("admin") } });
    assert_rejected(&mut state, request(&file), "administrator admin sign in without a token");
    let enforced = ApplyConfig {
        options: ChangeOptions { enforce: true, ..ChangeOptions::default() },
        ..request(&file)
    };
    state.run(&enforced).unwrap();
    assert_eq!(apply(&mut state, &file).unwrap().items, []);
}

#[test]
fn get_config_shows_the_value_in_effect() {
    let mut state = cluster();
    for (key, stored, shown) in
        [("remote.verify_ssl_certificate", "enabled", "True"), ("audit.retention_rows", "", "0")]
    {
        state.set(key, stored);
        let reply = state.run(&GetConfig { key: Some(key.to_owned()), has_other_parameters: false });
        assert_eq!(reply, Ok(ConfigView::SingleEntry(key.to_owned(), Some(shown.to_owned()))));
    }
}
