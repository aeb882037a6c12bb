use super::*;
use crate::context::Request;
use crate::decide::directory::absences::LookUpNames;
use crate::decide::fixtures::{add_token, owner_of, state_with_admins};
use crate::decide::test_state::TestState;
use crate::decision::facts::{Answer, Question};

/// Identifies a user and lists their tokens and realms.
struct Probe(UserParams);

impl Request for Probe {
    type Reply = (UserResolution, Vec<Serial>, Vec<RealmName>);

    fn decide(&self, cx: &mut Context<'_>) -> Result<Self::Reply, Stop> {
        let resolution = identify_user(cx, &self.0)?;
        let UserResolution::Known(user) = &resolution else {
            return Ok((resolution, Vec::new(), Vec::new()));
        };
        let tokens = tokens_of(cx, user);
        let realms = realms_of(cx, &user.owner);
        Ok((resolution, tokens, realms))
    }
}

fn params(user: &str, realm: &str, res_conf: &str) -> UserParams {
    let some = |text: &str| Some(text.to_owned());
    UserParams { user: user.to_owned(), realm: some(realm), res_conf: some(res_conf) }
}

fn directory() -> TestState {
    let mut state = TestState::with_users();
    state.add_user("staff", "alice@corp.example", "upn");
    state.add_user("guests", "a@b", "ab");
    state.add_user("guests", "CORP\\carol", "odd");
    state
}

/// Formats as `user@realm#id` if known, `?user@realm` if unknown, `!user@realm` if ambiguous, `-` if absent.
fn format_resolution(resolution: &UserResolution) -> String {
    let realm = |user: &RequestUser| user.realm.as_ref().map_or(String::new(), ToString::to_string);
    match resolution {
        UserResolution::NoUser => "-".to_owned(),
        UserResolution::Unavailable(_, outage) => outage.to_string(),
        UserResolution::Unknown(user) => format!("?{}@{}", user.login, realm(user)),
        UserResolution::Ambiguous(user) => format!("!{}@{}", user.login, realm(user)),
        UserResolution::Known(user) => format!("{}@{}#{}", user.login, user.realm, user.owner.user_id),
    }
}

#[track_caller]
fn check(state: &mut TestState, params: UserParams, expected: &str) {
    let debug = format!("{params:?}");
    let (identified, ..) = state.run(&Probe(params)).unwrap();
    assert_eq!(format_resolution(&identified), expected, "{debug}");
}

/// Records which resolvers do not have alice, so that their outage does not lock her out.
fn look_up_alice(state: &mut TestState, resolvers: &[&str]) {
    let resolvers = resolvers.iter().map(|name| TestState::spec(name)).collect();
    assert!(state.run(&LookUpNames { resolvers, names: vec!["alice".to_owned()] }).unwrap());
    state.questions.clear();
    state.max_concurrent_questions = 0;
}

