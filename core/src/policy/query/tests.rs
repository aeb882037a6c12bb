//! Tests for policy precedence and value lookup.

use std::sync::Arc;

use proptest::prelude::*;

use super::*;
use crate::policy::catalogue::authentication::{AUTOSMS, OTPPIN, SMSTEXT};
use crate::policy::fixtures::{FakeDirectory, identity};
use crate::record::PolicyV1;

/// Name, user, realm, client, action.
type Row<'a> = (&'a str, &'a str, &'a str, &'a str, &'a str);

fn policy_set(scope: &str, rows: &[Row<'_>]) -> PolicySet {
    PolicySet::compile(rows.iter().map(|(name, user, realm, client, action)| {
        let record = PolicyV1 {
            scope: scope.into(),
            action: (*action).into(),
            realm: (*realm).into(),
            user: (*user).into(),
            client: (*client).into(),
            ..PolicyV1::default()
        };
        (PolicyName::from(*name), Arc::new(record))
    }))
}

fn subject<'a>(account: Identity<'a>, client: &str) -> Subject<'a> {
    Subject { user: Some(account), realm: account.realm, client: client.parse().ok(), ..Subject::default() }
}

fn names(
    set: &PolicySet,
    lookup: &Lookup<'_>,
    subject: &Subject<'_>,
    directory: &mut FakeDirectory,
) -> Vec<String> {
    let matches = set.select(lookup, subject, directory).unwrap();
    matches.iter().map(|found| found.policy.name.to_string()).collect()
}

const STRICT: Lookup<'static> = Lookup::strict(Scope::Authentication, "autosms");

#[test]
fn precedence_matches_reference() {
    let set = policy_set(
        "authentication",
        &[
            ("P1", "hugo, *", "myrealm", "*", "autosms"),
            ("P2", "hugo, eva", "myrealm", "127.0.0.1", "autosms"),
            ("P3", "hugo, eva", "*", "*", "autosms"),
            ("P4", "anton, eva, *", "myrealm", "127.0.0.1", "autosms"),
            ("P5", "eva, *", "your_realm", "127.0.0.1", "autosms"),
        ],
    );
    let hugo = subject(identity("hugo", "myrealm", "res"), "192.168.178.12");
    assert_eq!(names(&set, &STRICT, &hugo, &mut FakeDirectory::empty()), ["P1"]);
    let set = policy_set(
        "authentication",
        &[("A", "x, *", "myrealm", "*", "autosms"), ("B", "x, *", "myrealm", "127.0.0.1", "autosms")],
    );
    let anton = subject(identity("anton", "myrealm", "res"), "127.0.0.1");
    assert_eq!(names(&set, &STRICT, &anton, &mut FakeDirectory::empty()), ["B"]);
}

#[test]
fn precedence_is_user_then_realm_then_client() {
    for (rows, client, expected) in [
        (vec![("A", "hans", "*", "*"), ("B", "*", "r1", "*")], "10.1.1.1", vec!["A"]),
        (vec![("A", "*", "*", "10.0.0.0/8"), ("B", "*", "r1", "*")], "10.1.1.1", vec!["B"]),
        (vec![("A", "*", "*", "10.0.0.0/8"), ("B", "*", "*", "10.1.1.1")], "10.1.1.1", vec!["A", "B"]),
        (vec![("A", "hans", "*", "*"), ("B", "h*", "*", "*"), ("C", "*", "*", "*")], "10.1.1.1", vec!["A"]),
        (vec![("A", "hans", "*", "*"), ("B", "hans", "*", "10.0.0.0/8")], "10.1.1.1", vec!["B"]),
        (vec![("A", "hans", "*", "*"), ("B", "hans", "*", "10.0.0.0/8")], "192.0.2.1", vec!["A"]),
    ] {
        let rows: Vec<Row<'_>> = rows
            .iter()
            .map(|(name, user, realm, client)| (*name, *user, *realm, *client, "autosms"))
            .collect();
        let set = policy_set("authentication", &rows);
        let hans = subject(identity("hans", "r1", "res1"), client);
        assert_eq!(names(&set, &STRICT, &hans, &mut FakeDirectory::empty()), expected, "{rows:?}");
        let lazy = Lookup { precedence: Precedence::Lazy, ..STRICT };
        assert!(names(&set, &lazy, &hans, &mut FakeDirectory::empty()).len() >= expected.len());
    }
}

