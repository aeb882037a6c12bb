use std::sync::Arc;

use super::*;
use crate::decide::admin_sign_in::recheck::{AdminStatus, RevalidateAdmin};
use crate::decide::admins::stored_session::{EndSession, is_live};
use crate::decide::cluster::bootstrap::Bootstrap;
use crate::decide::fixtures::{root_admin, state_with_admins};
use crate::decide::test_state::TestState;
use crate::decision::Refusal;
use crate::decision::facts::Answer;
use crate::record::{RealmV1, Record};
use crate::user::RealmName;

fn login(login: &str, password: &str) -> AdminLogin {
    AdminLogin { login: login.to_owned(), password: SecretText::from(password) }
}

/// Sets up an admin realm with the local administrators followed by the resolver `staff`.
fn state() -> TestState {
    let mut state = state_with_admins();
    let resolvers = vec![root_admin().resolver, TestState::spec("staff")];
    let realm = RealmName::from(ADMIN_REALM);
    state.put(Key::Realm(realm), Record::Realm(Arc::new(RealmV1 { resolvers })));
    state
}

#[test]
fn every_resolver_of_the_admin_realm_is_tried_in_order() {
    let staff = TestState::spec("staff");
    let table = [
        ("root", "toor", Some(root_admin().resolver)),
        ("root", "wrong", None),
        ("root", "", None),
        ("", "toor", None),
        ("Root", "toor", None),
        ("alice", "alice-password", Some(staff)),
        ("alice", "toor", None),
        ("alice@corp", "alice-password", None),
        ("carol", "carol-password", None),
        ("nobody", "x", None),
    ];
    for (name, password, resolver) in table {
        let mut state = state();
        let admin =
            state.run(&login(name, password)).unwrap().map(|authenticated| authenticated.administrator);
        assert_eq!(admin.as_ref().map(|admin| &admin.resolver), resolver.as_ref(), "{name} {password}");
        assert!(admin.is_none_or(|admin| admin.login == name && admin.realm == "linotp_admins"));
        let row = state.last_audit();
        assert_eq!((&*row.user, &*row.realm), (name, "linotp_admins"));
        assert_eq!(row.success, resolver.is_some());
        assert_eq!(row.administrator.is_empty(), resolver.is_none());
    }
}

#[test]
fn wrong_password_falls_through_to_next_resolver() {
    let mut state = state();
    state.add_user("staff", "root", "u7");
    let admin = state.run(&login("root", "root-password")).unwrap().unwrap();
    assert_eq!(admin.administrator.resolver, TestState::spec("staff"));
    assert_eq!(&*state.last_audit().administrator, "root@linotp_admins (staff)");
}

/// Several unresponsive resolvers delay the request by one timeout in total, not by one timeout each.
#[test]
fn admin_resolvers_are_queried_concurrently() {
    let mut state = state();
    let realm = Key::Realm(RealmName::from(ADMIN_REALM));
    let resolvers = vec![TestState::spec("staff"), root_admin().resolver, TestState::spec("guests")];
    state.put(realm, Record::Realm(Arc::new(RealmV1 { resolvers })));
    state.run(&login("alice", "alice-password")).unwrap().unwrap();
    assert_eq!(state.max_concurrent_questions, 2, "{:?}", state.questions);
}

#[test]
fn unavailable_resolver_is_audited() {
    let mut state = state();
    state.unavailable_resolvers.insert(TestState::spec("staff"));
    assert_eq!(state.run(&login("alice", "alice-password")), Ok(None));
    assert!(state.last_audit().action_detail.contains("Failed to connect to:"));
}

/// The reply time must not reveal which administrators exist.
#[test]
fn password_is_checked_even_for_unknown_local_admin() {
    let mut state = state();
    state.run(&login("nobody", "x")).unwrap();
    let hash = SecretText::from(DUMMY_HASH);
    let question = Question::VerifyPasswordHash { hash, password: SecretText::from("x") };
    assert_eq!(state.questions.first(), Some(&question));
    // The login fails even if the dummy hash matches.
    state.answers.push((question, Answer::Verdict(true)));
    assert_eq!(state.run(&login("nobody", "x")), Ok(None));
}

#[test]
fn a_session_is_stored_until_it_is_ended() {
    let mut state = state();
    let [one, other] =
        [(); 2].map(|()| state.run(&login("alice", "alice-password")).unwrap().unwrap().session);
    state.run(&EndSession(one.id.clone())).unwrap();
    assert!(!is_live(&state, &one) && is_live(&state, &other));
    assert!(!is_live(&state, &AdminSession { id: "never stored".to_owned(), ..other }));
}

