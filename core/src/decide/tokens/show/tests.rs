mod states;

use super::*;

use crate::decide::fixtures::{add_policy, add_token, root_admin};
use crate::decide::test_state::TestState;
use crate::decision::facts::Answer;
use crate::record::{AutoResync, InfoValue, Record, ResolverKind, ResolverV1, TokenV1};
use crate::time::UnixMillis;
use crate::user::UserId;

/// A1 and A2 belong to alice, B1 to bob, C1 to carol and E1 to a deleted user. N1 and N2 are unassigned.
fn state() -> TestState {
    let mut state = TestState::with_users();
    let mut add = |serial: &str, owner: Option<(&str, &str)>, realms: &[&str], description: &str| {
        add_token(&mut state, serial, owner, realms);
        state.change_token(serial, |token| token.description = description.into());
    };
    add("N1", None, &[], "Spare");
    add("A1", Some(("staff", "u1")), &["corp"], "phone");
    add("A2", Some(("staff", "u1")), &["corp", "lab"], "KEY");
    add("B1", Some(("staff", "u2")), &["corp"], "key ring");
    add("C1", Some(("guests", "u3")), &["lab"], "");
    add("E1", Some(("staff", "gone")), &["corp"], "old");
    add("N2", None, &["lab"], "spare 2");
    state.change_token("B1", |token| token.active = false);
    state
}

fn serials(page: &TokenPage) -> Vec<&str> {
    page.rows.iter().map(|row| row.serial.as_str()).collect()
}

#[track_caller]
fn check(request: &ShowTokens, expected: &[&str]) {
    let mut state = state();
    let request = ShowTokens { sort_by: Some("TokenSerialnumber".into()), ..request.clone() };
    let page = state.run(&request).unwrap();
    assert_eq!(serials(&page), expected, "{request:?}");
    assert_eq!((page.pages, page.page), (1, 1));
    assert_eq!((page.page_size, page.tokens), (expected.len() as u64, expected.len() as u64));
}

const ALL: [&str; 7] = ["A1", "A2", "B1", "C1", "E1", "N1", "N2"];

#[test]
fn tokens_are_filtered_by_serial() {
    let table: [(&str, &[&str]); 6] = [
        ("", &ALL),
        ("A1", &["A1"]),
        ("a1", &[]),
        ("A*", &["A1", "A2"]),
        ("*1", &["A1", "B1", "C1", "E1", "N1"]),
        ("X", &[]),
    ];
    for (serial, expected) in table {
        check(&ShowTokens { serial: Some(serial.into()), ..ShowTokens::default() }, expected);
    }
}

#[test]
fn tokens_are_filtered_by_owner() {
    let table: [(&str, &str, &[&str]); 19] = [
        ("alice", "", &["A1", "A2"]),
        ("alice", "corp", &["A1", "A2"]),
        ("alice", "lab", &[]),
        ("carol@lab", "", &["C1"]),
        ("carol", "lab", &["C1"]),
        ("carol", "*", &["C1"]),
        ("carol@lab", "*", &["C1"]),
        ("nobody@lab", "*", &[]),
        ("nobody", "", &[]),
        ("*", "", &["A1", "A2", "B1", "C1", "E1"]),
        ("A*", "", &["A1", "A2"]),
        ("*o*", "", &["B1", "C1", "E1"]),
        ("*o*", "lab", &["C1"]),
        ("/:no user info:/", "", &["E1"]),
        ("/:no user*", "", &["E1"]),
        ("/:no user:/", "", &["N1", "N2"]),
        ("/:none:/", "", &["N1", "N2"]),
        ("''", "", &["N1", "N2"]),
        ("\"\"", "", &["N1", "N2"]),
    ];
    for (user, realm, expected) in table {
        let user = UserParams { user: user.into(), realm: Some(realm.into()), res_conf: None };
        check(&ShowTokens { user, ..ShowTokens::default() }, expected);
    }
}