#[test]
fn login_names_resolve_to_user_and_realm() {
    let table = [
        // 1. No user parameter.
        ("true", "", "", "", "-"),
        ("true", "", "corp", "", "-"),
        // 2. If a realm parameter is given, a realm is split off the login name only if it matches that parameter,
        //    ignoring case.
        ("true", "alice", "corp", "", "alice@corp#u1"),
        ("true", "alice", " CORP ", "", "alice@corp#u1"),
        ("true", " alice ", "corp", "", "alice@corp#u1"),
        ("true", "a@b", "lab", "", "a@b@lab#ab"),
        ("true", "CORP\\carol", "lab", "", "CORP\\carol@lab#odd"),
        ("true", "alice@corp", "corp", "", "alice@corp#u1"),
        ("true", "CORP\\alice", "corp", "", "alice@corp#u1"),
        ("true", "carol@lab", "corp", "", "?carol@lab@corp"),
        ("true", "alice@lab", "corp", "", "?alice@lab@corp"),
        ("false", "alice@corp", "corp", "", "?alice@corp@corp"),
        ("true", "alice", "nowhere", "", "?alice@nowhere"),
        ("true", "alice", "*", "", "?alice@*"),
        // 3. The login is split at the last `@` or, if there is none, at the first backslash.
        ("true", "carol@lab", "", "", "carol@lab#u3"),
        ("true", "carol@LAB", "", "", "carol@lab#u3"),
        ("TRUE", "a@b@lab", "", "", "a@b@lab#ab"),
        ("true", "LAB\\carol", "", "", "carol@lab#u3"),
        ("true", "LAB\\CORP\\carol", "", "", "CORP\\carol@lab#odd"),
        ("true", "alice@corp.example", "", "", "alice@corp.example@corp#upn"),
        ("true", "alice@nowhere", "", "", "?alice@nowhere@corp"),
        ("true", "carol", "", "", "?carol@corp"),
        ("true", "Alice", "", "", "?Alice@corp"),
        // Phone keyboards may insert spaces around the login name.
        ("true", "carol @lab", "", "", "carol@lab#u3"),
        ("true", "carol@lab ", "", "", "carol@lab#u3"),
        ("true", "lab\\carol ", "", "", "carol@lab#u3"),
        ("true", " alice", "", "", "alice@corp#u1"),
        ("false", "alice ", "", "", "alice@corp#u1"),
        ("false", "carol @lab", "", "", "carol@lab#u3"),
        ("true", "al ice", "", "", "?al ice@corp"),
        ("true", "  ", "", "", "?@corp"),
        // 4. The default realm.
        ("true", "alice", "", "", "alice@corp#u1"),
        ("true", "alice@", "", "", "alice@corp#u1"),
        ("true", "@lab", "", "", "?@lab"),
        // 5. Split again if an @ remains.
        ("true", "carol@lab@nowhere", "", "", "carol@lab#u3"),
        ("true", "alice@nowhere@lab", "", "", "?alice@nowhere@lab"),
        ("false", "alice@corp.example", "", "", "alice@corp.example@corp#upn"),
        ("false", "carol@lab", "", "", "carol@lab#u3"),
        ("false", "carol@nowhere", "", "", "?carol@nowhere@corp"),
        ("false", "LAB\\carol", "", "", "?LAB\\carol@corp"),
        ("false", "carol@lab", "corp", "", "?carol@lab@corp"),
        ("1", "carol@lab", "", "staff", "?carol@lab@corp"),
        // 6. resConf (case-insensitive) selects one resolver; text in parentheses is ignored.
        ("true", "alice", "", "staff", "alice@corp#u1"),
        ("true", "alice", "", "STAFF (useridresolver.Passwd)", "alice@corp#u1"),
        ("true", "alice", "", "guests", "?alice@corp"),
        ("true", "carol", "lab", "guests", "carol@lab#u3"),
    ];
    for (split, user, realm, res_conf, expected) in table {
        let mut state = directory();
        state.set("splitAtSign", split);
        check(&mut state, params(user, realm, res_conf), expected);
    }
}

/// `ü` is either U+00FC or U+0075 U+0308 (UAX #15). Both forms identify the same user, including in the audit log.
#[test]
fn decomposed_unicode_resolves_to_the_same_user() {
    let (one, two) = ("m\u{fc}ller", "mu\u{308}ller");
    for stored in [one, two] {
        for typed in [one, two] {
            let mut state = directory();
            state.add_user("staff", stored, "u7");
            check(&mut state, params(typed, "corp", ""), &format!("{one}@corp#u7"));
            let row = state.last_audit();
            assert_eq!((&*row.user, &*row.action_detail, &*row.info), (one, "", ""));
        }
    }
    let mut state = directory();
    check(&mut state, params(one, "corp", ""), &format!("?{one}@corp"));
    check(&mut state, params(two, "corp", ""), &format!("?{one}@corp"));
}

