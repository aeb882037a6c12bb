use super::*;
use crate::context::Request;
use crate::decide::directory::user::UserParams;
use crate::decide::fixtures::{add_policy, add_token, owner_of};
use crate::decide::leavers::plan::FindCandidates;
use crate::decide::test_state::TestState;
use crate::decide::tokens::lifecycle::Assign;
use crate::decision::Stop;
use crate::record::{Parameter, ResolverKind, ResolverV1};

const UUID: &str = "f81d4fae-7dec-11d0-a765-00a0c91e6bf6";

struct Run<F>(F);

impl<T: Send, F: Fn(&mut Context<'_>) -> T + Send + Sync> Request for Run<F> {
    type Reply = T;

    fn decide(&self, cx: &mut Context<'_>) -> Result<T, Stop> {
        Ok(self.0(cx))
    }
}

fn run<T: Send>(state: &mut TestState, step: impl Fn(&mut Context<'_>) -> T + Send + Sync) -> T {
    state.run(&Run(step)).unwrap()
}

fn user(resolver: &str, id: &str, login: &str) -> KnownUser {
    let entry = UserEntry::new(id.into(), login.to_owned(), BTreeMap::new());
    KnownUser::new(Arc::new(entry), owner_of(resolver, id), "corp".into(), login)
}

fn sign_in(state: &mut TestState, user: &KnownUser) -> String {
    claim(run(state, |cx| assign(cx, user)))
}

/// The value was computed with Python's `hmac`.
#[test]
fn the_subject_of_a_uuid_depends_on_no_key() {
    let mut state = TestState::with_users();
    for login in ["bob", "robert"] {
        assert_eq!(sign_in(&mut state, &user("staff", UUID, login)), "d7a9382e301a133d10e8f3fe4e4f3749");
        run(&mut state, |cx| follow_departure(cx, &owner_of("staff", UUID)));
        run(&mut state, |cx| follow_deleted_resolver(cx, &TestState::spec("staff")));
    }
}

#[test]
fn a_reused_id_never_returns_to_an_earlier_subject() {
    let mut state = TestState::with_users();
    let subjects =
        ["alice", "bob", "alice", "bob"].map(|login| sign_in(&mut state, &user("staff", "u1", login)));
    assert_eq!(BTreeSet::from(subjects).len(), 4);
}

/// Signs in with the token H1.
fn sign_in_with_token(state: &mut TestState, user: &KnownUser) -> String {
    let token = state.token("H1");
    run(state, |cx| confirm_holder(cx, user, &"H1".into(), &token));
    sign_in(state, user)
}

fn alice_named(surname: &str) -> KnownUser {
    let attributes = BTreeMap::from([("surname".to_owned(), surname.to_owned())]);
    let entry = Arc::new(UserEntry::new("u1".into(), "alice".to_owned(), attributes));
    KnownUser { entry, ..user("staff", "u1", "alice") }
}

#[test]
fn a_lost_record_of_a_reusable_id_does_not_come_back() {
    let (mut state, alice) = (TestState::with_users(), user("staff", "u1", "alice"));
    let lost = run(&mut state, |cx| {
        let id = assign(cx, &alice);
        let keys: Vec<_> = cx.view.written_keys().cloned().collect();
        for key in &keys {
            cx.view.discard_write(key);
        }
        id
    });
    assert_ne!(sign_in(&mut state, &alice), claim(lost));
}

#[test]
fn the_leavers_job_doubts_missing_accounts_with_and_without_tokens() {
    let mut state = TestState::with_users();
    add_token(&mut state, "H1", Some(("staff", "u8")), &["corp"]);
    let users = [("u1", "alice"), ("u8", "dave"), ("u9", "erin"), (UUID, "fred")]
        .map(|(id, login)| user("staff", id, login));
    for user in &users {
        sign_in(&mut state, user);
    }
    for batch in state.run(&FindCandidates { approved: None }).unwrap().0.departures {
        assert_eq!(state.run(&batch), Ok(true));
    }
    assert_eq!(
        users.map(|user| run(&mut state, |cx| current(cx, &user)).is_some()),
        [true, false, false, true]
    );
}

#[test]
fn a_token_assigned_to_the_next_holder_of_its_id_proves_nothing() {
    let (mut state, alice) = (TestState::with_users(), user("staff", "u1", "alice"));
    add_token(&mut state, "H1", Some(("staff", "u1")), &["corp"]);
    let params = UserParams { user: "alice".into(), ..UserParams::default() };
    let request = Assign { serials: vec!["H1".to_owned()], user: params, pin: None };
    let first = sign_in(&mut state, &alice);
    for is_kept in [true, false] {
        assert_eq!(state.run(&request), Ok(1));
        assert_eq!(sign_in_with_token(&mut state, &alice) == first, is_kept);
        run(&mut state, |cx| follow_departure(cx, &alice.owner));
    }
}

#[test]
fn a_new_name_keeps_the_subject_only_if_an_earlier_token_comes_first() {
    for is_looked_up in [true, false] {
        let mut state = TestState::with_users();
        add_token(&mut state, "H1", Some(("staff", "u1")), &["corp"]);
        let first = sign_in(&mut state, &alice_named("Adams"));
        assert_eq!(sign_in_with_token(&mut state, &alice_named("Baker")), first);
        for (surname, is_kept) in [("BAKER", true), ("Clark", false)] {
            let alice = alice_named(surname);
            run(&mut state, |cx| {
                follow_new_token(cx, &[&alice.owner], is_looked_up.then_some(&*alice.entry));
            });
            assert_eq!(sign_in_with_token(&mut state, &alice) == first, is_kept);
        }
    }
}

#[test]
fn single_sign_on_does_not_vouch_for_a_new_name() {
    let (mut state, newcomer) = (TestState::with_users(), alice_named("Baker"));
    add_token(&mut state, "H1", Some(("staff", "u1")), &["corp"]);
    let (first, token) = (sign_in(&mut state, &alice_named("Adams")), state.token("H1"));
    run(&mut state, |cx| {
        cx.login.is_single_sign_on = true;
        confirm_holder(cx, &newcomer, &"H1".into(), &token);
    });
    run(&mut state, |cx| follow_assignment(cx, &newcomer));
    assert_ne!(sign_in(&mut state, &newcomer), first);
}

#[test]
fn a_migration_keeps_the_targets_subject_unless_it_is_in_doubt() {
    for (source_has_subject, has_left) in [(true, false), (false, false), (true, true), (false, true)] {
        let (mut state, old, new) =
            (TestState::with_users(), user("staff", "u1", "alice"), user("guests", "7", "alice"));
        add_token(&mut state, "H1", Some(("staff", "u1")), &["corp"]);
        let first = sign_in(&mut state, &new);
        if source_has_subject {
            sign_in(&mut state, &old);
        }
        if has_left {
            run(&mut state, |cx| follow_departure(cx, &new.owner));
        }
        let ids = BTreeMap::from([(UserId::from("u1"), UserId::from("7"))]);
        let resolvers = (&old.owner.resolver, &new.owner.resolver);
        run(&mut state, |cx| follow_migration(cx, resolvers, std::slice::from_ref(&old.entry), &ids));
        state.change_token("H1", |token| token.owner = Some(new.owner.clone()));
        assert_eq!(sign_in_with_token(&mut state, &new) != first, has_left);
    }
}

#[test]
fn redundant_resolvers_agree() {
    let mut state = TestState::with_users();
    let first = sign_in(&mut state, &user("staff", "u1", "alice"));
    let copy = user("copy", "u1", "alice");
    assert_eq!(
        sign_in(&mut state, &KnownUser { aliases: vec![owner_of("staff", "u1")], ..copy.clone() }),
        first
    );
    assert_eq!(sign_in(&mut state, &copy), first);
    assert_ne!(sign_in(&mut state, &user("guests", "u1", "alice")), first);
}

#[test]
fn a_code_sent_to_the_directorys_number_proves_no_earlier_holder() {
    let (mut state, alice) = (TestState::with_users(), user("staff", "u1", "alice"));
    add_token(&mut state, "S1", Some(("staff", "u1")), &["corp"]);
    state.change_token("S1", |token| token.token_type = TokenType::Sms);
    let (first, token) = (sign_in(&mut state, &alice), state.token("S1"));
    for is_kept in [true, false] {
        run(&mut state, |cx| follow_departure(cx, &alice.owner));
        run(&mut state, |cx| confirm_holder(cx, &alice, &"S1".into(), &token));
        assert_eq!(sign_in(&mut state, &alice) == first, is_kept);
        add_policy(&mut state, "dynamic", "authentication", "sms_dynamic_mobile_number", "*");
    }
}

#[test]
fn a_migration_carries_swapped_ids_and_doubts() {
    let (mut state, spec) = (TestState::with_users(), TestState::spec("staff"));
    let before = [("1", "alice"), ("2", "bob"), ("3", "carol")]
        .map(|(id, login)| sign_in(&mut state, &user("staff", id, login)));
    let moves = [("1", "2", "alice"), ("2", "1", "bob"), ("3", UUID, "dave")];
    let entries = moves.map(|(id, _, login)| user("staff", id, login).entry);
    let ids = BTreeMap::from(moves.map(|(old, new, _)| (UserId::from(old), UserId::from(new))));
    run(&mut state, |cx| follow_migration(cx, (&spec, &spec), &entries, &ids));
    let after = moves.map(|(_, id, login)| sign_in(&mut state, &user("staff", id, login)));
    assert_eq!(after[..2], before[..2]);
    assert_ne!(after[2], before[2]);
}

#[test]
fn names_are_not_accepted_as_ids() {
    for (kind, key, value, is_accepted) in [
        (ResolverKind::Ldap, "UIDTYPE", "entryUUID", true),
        (ResolverKind::Ldap, "UIDTYPE", "dn", false),
        (ResolverKind::Ldap, "LOGINNAMEATTRIBUTE", "uid", false),
        (ResolverKind::Sql, "Map", r#"{"userid": "id", "username": "login"}"#, true),
        (ResolverKind::Sql, "Map", r#"{"userid": "login", "username": "login"}"#, false),
    ] {
        let parameters = BTreeMap::from([(key.into(), Parameter::Plain(value.into()))]);
        let problem = resolver_problem("staff", &ResolverV1 { kind, parameters, readonly: false });
        assert_eq!(problem.is_none(), is_accepted, "{value}");
    }
    assert!(
        run(&mut TestState::with_users(), |cx| user_problem(cx, &user("staff", "Alice", "alice"))).is_some()
    );
}
