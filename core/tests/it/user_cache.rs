//! Only admin requests use `user_lookup_cache`. Logins always query the resolver.

use tessera_core::context::Request;
use tessera_core::decide::admin_sign_in::recheck::RevalidateAdmin;
use tessera_core::decide::admins::session::AdminLogin;
use tessera_core::decide::directory::user::UserParams;
use tessera_core::decide::login::transaction::CheckStatus;
use tessera_core::decide::login::validate::{Check, CheckSaml, CheckSerial};
use tessera_core::decide::rights::token_selection::Selection;
use tessera_core::decision::facts::AdminSession;
use tessera_core::decision::facts::{Administrator, Question};
use tessera_core::record::{Key, RealmV1, Record};
use tessera_core::resolver::resolver_name::ResolverRef;
use tessera_core::user::Owner;
use tessera_core::user::RealmName;

use crate::state::TestState;
use crate::tokens::{alice_with_token, check_request, status_request};

fn queried_resolver(question: &Question) -> Option<&ResolverRef> {
    if let Question::UserByLogin { resolver, .. }
    | Question::UserById { resolver, .. }
    | Question::CheckPassword { resolver, .. }
    | Question::PasswordFingerprint { resolver, .. } = question
    {
        return Some(resolver);
    }
    None
}

fn state() -> TestState {
    let mut state = alice_with_token();
    state.set("user_lookup_cache.enabled", "True");
    state.set("user_lookup_cache.expiration", "600");
    let resolvers = vec![TestState::spec("staff")];
    let admins = Key::Realm(RealmName::from("linotp_admins"));
    state.put(admins, Record::Realm(std::sync::Arc::new(RealmV1 { resolvers })));
    state.questions.clear();
    state
}

fn administrator() -> Administrator {
    Administrator {
        login: "alice".to_owned(),
        lowercase_login: None,
        realm: "linotp_admins".to_owned(),
        resolver: TestState::spec("staff"),
    }
}

/// Returns the maximum cache age of each lookup that a request makes.
#[track_caller]
fn max_cache_ages<R: Request>(mut state: TestState, request: &R) -> Vec<Option<u64>> {
    let _ = state.run(request);
    let ages: Vec<Option<u64>> =
        state.questions.iter().filter_map(queried_resolver).map(|resolver| resolver.max_age).collect();
    assert!(!ages.is_empty(), "no resolver was queried");
    ages
}

#[test]
fn logins_bypass_the_cache() {
    let user = || UserParams::login("alice");
    let pass = || Some("pin000000".into());
    for ages in [
        max_cache_ages(state(), &check_request("alice", "pin000000")),
        max_cache_ages(
            state(),
            &Check { idempotency_key: Some("k".to_owned()), ..check_request("alice", "pin000000") },
        ),
        max_cache_ages(state(), &check_request("alice", "pin000000")),
        max_cache_ages(state(), &CheckSerial(Check { user: user(), pass: pass(), ..Check::default() })),
        max_cache_ages(state(), &CheckSaml(check_request("alice", "pin000000"))),
        max_cache_ages(state(), &CheckStatus { user: user(), ..status_request("1", "pin000000") }),
        max_cache_ages(state(), &AdminLogin { login: "alice".to_owned(), password: "alice-password".into() }),
        max_cache_ages(
            state(),
            &RevalidateAdmin {
                administrator: administrator(),
                session: AdminSession {
                    token: None,
                    id: String::new(),
                    owner: Owner { resolver: administrator().resolver, user_id: "".into() },
                    started_at: state().now,
                },
                credential: String::new(),
            },
        ),
    ] {
        assert!(ages.iter().all(|age| *age == Some(0)), "{ages:?}");
    }
}

#[test]
fn admin_requests_use_the_cache() {
    let mut state = state();
    state.caller.administrator = Some(administrator());
    let selection = Selection { user: UserParams::login("alice"), ..Selection::default() };
    let ages = max_cache_ages(state, &tessera_core::decide::tokens::lifecycle::Reset { selection });
    assert!(ages.iter().all(|age| *age == Some(600)), "{ages:?}");
}
