//! Evaluates translated policies. The expected results follow from the old servers' `lib/policy.py`.

use std::sync::Arc;

use tessera_core::decision::Stop;
use tessera_core::policy::action_syntax::RawValue;
use tessera_core::policy::query::Authorization;
use tessera_core::policy::{self, Identity, PolicySet, Subject};
use tessera_core::user::UserEntry;

use super::attributes::Attributes;
use super::old_server::Version;
use super::*;

/// Login, realm, department and group.
const USERS: [[&str; 4]; 4] = [
    ["anna", "staff", "sales", "cn=vpn,dc=example"],
    ["bob", "staff", "Sales", "cn=guests,dc=example"],
    ["C@example.org", "staff", "", "cn=vpn,dc=example"],
    ["eve", "admins", "it", "cn=it,dc=example"],
];

struct NoNamesakes;

impl policy::Directory for NoNamesakes {
    fn find(&mut self, _: &str, _: &str) -> Result<Option<Arc<UserEntry>>, Stop> {
        Ok(None)
    }
}

/// Translates policies written as `ACTIONS;column=value;…`. `if=KEY COMPARATOR VALUE` adds a condition.
fn migrate(version: Version, scope: &str, policies: &[&str]) -> Plan {
    let (mut rows, mut conditions) = (Vec::new(), Vec::new());
    for (index, policy) in policies.iter().enumerate() {
        let id = index.to_string();
        let text = format!("action={policy};scope={scope};active=1;name=p{id};id={id}");
        let cells: Vec<_> = text.split(';').map(|cell| cell.split_once('=').unwrap()).collect();
        for (_, test) in cells.iter().filter(|cell| cell.0 == "if") {
            let mut own = vec![("policy_id", id.as_str()), ("section", "userinfo")];
            own.extend(["Key", "comparator", "Value"].into_iter().zip(test.splitn(3, ' ')));
            conditions.push(Row::from_cells(&[own, cells.clone()].concat()));
        }
        rows.push(Row::from_cells(&cells));
    }
    let (mut directory, mut attributes) = (Directory::default(), BTreeMap::new());
    let options =
        [("USERINFO", "{'unit': 'ou', 'groups': 'memberOf'}"), ("MULTIVALUEATTRIBUTES", "['groups']")]
            .map(|(key, value)| Row::from_cells(&[("Key", key), ("Value", value)]));
    for name in ["staff", "admins"] {
        directory.realms.insert(name.to_owned(), vec![format!("{name}_ldap")]);
        attributes.insert(
            format!("{name}_ldap"),
            Attributes::new(&Row::from_cells(&[("rtype", "ldapresolver")]), &options),
        );
    }
    directory.admin_realms.push("admins".to_owned());
    let old = OldServer {
        version,
        directory: &directory,
        servers: &Servers::default(),
        attributes,
        token_types: BTreeSet::new(),
    };
    let mut plan = Plan::default();
    translate(&rows, &conditions, &old, &mut plan);
    plan
}

/// Returns the action's value for each of [`USERS`], with `+` for on and `-` for off.
fn values(plan: &Plan, scope: Scope, action: &str) -> String {
    let set =
        PolicySet::compile(plan.policies.iter().map(|policy| (policy.name.clone(), policy.record.clone())));
    let value = |[login, realm, unit, group]: [&str; 4]| {
        let attributes =
            [("unit", unit), ("groups", group)].map(|(key, value)| (key.to_owned(), value.to_owned()));
        let mut entry = UserEntry::new(login.into(), login.to_owned(), attributes.into());
        entry.ignores_case = true;
        let lowercase = login.to_lowercase();
        let (resolver, realm) = (format!("{realm}_ldap"), Some(realm));
        let user = Identity {
            login,
            lowercase_login: Some(&lowercase),
            realm,
            resolver: Some(&resolver),
            entry: Some(&entry),
        };
        let subject =
            Subject { user: Some(user), realm, client: "10.0.0.1".parse().ok(), ..Subject::default() };
        let found = match action {
            "authorize" => {
                matches!(set.authorize(&subject, false, &mut NoNamesakes).unwrap(), Authorization::Allowed)
                    .then_some(RawValue::On)
            }
            _ => set.effective_value(scope, action, &subject, &mut NoNamesakes).unwrap().map(|found| found.1),
        };
        match found {
            Some(RawValue::Text(text)) => text,
            Some(RawValue::On) => "+".into(),
            Some(RawValue::Off) | None => "-".into(),
        }
    };
    USERS.map(value).join(",")
}

