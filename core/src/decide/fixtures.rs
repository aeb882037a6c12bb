//! Test fixtures: tokens, administrators and policies.

use std::sync::Arc;

use crate::decide::test_state::TestState;
use crate::decision::facts::Administrator;
use crate::record::{
    AdminV1, ChallengeV1, Key, Pin, PolicyV1, RealmV1, Record, ResolverKind, ResolverV1, TokenInfo,
    TokenType, TokenV1,
};
use crate::secret::Purpose;
use crate::time::UnixMillis;
use crate::user::{AdminLogin, Owner, PolicyName, RealmName, ResolverName, Serial, TransactionId, UserId};

use crate::decide::directory::user::UserParams;
use crate::decide::rights::token_selection::Selection;
use crate::decide::system::policy::SetPolicy;
use crate::resolver::resolver_name::{ADMIN_REALM, LOCAL_ADMIN_RESOLVER, spec};

/// Stores a HOTP token; the owner is `(resolver, user id)`.
pub(crate) fn add_token(state: &mut TestState, serial: &str, owner: Option<(&str, &str)>, realms: &[&str]) {
    let token = TokenV1 {
        token_type: TokenType::Hmac,
        seed: None,
        pin: Pin::Unset,
        user_pin: None,
        owner: owner.map(|(resolver, id)| owner_of(resolver, id)),
        realms: realms.iter().map(|realm| RealmName::from(*realm)).collect(),
        description: "".into(),
        digits: 6,
        count_window: 10,
        sync_window: 1000,
        fail_count_max: 10,
        active: true,
        created_at: UnixMillis::from_seconds(1_795_000_000),
        info: TokenInfo::new(),
    };
    state.put(Key::Token(Serial::from(serial)), Record::Token(Arc::new(token)));
}

/// H1 and H2 belong to alice, H3 belongs to bob, and X1 is unassigned.
pub(crate) fn state_with_four_tokens() -> TestState {
    let mut state = TestState::with_users();
    for (serial, owner) in [
        ("H1", Some(("staff", "u1"))),
        ("H2", Some(("staff", "u1"))),
        ("H3", Some(("staff", "u2"))),
        ("X1", None),
    ] {
        add_token(&mut state, serial, owner, &["corp"]);
    }
    state
}

pub(crate) fn selection(serial: &str, user: &str) -> Selection {
    Selection { user: UserParams::login(user), ..Selection::serial(serial) }
}

pub(crate) fn owner_of(resolver: &str, id: &str) -> Owner {
    Owner { resolver: TestState::spec(resolver), user_id: UserId::from(id) }
}

pub(crate) fn exists(state: &TestState, key: &Key) -> bool {
    use crate::state::StateRead;
    state.record(key).is_some()
}

pub(crate) fn token_exists(state: &TestState, serial: &str) -> bool {
    exists(state, &Key::Token(Serial::from(serial)))
}

pub(crate) fn add_challenge(state: &mut TestState, id: &str, serial: &str) {
    let challenge = ChallengeV1 {
        serial: Serial::from(serial),
        message: "".into(),
        data: "".into(),
        created_at: state.now,
        expires_at: state.now.plus_seconds(120),
        open: true,
        confirmed: None,
        received_count: 0,
        received: false,
        valid: false,
    };
    state.put(Key::Challenge(TransactionId::from(id)), Record::Challenge(Arc::new(challenge)));
}

/// Creates the admin realm, its local resolver and the administrator `root` with password `toor`.
pub(crate) fn add_admins(state: &mut TestState) {
    let resolver = ResolverV1 { kind: ResolverKind::Sql, parameters: Default::default(), readonly: true };
    state.put(Key::Resolver(ResolverName::from(LOCAL_ADMIN_RESOLVER)), Record::Resolver(Arc::new(resolver)));
    let realm = RealmV1 { resolvers: vec![spec(ResolverKind::Sql, LOCAL_ADMIN_RESOLVER)] };
    state.put(Key::Realm(RealmName::from(ADMIN_REALM)), Record::Realm(Arc::new(realm)));
    let password = state.keyring.seal(Purpose::Administrator, "root", b"hash of toor", [1; 12]).unwrap();
    state.put(Key::Admin(AdminLogin::from("root")), Record::Admin(Arc::new(AdminV1 { password })));
    state.put(Key::AdminRecovery("root".into()), super::person::administrator::FIRST_OWNER);
}

/// Returns a test state with the standard users and the administrator `root`.
pub(crate) fn state_with_admins() -> TestState {
    let mut state = TestState::with_users();
    add_admins(&mut state);
    state
}

/// Like [`state_with_admins`], with `root` as the caller.
pub(crate) fn as_root() -> TestState {
    let mut state = state_with_admins();
    state.caller.administrator = Some(root_admin());
    state
}

pub(crate) fn root_admin() -> Administrator {
    let resolver = spec(ResolverKind::Sql, LOCAL_ADMIN_RESOLVER);
    Administrator { login: "root".to_owned(), lowercase_login: None, realm: ADMIN_REALM.to_owned(), resolver }
}

/// Stores an active policy for all users.
pub(crate) fn add_policy(state: &mut TestState, name: &str, scope: &str, action: &str, realm: &str) {
    let policy =
        PolicyV1 { scope: scope.into(), action: action.into(), realm: realm.into(), ..PolicyV1::default() };
    state.put(Key::Policy(PolicyName::from(name)), Record::Policy(Arc::new(policy)));
}

/// Stores an active policy for one administrator, in all realms.
pub(crate) fn add_policy_for(state: &mut TestState, name: &str, scope: &str, action: &str, user: &str) {
    let (scope, action, user) = (scope.into(), action.into(), user.into());
    let policy = PolicyV1 { scope, action, user, realm: "*".into(), ..PolicyV1::default() };
    state.put(Key::Policy(PolicyName::from(name)), Record::Policy(Arc::new(policy)));
}

pub(crate) fn draft_policy(scope: &str, action: &str, user: &str, realm: &str) -> SetPolicy {
    let some = |text: &str| Some(text.to_owned());
    SetPolicy {
        name: some("p"),
        scope: some(scope),
        action: some(action),
        user: some(user),
        realm: some(realm),
        ..SetPolicy::default()
    }
}
