use std::sync::Arc;

use tessera_core::record::{SettingV1, SettingValue};
use tessera_core::user::SettingKey;

use super::*;
use crate::params::BodyKind;
use crate::params::decode;

fn refusals(client_refusals: u64, user_refusals: u64) -> FailureLimiter {
    FailureLimiter::new(Limits { client_refusals, user_refusals, ..Limits::default() })
}

fn concerned(refusals: &FailureLimiter, client: &str, query: &str) -> Vec<LimitKey> {
    refusals.concerned(&refusals.client(client), "/validate/check", &params(query), &user(query), &settings())
}

fn params(query: &str) -> Params {
    decode(Some(query), BodyKind::None, b"").unwrap()
}

fn user(query: &str) -> UserParams {
    let params = params(query);
    UserParams {
        user: params.owned("user").unwrap_or_default(),
        realm: params.owned("realm"),
        res_conf: None,
    }
}

fn settings() -> Settings {
    let value = SettingValue::Plain("corp".into());
    let mut settings = Settings::default();
    let record = SettingV1 { value, kind: "".into(), description: "".into() };
    settings.insert(SettingKey::from("DefaultRealm"), Arc::new(record));
    settings
}

fn about(path: &str, query: &str) -> Option<LimitKey> {
    named(path, &params(query), &user(query), &settings())
}

#[test]
fn a_user_is_one_however_the_request_names_him() {
    let alice = about("/validate/check", "user=alice");
    assert!(alice.is_some());
    for query in [
        "user=alice%40corp",
        "user=CORP%5Calice",
        "user=alice&realm=corp%20%20",
        "user=%20ALICE%20",
        "user=alice&x=1",
    ] {
        assert_eq!(about("/validate/check", query), alice, "{query}");
    }
    assert_ne!(about("/validate/check", "user=alice&realm=lab"), alice);
    assert_ne!(about("/validate/check", "user=al%20ice"), alice);
}

#[test]
fn what_an_endpoint_does_not_decide_by_makes_no_difference() {
    for (path, one, other) in [
        ("/admin/login", "username=admin&user=u1", "username=admin&user=u2"),
        ("/validate/check_s", "serial=A&user=u1", "serial=A&user=u2"),
        ("/validate/check_t", "transactionid=12.01&user=u1", "state=12.02&user=u2"),
        ("/validate/check_t", "transactionid=12.01", "transaction_id=12.02"),
        ("/validate/check", "user=m%C3%BCller", "user=mu%CC%88ller"),
        ("/validate/check", "user=alice&serial=A", "user=alice&serial=B"),
    ] {
        assert!(about(path, one).is_some(), "{path}");
        assert_eq!(about(path, one), about(path, other), "{path}");
    }
    assert_ne!(about("/admin/login", "username=admin"), about("/validate/check", "user=admin"));
}

/// Six a minute: six at once, then one every ten seconds.
#[test]
fn refusals_are_forgotten_one_by_one() {
    let refusals = refusals(6, 0);
    let all = concerned(&refusals, "192.0.2.1", "user=alice");
    for count in 0..6 {
        assert_eq!(refusals.waiting_at(&all, 0), None, "{count}");
        refusals.count_at(&all, &[], 0);
    }
    assert_eq!(refusals.waiting_at(&all, 0), Some((all[0], Duration::from_secs(10))));
    assert_eq!(refusals.waiting_at(&all, 10_000_000), None);
    refusals.count_at(&all, &[], 10_000_000);
    assert!(refusals.waiting_at(&all, 10_000_000).is_some());
    assert_eq!(refusals.waiting_at(&all, 100_000_000), None);
    let other = concerned(&refusals, "192.0.2.2", "user=alice");
    assert_eq!(refusals.waiting_at(&other, 0), None);
}

fn owner(id: u32) -> LimitKey {
    LimitKey::User(hash("owner", &["files", &id.to_string()]))
}

/// Counts how many of 1000 failures get through if each is followed by a success.
fn decided_of_1000(
    refusals: &FailureLimiter,
    all: &[LimitKey],
    refused: &[LimitKey],
    succeeds: fn(u32) -> LimitKey,
) -> usize {
    let is_decided = |round: &u32| {
        let is_free = refusals.waiting_at(all, 0).is_none();
        if is_free {
            refusals.count_at(all, refused, 0);
            refusals.refund_at(all, succeeds(*round), 0);
        }
        is_free
    };
    (0..1000).filter(is_decided).count()
}

#[test]
fn a_success_takes_back_the_refusals_of_its_owner() {
    let refusals = refusals(6, 6);
    let all = [concerned(&refusals, "192.0.2.1", "user=alice"), vec![owner(1)]].concat();
    assert_eq!(decided_of_1000(&refusals, &all, &[owner(1)], |_| owner(1)), 1000);
}