/// An ambiguous login matches nothing across all realms, but is an error within one realm.
#[test]
fn ambiguous_login_matches_nothing_across_realms() {
    let (one, two) = ("m\u{fc}ller", "mu\u{308}ller");
    let mut state = state();
    state.add_realm("corp", &["staff", "guests"]);
    state.add_user("guests", "bob", "u9");
    state.add_user("staff", one, "u10");
    state.add_user("staff", two, "u11");
    state.delete(Key::Realm("lab".into()));
    let mut show = |user: &str, realm: &str| {
        let user = UserParams { user: user.into(), realm: Some(realm.into()), res_conf: None };
        state.run(&ShowTokens { user, ..ShowTokens::default() })
    };
    for login in ["bob", one, two] {
        assert_eq!(show(login, "*").map(|page| page.tokens), Ok(0), "{login}");
        assert!(matches!(show(login, "corp"), Err(Refusal::AmbiguousUser(_))), "{login}");
    }
    assert_eq!(show("alice", "*").map(|page| page.tokens), Ok(2));
}

#[test]
fn tokens_are_filtered_by_realm() {
    let table: [(&str, &str, &[&str]); 11] = [
        ("", "corp", &["A1", "A2", "B1", "E1"]),
        ("LAB", "corp", &["A2", "C1", "N2"]),
        ("lab", "", &["A2", "C1", "N2"]),
        ("l*", "", &["A2", "C1", "N2"]),
        ("?orp", "", &["A1", "A2", "B1", "E1"]),
        ("*", "", &ALL),
        ("corp, lab", "", &["A1", "A2", "B1", "C1", "E1", "N2"]),
        ("/:no realm:/", "", &["N1"]),
        ("''", "", &["N1"]),
        ("lab,/:no realm:/", "", &["A2", "C1", "N1", "N2"]),
        ("nowhere", "", &[]),
    ];
    for (view_realm, realm, expected) in table {
        let user = UserParams { realm: Some(realm.into()), ..UserParams::default() };
        check(&ShowTokens { user, view_realm: Some(view_realm.into()), ..ShowTokens::default() }, expected);
    }
}

#[test]
fn tokens_are_filtered_by_text_and_state() {
    let active = ["A1", "A2", "C1", "E1", "N1", "N2"];
    let table: [(&str, &[&str]); 15] = [
        ("key", &["A2", "B1"]),
        ("SPARE", &["N1", "N2"]),
        ("n2", &["N2"]),
        ("IdResolver.guests", &["C1"]),
        ("u1", &["A1", "A2"]),
        ("hmac", &ALL),
        ("nothing", &[]),
        ("/:active:/", &active),
        ("/:enabled:/", &active),
        ("/:token is active:/", &active),
        ("/:token is enabled:/", &active),
        ("/:inactive:/", &["B1"]),
        ("/:disabled:/", &["B1"]),
        ("/:token is inactive:/", &["B1"]),
        ("/:token is disabled:/", &["B1"]),
    ];
    for (filter, expected) in table {
        check(&ShowTokens { filter: Some(filter.into()), ..ShowTokens::default() }, expected);
    }
}

