//! `config/history`, `config/diff` and `config/rollback`.

use tessera_core::decide::cluster::key_rotation::{Reseal, SwitchKey, stale_records};
use tessera_core::decide::config::DiffConfig;
use tessera_core::decide::config::RollbackTarget::{Undo, Version};
use tessera_core::decide::users::resolver::SetResolver;
use tessera_core::record::Key;
use tessera_core::secret::{KeyId, Keyring};

use super::*;

fn diff(state: &mut TestState, from: u64, to: u64) -> Vec<String> {
    lines(&state.run(&DiffConfig { from: Some(from), to: Some(to) }).unwrap().items)
}

#[test]
fn single_calls_are_recorded_unless_they_change_nothing() {
    let mut state = configured();
    for (key, value) in [
        ("DefaultOtpLen", "8"),
        ("DefaultOtpLen", "8"),
        ("radius.server", "hush-setting"),
        ("radius.server", "new"),
        ("DefaultOtpLen", "7"),
    ] {
        set(&mut state, key, value);
    }
    let page = history(&mut state);
    assert_eq!((page.oldest, page.current), (0, 4));
    assert!(page.changes[0].administrator.as_ref().unwrap().starts_with("admin@"));
    assert_eq!(
        diff(&mut state, 1, 4),
        ["settings.DefaultOtpLen value: 6 > 7", "settings.radius.server value: ******** > ********"]
    );
    assert_eq!(diff(&mut state, 2, 1), ["settings.DefaultOtpLen value: 8 > 6"]);
    for (before, version, has_more) in [(None, 4, true), (Some(4), 2, false)] {
        let page =
            state.run(&GetConfigHistory { item: Some("otplen".into()), before, limit: Some(1) }).unwrap();
        assert_eq!((page.changes[0].version, page.has_more), (version, has_more));
    }
    assert!(state.run(&DiffConfig { from: Some(u64::MAX), to: None }).is_err());
}

#[test]
fn a_value_that_was_encrypted_later_is_masked_in_earlier_changes() {
    let mut state = cluster();
    set(&mut state, "radius.server", "hush-setting");
    apply(&mut state, &site()).unwrap();
    assert_eq!(diff(&mut state, 0, 1), ["settings.radius.server value: - > ********"]);
}

#[test]
fn a_rollback_restores_secrets_after_the_old_key_is_gone() {
    let mut state = configured();
    let before = (export(&mut state), stored_secrets(&state));
    apply(&mut state, &serde_json::from_str(&site().to_string().replace("hush", "newr")).unwrap()).unwrap();

    let new_key = KeyId(9);
    state.keyring.add(new_key, &[9; 32]);
    state.run(&SwitchKey { to: new_key }).unwrap();
    state.run(&Reseal { keys: stale_records(&state, None, new_key, usize::MAX) }).unwrap();
    state.keyring = Keyring::new(new_key, &[9; 32]);
    assert_eq!(history(&mut state).current, 2);

    let empty = (export(&mut cluster()), Vec::new());
    for (version, expected, warnings) in [(1, &before, 0), (0, &empty, 0), (3, &before, 2)] {
        assert_eq!(roll_back(&mut state, Version(version)).unwrap().warnings.len(), warnings);
        assert_eq!(&(export(&mut state), stored_secrets(&state)), expected, "{version}");
    }
}

#[test]
fn undoing_one_change_never_overwrites_a_later_one() {
    let mut state = cluster();
    for (key, value) in [("a", "1"), ("b", "1"), ("a", "2")] {
        set(&mut state, key, value);
    }
    assert_fails(roll_back(&mut state, Undo(1)), "settings.a has changed again");
    assert_eq!(lines(&roll_back(&mut state, Undo(2)).unwrap().items), ["settings.b value: 1 > -"]);
    assert_eq!(roll_back(&mut state, Undo(2)).unwrap().items, []);
    assert_eq!(setting(&state, "a").unwrap(), "2");
}

#[test]
fn tokens_follow_a_resolver_back_to_its_old_name() {
    let mut state = configured();
    enroll_alice(&mut state);
    let before = export(&mut state);
    for (old, new) in [("staff", "crew"), ("crew", "team")] {
        let [name, previous_name, kind] = [new, old, "passwdresolver"].map(|text| Some(text.to_owned()));
        let parameters = [("fileName".to_owned(), "users".to_owned())].into();
        state.run(&SetResolver { name, previous_name, kind, readonly: None, parameters }).unwrap();
    }
    for (target, name) in [(Version(1), "staff"), (Undo(4), "team"), (Version(1), "staff")] {
        roll_back(&mut state, target).unwrap();
        assert_eq!(state.token("T1").owner.as_ref().unwrap().resolver, TestState::spec(name));
    }
    assert_eq!(export(&mut state), before);
}

#[test]
fn an_organization_is_rolled_back_together_with_a_rename() {
    let mut state = configured();
    let organizations = |state: &TestState| {
        ["staff", "crew"]
            .map(|name| setting(state, &format!("resolver_organization.{name}")).unwrap_or_default())
    };
    set(&mut state, "resolver_organization.staff", "corp");
    set(&mut state, "resolver_organization.crew", "leftover");
    let [name, previous_name, kind] = ["crew", "staff", "passwdresolver"].map(|text| Some(text.to_owned()));
    let parameters = [("fileName".to_owned(), "users".to_owned())].into();
    state.run(&SetResolver { name, previous_name, kind, readonly: None, parameters }).unwrap();
    for (version, expected) in [(1, ["", ""]), (2, ["corp", ""]), (3, ["corp", "leftover"])] {
        assert_eq!(organizations(&state), ["", "corp"]);
        roll_back(&mut state, Version(version)).unwrap();
        assert_eq!(organizations(&state), expected);
        roll_back(&mut state, Version(4)).unwrap();
    }
}

#[test]
fn only_the_latest_thousand_changes_are_kept() {
    let mut state = cluster();
    (1..=1002).for_each(|number| set(&mut state, "n", &number.to_string()));
    assert_eq!(history(&mut state).changes.len(), 1000);
    assert!(state.record(&Key::ConfigChange("2".into())).is_none());
    assert_fails(roll_back(&mut state, Version(1)), "versions 2 to 1002");
    roll_back(&mut state, Version(2)).unwrap();
    assert_eq!(setting(&state, "n").unwrap(), "2");
}

#[test]
fn large_changes_shorten_the_history_but_are_never_rejected() {
    let mut state = cluster();
    (10..80).for_each(|number| set(&mut state, "n", &number.to_string().repeat(32_000)));
    // Each change holds two values of 64,000 bytes, so 65 fit into 8 MiB.
    assert_eq!(history(&mut state).changes.len(), 65);

    state.run(&SetConfig::Bulk((0..17).map(|key| (key.to_string(), "x".repeat(64_000))).collect())).unwrap();
    assert_eq!(history(&mut state).changes[0].item_count, 17);
    assert_fails(roll_back(&mut state, Version(70)), "change 71 were not kept");
}