#[test]
fn selfservice_selection_matches_reference() {
    let fields = [
        ("self1", "*"),
        ("self2", "user1"),
        ("self3", "user1"),
        ("self4", "*, user1"),
        ("self5", "*, user1.resolver:"),
        ("self6", "*@realm, *.resolver:, user2, !user1"),
        ("self7", "!*@realm, *.resolver:, user2.resolver:, user1"),
        ("self8", "*, !user1@realm, user2@realm"),
    ];
    let rows: Vec<Row<'_>> = fields.iter().map(|(name, user)| (*name, *user, "*", "*", "reset")).collect();
    let set = policy_set("selfservice", &rows);
    let mut directory = FakeDirectory::empty();
    for login in ["user1", "user2", "user3"] {
        directory.add("resolver", login, &[]);
    }
    let lookup = Lookup { scope: Scope::Selfservice, action: Some("reset"), ..STRICT };
    for (login, realm, resolver, expected) in [
        ("user1", "realm", "resolver", vec!["self2", "self3", "self4", "self5"]),
        ("user2", "realm", "resolver", vec!["self6", "self8"]),
        ("user3", "realm", "resolver", vec!["self6"]),
        ("user3", "realmx", "resolver", vec!["self6", "self7"]),
    ] {
        let account = subject(identity(login, realm, resolver), "10.1.1.1");
        assert_eq!(names(&set, &lookup, &account, &mut directory), expected, "{login}@{realm}");
    }
    let elsewhere = subject(identity("user3", "realmx", "resolverZ"), "10.1.1.1");
    let selected = names(&set, &lookup, &elsewhere, &mut FakeDirectory::empty());
    assert_eq!(selected, ["self1", "self4", "self5", "self8"]);
}

fn value<T: ActionValue>(set: &PolicySet, action: &Action<T>, subject: &Subject<'_>) -> Option<T> {
    set.value(action, subject, &mut FakeDirectory::empty()).unwrap().map(|found| found.value)
}

#[test]
fn values_come_from_the_first_policy_that_has_the_key() {
    use crate::policy::value::OtpPinMode;
    let set = policy_set(
        "authentication",
        &[
            ("A", "*", "*", "*", "*"),
            ("B", "*", "*", "*", "otppin=2"),
            ("C", "*", "*", "*", "otppin=1, !autosms"),
            ("D", "eva", "*", "*", "otppin=3, autosms"),
        ],
    );
    let hans = subject(identity("hans", "r1", "res1"), "10.1.1.1");
    let found = set.value(&OTPPIN, &hans, &mut FakeDirectory::empty()).unwrap().unwrap();
    assert_eq!((found.value, found.policy.as_str()), (OtpPinMode::OnlyOtp, "B"));
    assert_eq!(found.contradicted_by, Some(PolicyName::from("C")));
    assert_eq!(value(&set, &SMSTEXT, &hans), None, "a wildcard supplies no value");
    assert_eq!(value(&set, &AUTOSMS, &hans), Some(false));
    let via_wildcard =
        set.is_set(Scope::Authentication, "autosms", &hans, &mut FakeDirectory::empty()).unwrap();
    assert!(via_wildcard, "a wildcard enables flag actions");
    let eva = subject(identity("eva", "r1", "res1"), "10.1.1.1");
    assert_eq!(value(&set, &OTPPIN, &eva), Some(OtpPinMode::IgnorePin));
    let set =
        policy_set("authentication", &[("A", "*", "*", "*", "autosms=0"), ("B", "*", "r2", "*", "autosms")]);
    assert!(!set.is_set(Scope::Authentication, "autosms", &hans, &mut FakeDirectory::empty()).unwrap());
    assert!(set.mentions(Scope::Authentication, "autosms"));
    assert!(!set.mentions(Scope::Authentication, "passthru"));
    let full_login = subject(Identity { realm: None, ..identity("hans", "", "res1") }, "");
    assert!(set.is_set(Scope::Authentication, "autosms", &full_login, &mut FakeDirectory::empty()).unwrap());
}

