//! Files and rollbacks allow no more than the single calls do.

use tessera_core::decide::admins::local_accounts::{AddAdmin, AddAdminWithRole, RemoveAdmin};
use tessera_core::decide::admins::roles::RoleParams;
use tessera_core::decide::config::DiffConfig;
use tessera_core::decide::system::policy::GetPolicy;

use super::*;

fn policy(scope: &str, action: &str, user: &str) -> Value {
    json!({ "scope": scope, "action": action, "user": user, "realm": "*" })
}

/// Adds the help desk administrator `eve` as version 2, which makes `admin` an Owner.
fn with_roles() -> TestState {
    let mut state = configured();
    let account = AddAdmin { login: Some("eve".into()), password: Some(PASSWORD.into()) };
    state
        .run(&AddAdminWithRole {
            account,
            role: RoleParams { name: Some("helpdesk".into()), realms: None },
            password_only: false,
        })
        .unwrap();
    state
}

#[test]
fn a_limited_administrator_is_judged_by_the_rights_before_the_change() {
    let mut state = with_roles();
    enroll_alice(&mut state);
    apply(&mut state, &json!({ "policies": { "eve": policy("system", "read, write", "eve") } })).unwrap();
    set(&mut state, "DefaultOtpLen", "8");
    sign_in(&mut state, "eve");

    let scopes = ["system", "admin", "audit", "monitoring", "reporting.access", "tools"];
    let everything =
        Value::from_iter(scopes.map(|scope| (scope.replace('.', "_"), policy(scope, "*", "eve"))));
    for document in [
        json!({ "policies": everything }),
        json!({ "realms": { "linotp_admins": { "resolvers": ["LinOTP_local_admins", "staff"] } } }),
        json!({ "settings": { "DefaultOtpLen": 7 } }),
        json!({ "sinks": { "mine": { "url": "tcp://eve.example:514" } } }),
        // A right guess gets the same answer as a wrong one.
        json!({ "settings": { "radius.server": { "value": "hush-setting", "type": "password" } } }),
        json!({ "radius_clients": site()["radius_clients"] }),
    ] {
        assert_rejected(&mut state, request(&document), "requires the Owner role");
    }
    assert_fails(roll_back(&mut state, RollbackTarget::Undo(4)), "requires the Owner role");
    let mut removal = pruning(&json!({ "policies": everything }));
    removal.options = ChangeOptions { orphan_tokens: true, enforce: true, ..removal.options };
    assert_rejected(&mut state, removal, "you do not have");

    let mut document = export(&mut state);
    document["policies"]["pin"] = json!({ "scope": "authentication", "action": "otppin=1", "realm": "lab" });
    assert_eq!(state.run(&pruning(&document)).unwrap().items.len(), 1);
    assert!(
        history(&mut state)
            .changes
            .iter()
            .all(|change| change.administrator.is_none() && change.client.is_none())
    );
}

#[test]
fn only_an_owner_can_send_a_stored_forwarding_secret_to_another_server() {
    let mut state = with_roles();
    apply(&mut state, &json!({ "policies": { "eve": policy("system", "read, write", "eve") } })).unwrap();
    sign_in(&mut state, "eve");
    let policies = state.run(&GetPolicy::default()).unwrap();
    let action = &policies.iter().find(|policy| policy.name.as_str() == "forward").unwrap().record.action;
    let copy = |action: &str| json!({ "policies": { "copy": { "scope": "authentication", "realm": "lab", "action": action } } });
    let redirected = copy(&action.replace("old.example", "eve.example"));
    assert_rejected(&mut state, request(&redirected), "encsecret with a new URL");
    apply(&mut state, &copy(action)).unwrap();
    apply(&mut state, &copy("forward_server=radius://eve.example/?secret=her-own")).unwrap();
    sign_in(&mut state, "admin");
    apply(&mut state, &redirected).unwrap();
}

#[test]
fn the_lockout_check_judges_the_final_policies() {
    let mut state = cluster();
    for (action, user) in [("read", "admin"), ("*", "nobody")] {
        let document = json!({ "policies": { "a": policy("system", action, user) } });
        assert_rejected(&mut state, request(&document), "lock themselves out");
    }
    let both =
        json!({ "policies": { "a": policy("system", "read", "eve"), "b": policy("system", "*", "admin") } });
    apply(&mut state, &both).unwrap();
    assert_rejected(
        &mut state,
        pruning(&json!({ "policies": { "a": both["policies"]["a"] } })),
        "lock themselves out",
    );
}

#[test]
fn roles_are_not_removed_by_accident() {
    let mut state = with_roles();
    assert_eq!(state.run(&pruning(&site())).unwrap().items, []);
    let target = RollbackTarget::Version(1);
    let options = ChangeOptions { enforce: true, ..ChangeOptions::default() };
    assert_fails(state.run(&RollbackConfig { target, options }), "would open it to local administrator eve");

    let mut document = export(&mut state);
    document["policies"].as_object_mut().unwrap().retain(|name, _| !name.starts_with("role_helpdesk"));
    assert_eq!(state.run(&pruning(&document)).unwrap().items.len(), 1);
    state.run(&RemoveAdmin { username: "eve".into() }).unwrap();
    state.run(&RollbackConfig { target, options }).unwrap();
    assert_eq!(export(&mut state), export(&mut configured()));
}

#[test]
fn a_managed_provider_stays_hidden_and_needs_its_password() {
    let mut state = cluster();
    let mut document = json!({ "email_providers": { "a": mail_provider() } });
    let unprotected = request(&document);
    document["email_providers"]["a"]["managed"] = json!("hush-managed");
    apply(&mut state, &document).unwrap();
    document["email_providers"]["a"]["timeout"] = json!(3);
    apply(&mut state, &document).unwrap();

    let exported = export(&mut state);
    let output = format!("{exported} {:?}", state.run(&DiffConfig { from: Some(0), to: None }).unwrap());
    assert!(!output.contains("mail.example") && !output.contains("hush"), "{output}");
    assert_eq!(apply(&mut state, &exported).unwrap().items, []);
    assert_rejected(&mut state, unprotected, "is managed");
    assert_fails(roll_back(&mut state, RollbackTarget::Version(1)), "is managed");
}

#[test]
fn a_forwarding_secret_cannot_be_read_by_moving_it() {
    let mut state = configured();
    let stored = |state: &TestState| {
        Configuration::load(state).policies.get(&"forward".into()).unwrap().record.action.to_string()
    };
    let sealed = stored(&state).rsplit_once('?').unwrap().1.trim_end_matches(['"', '\'']).to_owned();
    let moved = policy("authentication", "smstext=https://u@old.example/check?secret=********", "*");
    assert_rejected(&mut state, request(&json!({ "policies": { "forward": moved } })), "needs its secret");
    for action in
        [format!("forward_server=no-scheme?{sealed}"), format!("forward_server='radius://a/?b,c&{sealed}'")]
    {
        let document = json!({ "policies": { "forward": policy("authentication", &action, "*") } });
        let report = apply(&mut state, &document).unwrap();
        let output = format!("{report:?} {} {}", export(&mut state), stored(&state));
        assert!(!output.contains("hush"), "{output}");
    }
}