/// Omits the warning about case, which every list of users gets.
fn effects(plan: &Plan) -> Vec<String> {
    plan.report
        .entries()
        .iter()
        .flat_map(|(.., entry)| &entry.affects)
        .filter(|effect| !effect.logins.only_other_case)
        .map(ToString::to_string)
        .collect()
}

#[track_caller]
fn assert_exact(scope: Scope, policies: &[&str], action: &str, expected: &str) {
    let plan = migrate(Version::Since3_14, scope.name(), policies);
    assert_eq!((values(&plan, scope, action).as_str(), effects(&plan)), (expected, vec![]), "{policies:?}");
}

#[test]
fn conditions_select_the_same_users() {
    for (conditions, expected) in [
        ("realm=*, !admins;user=*, -bob", "+,-,+,-"),
        ("realm=deleted", "-,-,-,-"),
        ("user=!bob", "-,-,-,-"),
        ("user=*, !b.b", "+,+,+,+"),
        ("user=an*a, bobx*", "+,+,-,-"),
        ("user=a|e", "+,-,-,+"),
        ("user=Bob", "-,-,-,-"),
        ("user=Bob;user_case_insensitive=1", "-,+,-,-"),
        ("user=anna@staff, .*@example.org;resolver=staff_ldap", "-,-,+,-"),
        ("resolver=*, !staff_ldap", "-,-,-,+"),
        ("resolver=staff_ldap;check_all_resolvers=1", "+,+,+,-"),
        ("check_all_resolvers=1", "-,-,-,-"),
        ("time=Fri-Mon: 0-23", "-,-,-,-"),
        ("if=groups !contains cn=vpn,dc=example", "-,+,-,+"),
        ("if=groups equals cn=vpn,dc=example", "-,-,-,-"),
        ("if=unit equals sales", "+,-,-,-"),
        ("if=unit !in sales, it", "-,+,+,-"),
        ("if=unit matches [a-z]*", "+,-,+,+"),
        ("if=groups contains cn=vpn,dc=example;if=unit string_contains ALE", "+,-,-,-"),
        ("if=room equals 1;handle_missing_data=condition_is_true", "+,+,+,+"),
        ("if=room !equals 1;handle_missing_data=condition_is_false", "-,-,-,-"),
    ] {
        assert_exact(Scope::Authentication, &[&format!("passthru;{conditions}")], "passthru", expected);
    }
    let plan = migrate(Version::EduMfa, "authentication", &["passthru;resolver=*, !staff_ldap"]);
    assert_eq!(values(&plan, Scope::Authentication, "passthru"), "+,+,+,+");
}

#[test]
fn priority_beats_specificity() {
    let policies = ["otppin=none;user=anna, eve;priority=2", "otppin=userstore;realm=staff"];
    assert_exact(Scope::Authentication, &policies, "otppin", "1,1,1,2");
    assert_exact(
        Scope::Authentication,
        &["passthru", "passOnNoToken;user=bob;priority=5"],
        "passthru",
        "+,-,+,+",
    );
}

#[test]
fn lists_add_up() {
    let policies = ["challenge_response=hotp", "challenge_response=TOTP;user=bob"];
    assert_exact(Scope::Authentication, &policies, "challenge_response", "HMAC,HMAC TOTP,HMAC,HMAC");
    let policies = ["tokentype=hotp;realm=staff;priority=3", "tokentype=totp *;user=bob"];
    assert_exact(Scope::Authorization, &policies, "tokentype", "HMAC,HMAC TOTP old_*,HMAC,-");
    assert_exact(
        Scope::Authorization,
        &["serial=A B;user=bob", "serial=C"],
        "serial",
        &["A|B|C"; 4].join(","),
    );
}

#[test]
fn access_is_denied_to_the_same_users() {
    let grant = "authorized=grant_access;user=bob;priority=2";
    for (policies, expected) in [
        (&["authorized=deny_access;user=bob"][..], "+,-,+,+"),
        (&[grant], "+,+,+,+"),
        (&[grant, "authorized=deny_access;realm=staff;priority=3"], "-,+,-,+"),
        (&[grant, "authorized=deny_access;realm=staff;priority=2"], "-,-,-,+"),
    ] {
        assert_exact(Scope::Authorization, policies, "authorize", expected);
    }
}