#[test]
fn sorts_by_linotp_columns() {
    let mut state = state();
    for (serial, count) in [("A1", 5), ("A2", 9), ("B1", 7)] {
        state.change_usage(serial, |usage| {
            usage.next_counter = count;
            usage.fail_count = 10 - u32::try_from(count).unwrap();
            usage.last_match_at = Some(UnixMillis(count));
            usage.last_success_at = Some(UnixMillis(10 - count));
        });
        state.change_token(serial, |token| token.created_at = UnixMillis(count));
    }
    let table: [(&str, &[&str]); 13] = [
        ("TokenDesc", &["C1", "A2", "N1", "B1", "E1", "A1", "N2"]),
        ("TokenId", &["N1", "A1", "A2", "B1", "C1", "E1", "N2"]),
        ("TokenType", &["N1", "A1", "A2", "B1", "C1", "E1", "N2"]),
        ("TokenSerialnumber", &ALL),
        ("IdResolver", &["N1", "A1", "A2", "B1", "C1", "E1", "N2"]),
        ("IdResClass", &["N1", "N2", "C1", "A1", "A2", "B1", "E1"]),
        ("Userid", &["N1", "N2", "E1", "A1", "A2", "B1", "C1"]),
        ("FailCount", &["N1", "C1", "E1", "N2", "A2", "B1", "A1"]),
        ("Count", &["N1", "C1", "E1", "N2", "A1", "B1", "A2"]),
        ("Isactive", &["B1", "N1", "A1", "A2", "C1", "E1", "N2"]),
        ("CreationDate", &["A1", "B1", "A2", "N1", "C1", "E1", "N2"]),
        ("LastAuthMatch", &["N1", "C1", "E1", "N2", "A1", "B1", "A2"]),
        ("LastAuthSuccess", &["N1", "C1", "E1", "N2", "A2", "B1", "A1"]),
    ];
    for (column, expected) in table {
        let request = ShowTokens { sort_by: Some(column.into()), ..ShowTokens::default() };
        assert_eq!(serials(&state.run(&request).unwrap()), expected, "{column}");
        let reversed: Vec<&str> = expected.iter().rev().copied().collect();
        let request = ShowTokens { descending: true, ..request };
        assert_eq!(serials(&state.run(&request).unwrap()), reversed, "{column} desc");
    }
    let default_page = state.run(&ShowTokens::default()).unwrap();
    assert_eq!(serials(&default_page), table[0].1);
    let unknown = ShowTokens { sort_by: Some("Seed".into()), ..ShowTokens::default() };
    assert!(matches!(state.run(&unknown), Err(Refusal::InvalidParameter { .. })));
}

#[test]
fn paginates_tokens() {
    let table = [
        ("1", "3", Some((3, 3, 1, 3))),
        ("3", "3", Some((3, 3, 3, 1))),
        ("4", "3", None),
        ("0", "3", Some((3, 3, 1, 3))),
        ("-1", "3", Some((3, 3, 1, 3))),
        ("x", "3", Some((3, 3, 1, 3))),
        ("1", "", Some((1, 50, 1, 7))),
        ("1", "x", Some((1, 20, 1, 7))),
        ("1", "0", Some((1, 20, 1, 7))),
        ("2", "", None),
        ("99999999999999999999", "3", Some((3, 3, 1, 3))),
    ];
    for (page, size, expected) in table {
        let request =
            ShowTokens { page: Some(page.into()), page_size: Some(size.into()), ..ShowTokens::default() };
        let reply = state().run(&request);
        let actual = reply.as_ref().map(|page| (page.pages, page.page_size, page.page, page.rows.len()));
        assert_eq!(actual.ok(), expected, "page {page} size {size}");
    }
    let mut state = state();
    state.set("pagesize", "2");
    let request = ShowTokens { page: Some("2".into()), ..ShowTokens::default() };
    let page = state.run(&request).unwrap();
    assert_eq!((page.pages, page.page_size, page.tokens, page.page), (4, 2, 7, 2));
    let unpaged = ShowTokens { page_size: Some("1".into()), ..ShowTokens::default() };
    assert_eq!(state.run(&unpaged).unwrap().rows.len(), 7);
    let mut empty = TestState::new();
    let page = empty.run(&ShowTokens { page: Some("1".into()), ..ShowTokens::default() }).unwrap();
    assert_eq!((page.pages, page.tokens, page.page, page.rows.len()), (0, 0, 1, 0));
    assert!(empty.run(&request).is_err());
    let page = empty.run(&ShowTokens::default()).unwrap();
    assert_eq!((page.pages, page.page_size, page.page), (1, 0, 1));
}

#[test]
fn rows_include_the_owner() {
    let mut state = state();
    let fields = vec!["userid".to_owned(), "shoesize".to_owned()];
    let mut one = |serial: &str| {
        let request =
            ShowTokens { serial: Some(serial.into()), user_fields: fields.clone(), ..ShowTokens::default() };
        state.run(&request).unwrap().rows.remove(0)
    };
    let known = one("A1");
    assert_eq!((known.user.username.as_str(), known.user.user_id.as_str()), ("alice", "u1"));
    assert_eq!(known.user.fields, [("userid".into(), "u1".into()), ("shoesize".into(), String::new())]);
    assert_eq!((known.token_type, known.id), ("HMAC", one("N1").id + 1));
    let orphan = one("E1");
    assert_eq!(orphan.user.username, "/:no user info:/");
    assert_eq!((orphan.user.user_id.as_str(), orphan.user.description.as_str()), ("/:no user info:/", ""));
    let unassigned = one("N1");
    assert_eq!((unassigned.owner, unassigned.user.username.as_str()), (None, ""));
}