#[test]
fn without_default_realm_only_qualified_users_are_found() {
    let mut state = directory();
    state.set("DefaultRealm", "");
    check(&mut state, params("alice", "", ""), "?alice@");
    check(&mut state, params("alice@corp", "", ""), "alice@corp#u1");
    check(&mut state, params("alice", "", "staff"), "alice@corp#u1");
    check(&mut state, params("alice", "", "nobody"), "?alice@");
}

#[test]
fn different_ids_in_two_resolvers_are_ambiguous() {
    let mut state = TestState::with_users();
    state.add_realm("both", &["staff", "guests"]);
    state.add_user("guests", "alice", "u9");
    check(&mut state, params("alice", "both", ""), "!alice@both");
    check(&mut state, params("alice", "both", "guests"), "alice@both#u9");
    assert_eq!(
        UserResolution::Ambiguous(RequestUser { login: "alice".into(), realm: None }).into_known_user(),
        Err(Refusal::AmbiguousUser("alice".into()))
    );
}

/// With duplicate logins, there is no way to tell which of the two users is logging in.
#[test]
fn duplicate_login_in_one_resolver_is_ambiguous_in_the_whole_realm() {
    for resolvers in [["staff", "guests"], ["guests", "staff"]] {
        let mut state = TestState::with_users();
        state.add_realm("both", &resolvers);
        let duplicates = state.directory.iter().map(|user| user.entry.clone()).take(2).collect();
        let guests_query = |state: &mut TestState| {
            let question = state.questions.iter().find(|question| {
                matches!(question, Question::UserByLogin { resolver, .. }
                        if resolver.spec == TestState::spec("guests"))
            });
            question.cloned().unwrap()
        };
        check(&mut state, params("alice", "both", ""), "alice@both#u1");
        let question = guests_query(&mut state);
        state.answers.push((question, Answer::Users(duplicates)));
        check(&mut state, params("alice", "both", ""), "!alice@both");
        check(&mut state, params("alice", "both", "staff"), "alice@both#u1");
    }
}

/// Timeouts must not add up when several resolvers are down.
#[test]
fn resolvers_are_queried_concurrently() {
    let mut state = TestState::with_users();
    state.add_realm("all", &["staff", "guests", "others"]);
    look_up_alice(&mut state, &["staff", "guests", "others"]);
    state.unavailable_resolvers.extend(["guests", "others"].map(TestState::spec));
    check(&mut state, params("alice", "all", ""), "alice@all#u1");
    assert_eq!((state.questions.len(), state.max_concurrent_questions), (3, 3));
    // Both normalization forms are looked up in every resolver; otherwise two users could be confused.
    state.unavailable_resolvers.clear();
    state.questions.clear();
    state.add_user("guests", "m\u{fc}ller", "u7");
    check(&mut state, params("m\u{fc}ller", "all", ""), "m\u{fc}ller@all#u7");
    assert_eq!(state.questions.len(), 6);
    state.questions.clear();
    check(&mut state, params("alice", "corp", ""), "alice@corp#u1");
    assert_eq!(state.questions.len(), 1, "an ordinary login needs only one query");
}

#[test]
fn same_id_in_two_resolvers_is_one_user_and_the_last_resolver_wins() {
    let mut state = TestState::with_users();
    state.add_realm("both", &["staff", "guests"]);
    state.add_user("guests", "alice", "u1");
    add_token(&mut state, "B", Some(("staff", "u1")), &["both"]);
    add_token(&mut state, "A", Some(("guests", "u1")), &["both"]);
    let (identified, tokens, _) = state.run(&Probe(params("alice", "both", ""))).unwrap();
    let UserResolution::Known(user) = identified else { panic!("{identified:?}") };
    assert_eq!(user.owner, owner_of("guests", "u1"));
    assert_eq!(user.aliases, [owner_of("staff", "u1")]);
    assert_eq!(tokens, [Serial::from("A"), Serial::from("B")]);
}

