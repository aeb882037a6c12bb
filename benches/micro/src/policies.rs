//! Measures all policy lookups for one `/validate/check` with 1,000 policies. The budget is 20 microseconds.

use std::hint::black_box;
use std::net::{IpAddr, Ipv4Addr};
use std::sync::Arc;

use tessera_core::decision::Stop;
use tessera_core::policy::catalogue::authentication::{
    FORWARD_ON_NO_TOKEN, FORWARD_SERVER, OTPPIN, PASS_ON_NO_TOKEN, PASSTHRU,
};
use tessera_core::policy::catalogue::authorization::{
    AUTHORIZE, DETAIL_ON_FAIL, DETAIL_ON_SUCCESS, SERIAL, SETREALM, TOKENTYPE,
};
use tessera_core::policy::{Directory, Identity, PolicySet, Subject};
use tessera_core::record::PolicyV1;
use tessera_core::time::UnixMillis;
use tessera_core::time::time_zone::Zone;
use tessera_core::user::{PolicyName, UserEntry};

use crate::timing::{measure, print_header, print_row};

const POLICY_COUNT: usize = 1000;

/// An empty directory. No policy in this benchmark needs a resolver lookup.
struct EmptyDirectory;

impl Directory for EmptyDirectory {
    fn find(&mut self, _: &str, _: &str) -> Result<Option<Arc<UserEntry>>, Stop> {
        Ok(None)
    }
}

/// Returns the scope, action, user, realm and client of the nth policy.
type PolicyGenerator = fn(usize) -> (&'static str, String, String, String, String);

fn build_policy_set(generator: PolicyGenerator) -> PolicySet {
    PolicySet::compile((0..POLICY_COUNT).map(|n| {
        let (scope, action, user, realm, client) = generator(n);
        let record = PolicyV1 {
            active: "True".into(),
            scope: scope.into(),
            action: action.into(),
            realm: realm.into(),
            user: user.into(),
            client: client.into(),
            time: "".into(),
        };
        (PolicyName::from(format!("policy_{n}")), Arc::new(record))
    }))
}

/// Models a bank with 100 branches, each with its own realm and ten policies.
fn per_realm_policy(n: usize) -> (&'static str, String, String, String, String) {
    let (scope, action) = [
        ("authentication", "otppin=1"),
        ("authentication", "passthru"),
        ("authentication", "challenge_response=hmac"),
        ("authorization", "authorize"),
        ("authorization", "tokentype=hmac totp"),
        ("authorization", "detail_on_fail"),
        ("enrollment", "maxtoken=3, tokencount=100"),
        ("selfservice", "enrollHMAC, reset, setOTPPIN"),
        ("admin", "enable, disable, reset"),
        ("authentication", "smstext=\"Code <otp>\", sms_provider=A B"),
    ][n % 10];
    let realm = format!("branch{}", n / 10);
    (scope, action.to_owned(), "*".to_owned(), realm, "10.0.0.0/8, -10.1.1.1".to_owned())
}

/// The realistic worst case: all policies set the same action in the same realm, each for a different user.
fn per_user_policy(n: usize) -> (&'static str, String, String, String, String) {
    ("authentication", "otppin=1".to_owned(), format!("user{n}"), "branch42".to_owned(), "*".to_owned())
}

/// Like [`per_user_policy`], but each policy matches users with a regular expression.
fn regex_policy(n: usize) -> (&'static str, String, String, String, String) {
    let user = format!("[a-z]+{n}");
    ("authentication", "otppin=1".to_owned(), user, "branch42".to_owned(), "*".to_owned())
}

/// Performs the policy lookups for one login, and returns the number of actions that apply.
fn run_login_lookups(set: &PolicySet, subject: &Subject<'_>) -> usize {
    let mut found = 0;
    for text in [&SETREALM, &FORWARD_SERVER, &TOKENTYPE, &SERIAL] {
        found += usize::from(set.value(text, subject, &mut EmptyDirectory).unwrap().is_some());
    }
    for flag in [&FORWARD_ON_NO_TOKEN, &PASS_ON_NO_TOKEN] {
        found += usize::from(set.value(flag, subject, &mut EmptyDirectory).unwrap().is_some());
    }
    found += usize::from(set.value(&OTPPIN, subject, &mut EmptyDirectory).unwrap().is_some());
    for action in [&AUTHORIZE, &PASSTHRU, &DETAIL_ON_SUCCESS, &DETAIL_ON_FAIL] {
        found += usize::from(set.is_set(action.scope, action.name, subject, &mut EmptyDirectory).unwrap());
    }
    found
}

pub(crate) fn run() {
    let identity = Identity {
        login: "user500",
        realm: Some("branch42"),
        resolver: Some("staff"),
        ..Identity::default()
    };
    let subject = Subject {
        user: Some(identity),
        realm: Some("branch42"),
        client: Some(IpAddr::V4(Ipv4Addr::new(10, 2, 3, 4))),
        nas: None,
        is_client_unreadable: false,
        time: Some(Zone::default().wall_time(UnixMillis(1_795_293_000_000))),
    };
    print_header(&["With 1,000 policies", "Time"]);
    let cases: [(&str, PolicyGenerator, usize); 3] = [
        ("ten per realm", per_realm_policy, 5),
        ("one per user", per_user_policy, 1),
        ("one regex each", regex_policy, 1),
    ];
    for (name, generator, actions) in cases {
        let set = build_policy_set(generator);
        let look_up =
            || assert_eq!(run_login_lookups(black_box(&set), black_box(&subject)), actions, "{name}");
        print_row(&format!("Lookups for one login, {name}"), &measure([look_up]));
    }
    let compile = || assert_eq!(build_policy_set(black_box(per_realm_policy)).iter().count(), POLICY_COUNT);
    print_row("Compile them", &measure([compile]));
}