/// A filter for a realm that the administrator cannot access is ignored, except in strict mode.
#[test]
fn forbidden_realm_is_ignored_or_rejected() {
    let mut state = state();
    state.caller.administrator = Some(root_admin());
    add_policy(&mut state, "p", "admin", "enable", "lab");
    let mut list_tokens = |view_realm: &str, strict: bool| {
        let view_realm = Some(view_realm.to_owned());
        let sort_by = Some("TokenSerialnumber".to_owned());
        let page = state.run(&ShowTokens { view_realm, sort_by, strict, ..ShowTokens::default() })?;
        Ok(serials(&page).join(" "))
    };
    for (realm, strict, expected) in [
        ("lab", false, Some("A2 C1 N2")),
        ("corp", false, Some("A2 C1 N2")),
        ("corp,lab", true, Some("A2 C1 N2")),
        ("nowhere", false, Some("")),
        ("corp", true, None),
        ("nowhere", true, None),
        ("no*", true, None),
        ("''", true, Some("")),
    ] {
        let found: Result<String, Refusal> = list_tokens(realm, strict);
        assert_eq!(found.ok().as_deref(), expected, "{realm} {strict}");
    }
}

#[test]
fn filters_by_owner_id_and_resolver() {
    for (owner_id, resolver_name, expected) in [
        (Some("u1"), None, vec!["A1", "A2"]),
        (None, Some("guests"), vec!["C1"]),
        (Some("u1"), Some("guests"), vec![]),
    ] {
        let (owner_id, resolver_name) = (owner_id.map(str::to_owned), resolver_name.map(str::to_owned));
        check(&ShowTokens { owner_id, resolver_name, ..ShowTokens::default() }, &expected);
    }
}

#[test]
fn owners_are_looked_up_only_for_the_requested_page() {
    let mut state = state();
    let request = ShowTokens {
        sort_by: Some("TokenSerialnumber".into()),
        page: Some("1".into()),
        page_size: Some("2".into()),
        ..ShowTokens::default()
    };
    state.run(&request).unwrap();
    assert_eq!(state.questions.len(), 1);
    let Some(Question::UsersById { user_ids, .. }) = state.questions.first() else {
        panic!("{:?}", state.questions)
    };
    assert_eq!(*user_ids, [UserId::from("u1")]);
}

#[test]
fn many_owners_cost_one_query_per_resolver() {
    let mut state = TestState::with_users();
    for number in 0..200 {
        let id = format!("id{number}");
        state.add_user("staff", &format!("user{number}"), &id);
        add_token(&mut state, &format!("S{number:03}"), Some(("staff", &id)), &["corp"]);
    }
    let page = state.run(&ShowTokens::default()).unwrap();
    assert_eq!(page.rows.len(), 200);
    assert_eq!(page.rows[150].user.username, "user150");
    assert_eq!(state.questions.len(), 1);
}

/// The output matches Python's `json.dumps(info, indent=0)`.
#[test]
fn token_info_combines_settings_and_usage() {
    let mut state = state();
    assert_eq!(state.run(&ShowTokens::default()).unwrap().rows[0].info.text(), "");
    state.change_token("A1", |token| {
        for (key, value) in [
            ("hashlib", InfoValue::Text("sha256".into())),
            ("note", InfoValue::Text("a\"b\\ä😀\n".into())),
            ("scope", InfoValue::Json("{\"path\": [\"validate\"]}".into())),
            ("validity_period_end", InfoValue::Text("31/12/26 23:59".into())),
        ] {
            token.info.insert(key.into(), value);
        }
    });
    state.change_usage("A1", |usage| {
        usage.count_auth = Some(2);
        usage.time_shift = -30;
        usage.auto_resync = Some(AutoResync { counter: 9, due_at: Some(100) });
    });
    let request = ShowTokens { serial: Some("A1".into()), ..ShowTokens::default() };
    let row = state.run(&request).unwrap().rows.remove(0);
    let expected = "{\n\"count_auth\": 2,\n\"dueDate\": 100,\n\"hashlib\": \"sha256\",\n\
                        \"note\": \"a\\\"b\\\\\\u00e4\\ud83d\\ude00\\n\",\n\"otp1c\": 9,\n\
                        \"scope\": {\"path\": [\"validate\"]},\n\"timeShift\": -30,\n\
                        \"validity_period_end\": \"31/12/26 23:59\"\n}";
    assert_eq!(row.info.text(), expected);
    let object = row.info.to_json_object();
    assert_eq!(object["validity_period_end"], "2026-12-31T23:59:00");
    assert_eq!(object["scope"]["path"][0], "validate");
    assert_eq!(object["count_auth"], 2);
}