/// An unparsable policy fails only the requests that evaluate it.
#[test]
fn invalid_policy_is_never_skipped() {
    let hans = subject(identity("hans", "r1", "res1"), "10.1.1.1");
    let lookup = |row: Row<'_>| {
        policy_set("authentication", &[row]).select(&STRICT, &hans, &mut FakeDirectory::empty()).is_err()
    };
    assert!(lookup(("A", "*", "*", "*", "smstext=It's")));
    assert!(lookup(("A", "*", "r2", "*", "smstext=It's")));
    assert!(lookup(("A", "*", "r1", "10.1", "autosms")));
    assert!(!lookup(("A", "*", "r2", "10.1", "autosms")));
    assert!(!lookup(("A", "*", "r1", "10.1", "passthru")));
    assert!(lookup(("A", "han[s", "r1", "*", "autosms")));
    let set = policy_set("enrollment", &[("A", "*", "*", "*", "maxtoken=many")]);
    let maxtoken = &crate::policy::catalogue::enrollment::MAXTOKEN;
    let Err(Stop::Refuse(refusal)) = set.value(maxtoken, &hans, &mut FakeDirectory::empty()) else {
        panic!("a value of the wrong type should be rejected");
    };
    assert_eq!(refusal.to_string(), "policy A: the value of maxtoken is many, but must be of type int");
}

proptest! {
    #[test]
    fn selection_ignores_order_and_inactive_policies(
        rows in prop::collection::vec(("[ABCDE]", "[-!]?(\\*|hans|h\\*|eva|r1:|@r1|#mobile)(, ?(\\*|hans|!eva))?",
            "(\\*|r1|r2|-r1)(,(\\*|r1|-r2))?", "(\\*|10\\.1\\.1\\.1|10\\.0\\.0\\.0/8|-10\\.1\\.1\\.1)",
            "(autosms|!autosms|\\*|passthru)(, autosms=1)?"), 0..8),
        inactive_name in "[ABCDE][1-9]",
    ) {
        let mut records: Vec<(PolicyName, Arc<PolicyV1>)> = Vec::new();
        for (name, user, realm, client, action) in &rows {
            if records.iter().any(|(earlier, _)| earlier.as_str() == name) {
                continue;
            }
            let record = PolicyV1 {
                scope: "authentication".into(), action: action.as_str().into(), realm: realm.as_str().into(),
                user: user.as_str().into(), client: client.as_str().into(), ..PolicyV1::default()
            };
            records.push((PolicyName::from(name.as_str()), Arc::new(record)));
        }
        let hans = subject(identity("hans", "r1", "res1"), "10.1.1.1");
        let outcome = |set: &PolicySet| {
            set.select(&STRICT, &hans, &mut FakeDirectory::with_sample_users())
                .map(|found| found.iter().map(|found| found.policy.name.clone()).collect::<Vec<_>>())
                .map_err(|stop| format!("{stop:?}"))
        };
        let forward = PolicySet::compile(records.clone());
        records.reverse();
        prop_assert_eq!(outcome(&forward), outcome(&PolicySet::compile(records.clone())));
        let inactive = PolicyV1 {
            active: "False".into(), scope: "authentication".into(), action: "autosms='".into(), ..PolicyV1::default()
        };
        records.push((PolicyName::from(inactive_name.as_str()), Arc::new(inactive)));
        prop_assert_eq!(outcome(&forward), outcome(&PolicySet::compile(records)));
    }

    #[test]
    fn arbitrary_input_does_not_panic(texts in prop::array::uniform6("\\PC{0,24}"), scope in prop::sample::select(&Scope::ALL[..])) {
        let [action, user, realm, client, time, file] = texts;
        let record = PolicyV1 {
            active: "".into(), scope: scope.name().into(), action: action.into(), realm: realm.into(),
            user: user.into(), client: client.into(), time: time.into(),
        };
        let set = PolicySet::compile([(PolicyName::from("p"), Arc::new(record))]);
        let hans = subject(identity("hans", "r1", "res1"), "10.1.1.1");
        for action in [None, Some("autosms"), Some("read")] {
            let lookup = Lookup { scope, action, ..STRICT };
            let _ = set.select(&lookup, &hans, &mut FakeDirectory::with_sample_users());
        }
        let _ = crate::policy::import_export::import(&file);
    }
}