#[test]
fn unavailable_resolver_is_skipped_and_audited() {
    let mut state = TestState::with_users();
    state.add_realm("both", &["guests", "staff"]);
    look_up_alice(&mut state, &["guests", "staff"]);
    state.unavailable_resolvers.insert(TestState::spec("guests"));
    check(&mut state, params("alice", "both", ""), "alice@both#u1");
    let detail = "Failed to connect to:useridresolver.PasswdIdResolver.IdResolver.guests, ";
    assert_eq!(&*state.last_audit().action_detail, detail);
    check(&mut state, params("carol", "both", ""), "resolver guests is unavailable (connection refused)");
    assert_eq!(&*state.last_audit().action_detail, detail);
}

#[test]
fn user_tokens_exclude_other_realms() {
    let mut state = TestState::with_users();
    state.add_realm("second", &["staff"]);
    add_token(&mut state, "T3", Some(("staff", "u1")), &[]);
    add_token(&mut state, "T1", Some(("staff", "u1")), &["corp", "lab"]);
    add_token(&mut state, "T2", Some(("staff", "u1")), &["lab"]);
    add_token(&mut state, "T4", Some(("staff", "u2")), &["corp"]);
    add_token(&mut state, "T5", Some(("guests", "u1")), &["corp"]);
    let (_, tokens, realms) = state.run(&Probe(params("alice", "", ""))).unwrap();
    assert_eq!(tokens, [Serial::from("T1"), Serial::from("T3")]);
    assert_eq!(realms, [RealmName::from("corp"), RealmName::from("second")]);
    let (_, tokens, _) = state.run(&Probe(params("alice", "second", ""))).unwrap();
    assert_eq!(tokens, [Serial::from("T3")]);
}

#[test]
fn audit_row_records_the_requested_user() {
    let mut state = TestState::with_users();
    for (user, realm, expected) in
        [("carol@LAB", "", ("carol", "lab")), ("nobody", "", ("nobody", "corp")), ("", "Lab", ("", "lab"))]
    {
        let _ = state.run(&Probe(params(user, realm, ""))).unwrap();
        assert_eq!((&*state.last_audit().user, &*state.last_audit().realm), expected);
    }
}

#[test]
fn local_administrators_need_no_resolver_query() {
    let mut state = state_with_admins();
    check(&mut state, params("root", "linotp_admins", ""), "root@linotp_admins#root");
    check(&mut state, params("nobody", "linotp_admins", ""), "?nobody@linotp_admins");
    assert!(state.questions.is_empty());
}

/// The name of the second row costs OpenLDAP seconds of CPU time.
#[test]
fn an_oversized_name_is_unknown_and_reaches_no_resolver() {
    for (name, questions) in
        [("a".repeat(512), 2), ("a".repeat(513), 0), (format!("e{}", "\u{301}\u{323}".repeat(7000)), 0)]
    {
        let mut state = TestState::with_users();
        state.add_realm("both", &["staff", "guests"]);
        let (resolution, ..) = state.run(&Probe(params(&name, "both", ""))).unwrap();
        assert!(matches!(resolution, UserResolution::Unknown(_)));
        assert_eq!(state.questions.len(), questions);
    }
}

#[test]
fn a_refusal_does_not_repeat_an_oversized_name() {
    struct Assign(UserParams);
    impl Request for Assign {
        type Reply = ();

        fn decide(&self, cx: &mut Context<'_>) -> Result<(), Stop> {
            Ok(identify_user(cx, &self.0)?.into_new_owner().map(drop)?)
        }
    }
    let mut state = TestState::with_users();
    let short = state.run(&Assign(params("nobody", "corp", ""))).unwrap_err();
    let long = state.run(&Assign(params(&"ü".repeat(450_000), "corp", ""))).unwrap_err();
    assert!(short.to_string().contains("nobody") && long.to_string().len() < 500);
    assert_eq!(long.kind(), short.kind());
}
