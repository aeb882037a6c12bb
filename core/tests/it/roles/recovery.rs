//! `tessera admin recover` gets an Owner back in, whatever locked them out.

use tessera_core::decide::admins::recovery::{RecoverAdmin, RecoveredAdmin};
use tessera_core::decide::system::doctor::CheckConfiguration;
use tessera_core::record::{Key, PolicyV1, Record};

use super::*;

const NEW_PASSWORD: &str = "kettle moss";

fn recover(state: &mut TestState, login: &str) -> RecoveredAdmin {
    state.caller.administrator = None;
    state.run(&RecoverAdmin { login: login.into(), password: NEW_PASSWORD.into() }).unwrap()
}

fn password_suffices(state: &mut TestState, login: &str, password: &str) -> bool {
    state.caller.administrator = None;
    let Some(admin) = state.run(&AdminLogin { login: login.into(), password: password.into() }).unwrap()
    else {
        return false;
    };
    let request = SecondFactor { administrator: admin.administrator.clone(), otp: None, transaction: None };
    let result = state.run(&request).unwrap();
    state.caller.administrator = Some(admin.administrator);
    matches!(result, SecondFactorResult::NotNeeded(_))
}

fn acts_as_owner(state: &mut TestState, password: &str) -> bool {
    password_suffices(state, "admin", password) && add(state, "new", role("owner", "*")).is_ok()
}

fn store_policy(state: &mut TestState, scope: &str, action: &str, user: &str) {
    let [scope, action, user, realm] = [scope, action, user, "linotp_admins"].map(Into::into);
    let policy = PolicyV1 { scope, action, user, realm, ..PolicyV1::default() };
    state.put(Key::Policy("lockout".into()), Record::Policy(Arc::new(policy)));
}

#[test]
fn every_kind_of_lockout_ends() {
    let lockouts: [fn(&mut TestState); 9] = [
        |_| {},
        |state| store_policy(state, "authorization", "authorize=false", "admin"),
        |state| store_policy(state, "authorization", "authorize", "nobody"),
        |state| store_policy(state, "system", "read, write", "nobody"),
        |state| store_policy(state, "system", "read, write", "un:parsable"),
        |state| state.add_realm("linotp_admins", &["staff"]),
        |state| state.delete(Key::Admin("admin".into())),
        |state| {
            add(state, "eve", role("owner", "*")).unwrap();
            enroll(state, "EVE", "eve@linotp_admins").unwrap();
            assign(state, &Holder::Local("admin".into()), "auditor", "*").unwrap();
        },
        |state| {
            add(state, "eve", role("owner", "*")).unwrap();
            enroll(state, "EVE", "eve@linotp_admins").unwrap();
            remove_admin(state, "admin").unwrap();
        },
    ];
    for (number, lock_out) in lockouts.into_iter().enumerate() {
        let mut state = cluster();
        enroll(&mut state, "PHONE", "admin@linotp_admins").unwrap();
        lock_out(&mut state);
        assert!(!acts_as_owner(&mut state, LOCAL_PASSWORD), "{number}");
        recover(&mut state, "admin");
        assert!(
            !state.token("PHONE").active && !password_suffices(&mut state, "admin", LOCAL_PASSWORD),
            "{number}"
        );
        assert!(acts_as_owner(&mut state, NEW_PASSWORD), "{number}");
    }
}

#[test]
fn the_grace_period_covers_one_account_until_it_has_a_token() {
    let endings: [fn(&mut TestState); 3] = [
        |state| state.now = state.now.plus_seconds(3600),
        |state| enroll(state, "NEW", "admin@linotp_admins").unwrap(),
        |state| {
            as_local(state, "eve");
            enroll(state, "EVE", "eve@linotp_admins").unwrap();
            remove_admin(state, "admin").unwrap();
            state
                .run(&AddAdmin { login: Some("admin".into()), password: Some(NEW_PASSWORD.into()) })
                .unwrap();
        },
    ];
    for end in endings {
        let mut state = cluster();
        add(&mut state, "eve", role("owner", "*")).unwrap();
        recover(&mut state, "admin");
        assert!(!password_suffices(&mut state, "eve", LOCAL_PASSWORD));
        assert!(password_suffices(&mut state, "admin", NEW_PASSWORD));
        end(&mut state);
        assert!(!password_suffices(&mut state, "admin", NEW_PASSWORD));
    }
}

#[test]
fn a_lost_phone_is_disabled() {
    let mut state = cluster();
    enroll(&mut state, "PHONE", "admin@linotp_admins").unwrap();
    let RecoveredAdmin { is_new, disabled_tokens, .. } = recover(&mut state, "admin");
    assert_eq!((is_new, disabled_tokens), (false, vec!["PHONE".into()]));
    assert!(acts_as_owner(&mut state, NEW_PASSWORD));
}

#[test]
fn the_doctor_warns_while_one_token_is_the_only_way_in() {
    let mut state = cluster();
    let warns = |state: &mut TestState| {
        let findings = state.run(&CheckConfiguration).unwrap();
        findings.iter().any(|finding| finding.code == "no_spare_owner_token" && finding.names == ["admin"])
    };
    assert!(!warns(&mut state));
    enroll(&mut state, "PHONE", "admin@linotp_admins").unwrap();
    add(&mut state, "eve", role("helpdesk", "*")).unwrap();
    enroll(&mut state, "EVE", "eve@linotp_admins").unwrap();
    assert!(warns(&mut state));
    assign(&mut state, &Holder::Local("eve".into()), "owner", "*").unwrap();
    assert!(!warns(&mut state));
    state.change_token("EVE", |token| token.active = false);
    assert!(warns(&mut state));
}