#[test]
fn one_tap_confirms_a_push_unless_a_policy_asks_for_more() {
    let both = ["push_wait=10, edupush_wait=15"];
    assert_exact(Scope::Authentication, &both, "push_confirmation", "plain,plain,plain,plain");
    assert_exact(Scope::Authentication, &both, "push_wait", "15,15,15,15");
    let policies = [
        "push_code_to_phone;realm=staff",
        "push_require_presence;user=anna, bob;priority=7",
        "push_wait=9;user=bob;priority=8",
    ];
    assert_exact(Scope::Authentication, &policies, "push_confirmation", "presence,plain,code,plain");
}

#[test]
fn cached_logins_never_last_longer() {
    for (old, new) in [("4h", "14400s"), ("4h/5m", "300s"), ("2m/3", "120s/3"), ("2d", "86400s")] {
        let plan = migrate(Version::EduMfa, "authentication", &[&format!("auth_cache={old}")]);
        assert_eq!(values(&plan, Scope::Authentication, "auth_cache"), [new; 4].join(","));
    }
}

#[test]
fn an_unsupported_condition_makes_the_policy_stricter() {
    for (scope, old, new, expected) in [
        (Scope::Authentication, "passthru", "passthru", "-,-,-,-"),
        (Scope::Authorization, "authorized=deny_access", "authorize", "+,-,+,+"),
    ] {
        let plan = migrate(Version::Since3_14, scope.name(), &[&format!("{old};user=bob;user_agents=PAM")]);
        assert_eq!(values(&plan, scope, new), expected);
        assert_eq!(effects(&plan), ["logins may now be rejected: user bob"]);
    }
}

#[test]
fn only_listed_actions_are_harmless() {
    for (policies, expected) in [
        (&["challenge_text=Hello"][..], None),
        (&["future_text=1;realm=staff"], Some("accepted or rejected: realm staff")),
        (&[""], Some("accepted or rejected: all users")),
        (&["otppin=none;user=bob", "otppin=userstore;realm=staff"], Some("accepted: user bob, realm staff")),
        (&["otppin=none;client=10.0.0.0/8", "otppin=userstore;client=192.0.2.1"], None),
        (&["passthru;resolver=staff_ldap;if=room equals 1"], Some("accepted: resolver staff_ldap")),
    ] {
        let all = effects(&migrate(Version::EduMfa, "authentication", policies));
        let effect = all.into_iter().rfind(|effect| !effect.starts_with("forwarded"));
        assert_eq!(effect, expected.map(|text| format!("logins may now be {text}")), "{policies:?}");
    }
}

#[test]
fn administrators_gain_no_rights() {
    for (scope, policy, expected) in [
        (
            "admin",
            ".*able, -enable, smtpserver_write;adminrealm=admins;adminuser=eve",
            &["admin|disable|*|eve.admins_ldap:"][..],
        ),
        ("admin", "*;adminrealm=staff", &[]),
        ("admin", "*;user=bob", &[]),
        ("webui", "login_mode=privacyIDEA", &["selfservice|mfa_login|*|*"]),
    ] {
        let policies = migrate(Version::Since3_14, scope, &[policy]).policies.to_request();
        let results: Vec<_> =
            policies.into_iter().map(|new| [new.scope, new.action, new.realm, new.user].join("|")).collect();
        assert_eq!(results, expected, "{policy}");
    }
}

#[test]
fn denial_that_a_serial_evaded_is_announced() {
    let plan = migrate(Version::EduMfa, "authorization", &["authorized=deny_access;realm=staff"]);
    assert_eq!(effects(&plan), ["logins by serial alone may now be rejected: realm staff"]);
}

#[test]
fn a_name_in_another_case_only_restricts_and_is_announced() {
    let name = "c@example.org";
    for (scope, policy, name, action, expected) in [
        (Scope::Authentication, "otppin=none;user=", name, "otppin", "-,-,-,-"),
        (Scope::Authentication, "otppin=userstore;user=", name, "otppin", "-,-,1,-"),
        (Scope::Authentication, "otppin=userstore;user=*,!", name, "otppin", "1,1,1,1"),
        (Scope::Authentication, "otppin=userstore, passthru;user=*,!", name, "otppin", "1,1,1,1"),
        (Scope::Authentication, "passthru;user=*,!", "BOB", "passthru", "+,-,+,+"),
        (Scope::Authorization, "authorized=deny_access;user=", "BOB", "authorize", "+,-,+,+"),
    ] {
        let mut plan = migrate(Version::Since3_14, scope.name(), &[&format!("{policy}{name}")]);
        assert_eq!(values(&plan, scope, action), expected, "{policy}");
        let announced = &plan.report.entry(Kind::Policy, "p0").affects[0].logins;
        assert!(announced.only_other_case && announced.users == [format!("(?i){name}")], "{policy}");
    }
}