#[test]
fn only_a_prohibition_that_names_the_admin_realm_rejects_administrators() {
    let root = subject(identity("root", "linotp_admins", "res1"), "10.1.1.1");
    for (realm, is_allowed) in [("*", true), ("linotp_admins", false)] {
        let set = policy_set(
            "authorization",
            &[
                ("A", "*", realm, "*", "!authorize"),
                ("B", "r*", "*", "*", "authorize"),
                ("C", "root", "*", "*", "!authorize"),
            ],
        );
        let outcome = set.authorize(&root, true, &mut FakeDirectory::empty()).unwrap();
        assert_eq!(matches!(outcome, Authorization::Allowed), is_allowed, "{realm}");
    }
}

#[test]
fn priorities_rank_only_the_policies_that_have_one() {
    let set = policy_set(
        "authentication",
        &[
            ("a", "hans", "*", "*", "smstext=a, challenge_response=hmac, policy_priority=2"),
            ("b", "*", "*", "10.0.0.0/8", "smstext=b, challenge_response=totp, policy_priority=1"),
            ("c", "max", "*", "*", "smstext=c, challenge_response=pw"),
        ],
    );
    let directory = &mut FakeDirectory::empty();
    for (user, client, action, value, applying) in [
        ("hans", "10.0.0.1", "smstext", "b", "b"),
        ("hans", "192.0.2.1", "smstext", "a", "a"),
        ("max", "10.0.0.1", "smstext", "c", "c"),
        ("hans", "10.0.0.1", "challenge_response", "hmac totp", "ab"),
        ("max", "10.0.0.1", "challenge_response", "pw", "c"),
    ] {
        let (scope, subject) = (Scope::Authentication, subject(identity(user, "realm", "res1"), client));
        let found = set.named_value::<Box<str>>(scope, action, &subject, directory).unwrap().unwrap();
        assert_eq!((&*found.value, found.contradicted_by), (value, None));
        let effective = set.effective_value(scope, action, &subject, directory).unwrap().unwrap();
        assert_eq!(effective.1, RawValue::Text(value.into()));
        let mut explained = set.explain(&Lookup::for_action(scope, action), &subject, directory).unwrap();
        explained.retain(|(_, result)| *result == Applicability::Applies);
        assert_eq!(explained.iter().map(|(policy, _)| policy.name.as_str()).collect::<String>(), applying);
    }
}

#[test]
fn priorities_do_not_extend_an_allow_list() {
    let rows = [("a", "*", "*", "*", "authorize, policy_priority=1"), ("b", "max", "*", "*", "authorize")];
    let (set, hans) =
        (policy_set("authorization", &rows), subject(identity("hans", "realm", "res1"), "10.0.0.1"));
    assert!(matches!(set.authorize(&hans, false, &mut FakeDirectory::empty()), Ok(Authorization::NotListed)));
}