#[test]
fn totp_tokens_always_show_their_time_shift() {
    let mut state = state();
    state.change_token("N1", |token| token.token_type = TokenType::Totp);
    let request = ShowTokens { serial: Some("N1".into()), ..ShowTokens::default() };
    let row = state.run(&request).unwrap().rows.remove(0);
    assert_eq!((row.token_type, row.info.text().as_str()), ("TOTP", "{\n\"timeShift\": 0\n}"));
}

#[test]
fn audit_row_records_the_filters() {
    let mut state = state();
    let request =
        ShowTokens { view_realm: Some("lab".into()), filter: Some("key".into()), ..ShowTokens::default() };
    state.run(&request).unwrap();
    assert_eq!(&*state.last_audit().info, "realm: lab, filter: key");
    assert!(state.last_audit().success);
}

#[test]
fn an_outage_orphans_no_token_but_deleting_the_resolver_does() {
    let mut state = state();
    let request = ShowTokens { serial: Some("C1".into()), ..ShowTokens::default() };
    state.unavailable_resolvers.insert(TestState::spec("guests"));
    let page = state.run(&request).unwrap();
    assert_eq!((page.rows[0].user.username.as_str(), page.warnings.len()), (OWNER_UNAVAILABLE, 1));
    let orphans =
        state.run(&ShowTokens { user: UserParams::login(NO_USER_INFO), ..ShowTokens::default() }).unwrap();
    assert_eq!((orphans.tokens, orphans.rows[0].serial.as_str(), orphans.warnings.len()), (1, "E1", 1));
    state.delete(Key::Resolver("guests".into()));
    let page = state.run(&request).unwrap();
    assert_eq!((page.rows[0].user.username.as_str(), page.warnings.len()), (NO_USER_INFO, 0));
}

#[test]
fn owners_missing_from_a_truncated_listing_are_not_orphans() {
    let (mut state, spec) = (state(), crate::resolver::resolver_name::spec(ResolverKind::Ldap, "big"));
    let definition = ResolverV1 { kind: ResolverKind::Ldap, parameters: [].into(), readonly: false };
    state.put(Key::Resolver("big".into()), Record::Resolver(Arc::new(definition)));
    for id in (0..1200).map(|number| format!("big{number}")) {
        state.add_user("staff", &id, &id);
        state.directory.last_mut().unwrap().resolver = spec.clone();
        let owner = Some(Owner { resolver: spec.clone(), user_id: id.as_str().into() });
        let token = TokenV1 { owner, ..TokenV1::clone(&state.token("A1")) };
        state.put(Key::Token(id.as_str().into()), Record::Token(Arc::new(token)));
    }
    let request = ShowTokens { serial: Some("big*".into()), ..ShowTokens::default() };
    state.run(&request).unwrap();
    let listing = state.questions.pop().unwrap();
    for (size_limit, unknown) in [(500, 0), (100, 550)] {
        let users = state.directory.iter().rev().take(size_limit).map(|user| user.entry.clone());
        state.answers = vec![(listing.clone(), Answer::Users(users.collect()))];
        let page = state.run(&request).unwrap();
        let count = |name| page.rows.iter().filter(|row| row.user.username == name).count();
        assert_eq!(
            (count(NO_USER_INFO), count(OWNER_UNAVAILABLE), page.warnings.is_empty()),
            (0, unknown, unknown == 0)
        );
    }
}