#[test]
fn a_server_with_successes_of_many_users_is_not_held_up() {
    let refusals = refusals(6, 0);
    assert_eq!(decided_of_1000(&refusals, &refusals.client("192.0.2.1"), &[], owner), 1000);
}

#[test]
fn an_account_of_ones_own_buys_no_guesses_at_others() {
    let by_address = refusals(6, 0);
    let address = by_address.client("192.0.2.1");
    assert_eq!(decided_of_1000(&by_address, &address, &[owner(1)], |_| owner(2)), 7, "one a minute");
    for victim in [owner(1), name("user", &["alice"])] {
        assert_eq!(decided_of_1000(&refusals(0, 6), &[victim], &[owner(1)], |_| owner(2)), 6);
    }
    let namesakes = [owner(1), owner(2)];
    assert_eq!(decided_of_1000(&refusals(0, 6), &namesakes, &namesakes, |_| owner(2)), 6);
}

#[test]
fn a_user_is_the_same_from_every_address() {
    let refusals = refusals(0, 1);
    let first = concerned(&refusals, "192.0.2.1", "user=alice&realm=corp");
    let second = concerned(&refusals, "198.51.100.1", "user=ALICE&realm=Corp");
    refusals.count_at(&first, &[], 0);
    assert!(matches!(refusals.waiting_at(&second, 0), Some((LimitKey::Name(_), _))));
    assert_eq!(refusals.waiting_at(&concerned(&refusals, "192.0.2.1", "user=bob&realm=corp"), 0), None);
}

#[test]
fn a_name_that_has_led_to_somebody_waits_with_him() {
    let refusals = refusals(0, 1);
    let him = owner(1001);
    refusals.count_at(&[him], &[], 0);
    let asked = concerned(&refusals, "192.0.2.1", "user=alice");
    assert_eq!(refusals.waiting_at(&asked, 0), None);
    refusals.recognise(&asked, him);
    let again = concerned(&refusals, "198.51.100.1", "user=Alice");
    assert_eq!(refusals.waiting_at(&again, 0), Some((him, Duration::from_secs(60))));
    assert_eq!(refusals.waiting_at(&again, MINUTE_MICROS), None);
    assert_eq!(refusals.waiting_at(&concerned(&refusals, "192.0.2.1", "user=bob"), 0), None);
}

#[test]
fn sites_count_as_one_and_the_trusted_not_at_all() {
    let refusals = refusals(6, 6);
    let site = |client: &str| concerned(&refusals, client, "");
    assert_eq!(site("2001:db8:1:2::3"), site("2001:db8:1:2:ffff::4"));
    let shared = |one: &str, other: &str| site(one).iter().filter(|who| site(other).contains(who)).count();
    assert_eq!(shared("2001:db8:1:2::3", "2001:db8:1:3::3"), 2);
    assert_eq!(shared("2001:db8:1:2::3", "2001:db8:1:200::3"), 1);
    assert_eq!(shared("2001:db8:1:2::3", "2001:db8:2:2::3"), 0);
    assert_eq!(site("::ffff:192.0.2.1"), site("192.0.2.1"));
    for client in ["127.0.0.1", "127.1.2.3", "::1", "::ffff:127.0.0.1"] {
        assert!(concerned(&refusals, client, "user=alice").is_empty(), "{client}");
    }
}

/// Six a minute per /64, and four times that for a whole /56.
#[test]
fn a_site_does_not_escape_by_its_other_networks() {
    let refusals = refusals(6, 0);
    let mut refused = 0;
    for network in 0..100 {
        let all = concerned(&refusals, &format!("2001:db8:1:{network:x}::1"), "");
        if refusals.waiting_at(&all, 0).is_none() {
            refusals.count_at(&all, &[], 0);
            refused += 1;
        }
    }
    assert_eq!(refused, 24);
}

#[test]
fn memory_is_bounded() {
    let refusals = refusals(1, 0);
    for number in 0..=u32::try_from(REMEMBERED_MAX).unwrap() {
        refusals.count_at(&[LimitKey::Client(IpAddr::from(number.to_be_bytes()), 32)], &[], 0);
    }
    assert_eq!(refusals.free_at.lock().unwrap().len(), REMEMBERED_MAX);
}

#[test]
fn probes_are_no_successes() {
    for (path, guarded) in [
        ("/validate/check", true),
        ("/admin/login", true),
        ("/tools/setPassword", true),
        ("/validate/ok", false),
        ("/validate/fail", false),
        ("/admin/show", false),
        ("/metrics", false),
    ] {
        assert_eq!(guards(path), guarded, "{path}");
    }
}