#[test]
fn fingerprint_tracks_password_and_account() {
    let mut state = state();
    let fingerprint = |state: &TestState, administrator: &Administrator| {
        session_fingerprint(state, &state.keyring, b"key", administrator)
    };
    let alice = Administrator { resolver: TestState::spec("staff"), ..root_admin() };
    assert_eq!(fingerprint(&state, &alice), Some(String::new()));
    let before = fingerprint(&state, &root_admin()).unwrap();
    assert_eq!(before.len(), 16);
    let username = "root".to_owned();
    let change = super::super::local_accounts::SetAdminPassword { username, password: "another one".into() };
    state.run(&change).unwrap();
    assert!(fingerprint(&state, &root_admin()).is_some_and(|after| after != before));
    assert_eq!(fingerprint(&state, &Administrator { login: "eve".to_owned(), ..root_admin() }), None);
    assert_eq!(
        fingerprint(&state, &Administrator { resolver: TestState::spec("other"), ..root_admin() }),
        None
    );
}

fn session_of(state: &mut TestState, admin: &AuthenticatedAdmin) -> RevalidateAdmin {
    let key = [7; 32];
    let secret = state.keyring.seal(Purpose::Cluster, SIGNING_KEY_NAME, &key, [0; 12]).unwrap();
    let record = Record::ClusterSecret(Arc::new(crate::record::ClusterSecretV1 { secret }));
    state.put(Key::ClusterSecret(SIGNING_KEY_NAME.into()), record);
    RevalidateAdmin {
        administrator: admin.administrator.clone(),
        session: admin.session.clone(),
        credential: credential_fingerprint(&key, admin.credential.as_ref().unwrap()),
    }
}

#[test]
fn a_session_ends_for_good_with_its_account_or_password() {
    type Change = fn(&mut TestState, usize);
    let changes: [Change; 4] = [
        |state, index| state.directory[index].password = "another".to_owned(),
        |state, index| drop(state.directory.remove(index)),
        |state, index| Arc::make_mut(&mut state.directory[index].entry).user_id = "u99".into(),
        |state, index| Arc::make_mut(&mut state.directory[index].entry).account.is_disabled = true,
    ];
    for (number, change) in changes.into_iter().enumerate() {
        let mut state = state();
        let admin = state.run(&login("alice", "alice-password")).unwrap().unwrap();
        let session = session_of(&mut state, &admin);
        assert_eq!(state.run(&session), Ok(AdminStatus::Active(admin.credential)));
        let index = state.directory.iter().position(|user| user.entry.login == "alice").unwrap();
        change(&mut state, index);
        assert_eq!(state.run(&session), Ok(AdminStatus::Inactive), "{number}");
        assert!(!is_live(&state, &session.session), "{number}");
    }
}

#[test]
fn an_outage_ends_no_session() {
    let mut state = state();
    let admin = state.run(&login("alice", "alice-password")).unwrap().unwrap();
    let session = session_of(&mut state, &admin);
    state.unavailable_resolvers.insert(TestState::spec("staff"));
    assert!(matches!(state.run(&session), Err(Refusal::Unavailable(_))));
    assert!(is_live(&state, &session.session));
}

#[test]
fn revalidation_returns_the_canonical_login() {
    let mut state = state();
    state.add_user("staff", "eve", "u8");
    Arc::make_mut(&mut state.directory.last_mut().unwrap().entry).ignores_case = true;
    let admin = state.run(&login("eve", "eve-password")).unwrap().unwrap();
    assert_eq!(admin.administrator.lowercase_login.as_deref(), Some("eve"));
    let mut session = session_of(&mut state, &admin);
    (session.administrator.login, session.administrator.lowercase_login) = ("EVE".to_owned(), None);
    assert_eq!(state.run(&session), Ok(AdminStatus::Active(admin.credential)));
}

#[test]
fn signing_key_requires_the_cluster_key() {
    let mut state = TestState::new();
    assert_eq!(signing_key(&state, &state.keyring), Ok(None));
    state.run(&Bootstrap::default()).unwrap();
    assert_eq!(signing_key(&state, &state.keyring).unwrap().unwrap().len(), 32);
    let other = Keyring::new(state.keyring.active(), &[8; 32]);
    assert_eq!(signing_key(&state, &other), Err(SealError::Corrupt(other.active())));
}
