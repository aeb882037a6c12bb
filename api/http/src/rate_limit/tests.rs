use std::sync::Arc;

use tessera_core::record::{SettingV1, SettingValue};
use tessera_core::settings::Settings;
use tessera_core::user::SettingKey;

use super::*;
use crate::params::BodyKind;
use crate::params::decode;

fn new_limiter(client_refusals: u64, user_refusals: u64) -> FailureLimiter {
    FailureLimiter::new(Limits { client_refusals, refusals_per_user: user_refusals, ..Limits::default() })
}

fn keys_for(limiter: &FailureLimiter, client: &str, query: &str) -> Vec<LimitKey> {
    limiter.request_keys(
        &limiter.client_keys(client),
        "/validate/check",
        &params(query),
        &user(query),
        &configuration(),
    )
}

fn params(query: &str) -> Params {
    decode(Some(query), BodyKind::None, b"").unwrap()
}

fn user(query: &str) -> UserParams {
    let params = params(query);
    UserParams {
        user: params.get_owned("user").unwrap_or_default(),
        realm: params.get_owned("realm"),
        res_conf: None,
    }
}

fn configuration() -> Configuration {
    let value = SettingValue::Plain("corp".into());
    let mut settings = Settings::default();
    let record = SettingV1 { value, kind: "".into(), description: "".into() };
    settings.insert(SettingKey::from("DefaultRealm"), Arc::new(record));
    let realms = [("corp".into(), Arc::default())].into();
    let realm_aliases = [("corp.example".into(), "corp".into())].into();
    Configuration { settings, realms, realm_aliases, ..Configuration::default() }
}

fn key_for(path: &str, query: &str) -> Option<LimitKey> {
    request_key(path, &params(query), &user(query), &configuration())
}

#[test]
fn all_spellings_of_a_user_share_a_key() {
    let alice = key_for("/validate/check", "user=alice");
    assert!(alice.is_some());
    for query in [
        "user=alice%40corp",
        "user=CORP%5Calice",
        "user=alice&realm=corp%20%20",
        "user=%20ALICE%20",
        // Full-width letters, a soft hyphen and a zero-width space, and an accent.
        "user=%EF%BD%81l%EF%BC%A9ce",
        "user=al%C2%ADi%E2%80%8Bce",
        "user=alic%C3%A9",
        "user=alice&x=1",
        "user=alice%40corp.example",
        "user=alice%40corp&realm=corp.example",
    ] {
        assert_eq!(key_for("/validate/check", query), alice, "{query}");
    }
    assert_ne!(key_for("/validate/check", "user=alice&realm=lab"), alice);
    assert_ne!(key_for("/validate/check", "user=al%20ice"), alice);
}

#[test]
fn irrelevant_parameters_do_not_change_the_key() {
    for (path, one, other) in [
        ("/admin/login", "username=admin&user=u1", "username=admin&user=u2"),
        ("/validate/check_s", "serial=A&user=u1", "serial=A&user=u2"),
        ("/validate/check_t", "transactionid=12.01&user=u1", "state=12.02&user=u2"),
        ("/validate/check_t", "transactionid=12.01", "transaction_id=12.02"),
        ("/validate/check", "user=m%C3%BCller", "user=mu%CC%88ller"),
        ("/validate/check", "user=alice&serial=A", "user=alice&serial=B"),
    ] {
        assert!(key_for(path, one).is_some(), "{path}");
        assert_eq!(key_for(path, one), key_for(path, other), "{path}");
    }
    assert_ne!(key_for("/admin/login", "username=admin"), key_for("/validate/check", "user=admin"));
}

/// A limit of six per minute allows a burst of six, then one every ten seconds.
#[test]
fn failures_expire_one_at_a_time() {
    let limiter = new_limiter(6, 0);
    let all = keys_for(&limiter, "192.0.2.1", "user=alice");
    for count in 0..6 {
        assert_eq!(limiter.retry_after_at(&all, 0), None, "{count}");
        limiter.record_failure_at(&all, &[], 0);
    }
    assert_eq!(limiter.retry_after_at(&all, 0), Some((all[0], Duration::from_secs(10))));
    assert_eq!(limiter.retry_after_at(&all, 10_000_000), None);
    limiter.record_failure_at(&all, &[], 10_000_000);
    assert!(limiter.retry_after_at(&all, 10_000_000).is_some());
    assert_eq!(limiter.retry_after_at(&all, 100_000_000), None);
    let other = keys_for(&limiter, "192.0.2.2", "user=alice");
    assert_eq!(limiter.retry_after_at(&other, 0), None);
}

fn owner(id: u32) -> LimitKey {
    LimitKey::User(hash("owner", &["files", &id.to_string()]))
}

/// Counts how many of 1000 failed attempts the rate limiter allows if each is followed by a successful attempt.
fn count_allowed(
    limiter: &FailureLimiter,
    keys: &[LimitKey],
    failing_users: &[LimitKey],
    successful_user: fn(u32) -> LimitKey,
) -> usize {
    let try_login = |round: &u32| {
        let is_allowed = limiter.retry_after_at(keys, 0).is_none();
        if is_allowed {
            limiter.record_failure_at(keys, failing_users, 0);
            limiter.refund_at(keys, successful_user(*round), 0);
        }
        is_allowed
    };
    (0..1000).filter(try_login).count()
}

#[test]
fn success_refunds_earlier_failures_of_the_same_user() {
    let limiter = new_limiter(6, 6);
    let all = [keys_for(&limiter, "192.0.2.1", "user=alice"), vec![owner(1)]].concat();
    assert_eq!(count_allowed(&limiter, &all, &[owner(1)], |_| owner(1)), 1000);
}

#[test]
fn server_with_many_successful_users_is_not_throttled() {
    let limiter = new_limiter(6, 0);
    assert_eq!(count_allowed(&limiter, &limiter.client_keys("192.0.2.1"), &[], owner), 1000);
}

#[test]
fn login_does_not_clear_failures_of_other_users() {
    let by_address = new_limiter(6, 0);
    let address = by_address.client_keys("192.0.2.1");
    assert_eq!(count_allowed(&by_address, &address, &[owner(1)], |_| owner(2)), 7, "one refund per minute");
    for victim in [owner(1), name_key("user", &["alice"])] {
        assert_eq!(count_allowed(&new_limiter(0, 6), &[victim], &[owner(1)], |_| owner(2)), 6);
    }
    let same_name_users = [owner(1), owner(2)];
    assert_eq!(count_allowed(&new_limiter(0, 6), &same_name_users, &same_name_users, |_| owner(2)), 6);
}

#[test]
fn user_limit_applies_across_addresses() {
    let limiter = new_limiter(0, 1);
    let first = keys_for(&limiter, "192.0.2.1", "user=alice&realm=corp");
    let second = keys_for(&limiter, "198.51.100.1", "user=ALICE&realm=Corp");
    limiter.record_failure_at(&first, &[], 0);
    assert!(matches!(limiter.retry_after_at(&second, 0), Some((LimitKey::Name(_), _))));
    assert_eq!(limiter.retry_after_at(&keys_for(&limiter, "192.0.2.1", "user=bob&realm=corp"), 0), None);
}

#[test]
fn alias_of_a_throttled_user_is_throttled() {
    let limiter = new_limiter(0, 1);
    let user_key = owner(1001);
    limiter.record_failure_at(&[user_key], &[], 0);
    let first = keys_for(&limiter, "192.0.2.1", "user=alice");
    assert_eq!(limiter.retry_after_at(&first, 0), None);
    limiter.record_alias(&first, user_key);
    let again = keys_for(&limiter, "198.51.100.1", "user=Alice");
    assert_eq!(limiter.retry_after_at(&again, 0), Some((user_key, Duration::from_secs(60))));
    assert_eq!(limiter.retry_after_at(&again, MICROS_PER_MINUTE), None);
    assert_eq!(limiter.retry_after_at(&keys_for(&limiter, "192.0.2.1", "user=bob"), 0), None);
}

#[test]
fn ipv6_clients_share_a_limit_key_per_network_and_trusted_clients_have_no_key() {
    let limiter = new_limiter(6, 6);
    let site = |client: &str| keys_for(&limiter, client, "");
    assert_eq!(site("2001:db8:1:2::3"), site("2001:db8:1:2:ffff::4"));
    let shared_keys =
        |one: &str, other: &str| site(one).iter().filter(|user| site(other).contains(user)).count();
    assert_eq!(shared_keys("2001:db8:1:2::3", "2001:db8:1:3::3"), 2);
    assert_eq!(shared_keys("2001:db8:1:2::3", "2001:db8:1:200::3"), 1);
    assert_eq!(shared_keys("2001:db8:1:2::3", "2001:db8:2:2::3"), 0);
    assert_eq!(site("::ffff:192.0.2.1"), site("192.0.2.1"));
    for client in ["127.0.0.1", "127.1.2.3", "::1", "::ffff:127.0.0.1"] {
        assert!(keys_for(&limiter, client, "user=alice").is_empty(), "{client}");
    }
}

/// The limit is six per minute for a /64, and four times that for a whole /56.
#[test]
fn rotating_ipv6_subnets_does_not_evade_the_limit() {
    let limiter = new_limiter(6, 0);
    let mut refused = 0;
    for network in 0..100 {
        let all = keys_for(&limiter, &format!("2001:db8:1:{network:x}::1"), "");
        if limiter.retry_after_at(&all, 0).is_none() {
            limiter.record_failure_at(&all, &[], 0);
            refused += 1;
        }
    }
    assert_eq!(refused, 24);
}

#[test]
fn memory_is_bounded() {
    let limiter = new_limiter(1, 0);
    for number in 0..=u32::try_from(TRACKED_KEYS_MAX).unwrap() {
        limiter.record_failure_at(&[LimitKey::Client(IpAddr::from(number.to_be_bytes()), 32)], &[], 0);
    }
    assert_eq!(limiter.free_at.lock().len(), TRACKED_KEYS_MAX);
}

#[test]
fn probes_do_not_count_as_successes() {
    for (path, guarded) in [
        ("/validate/check", true),
        ("/admin/login", true),
        ("/tools/setPassword", true),
        ("/validate/ok", false),
        ("/validate/fail", false),
        ("/admin/show", false),
        ("/metrics", false),
    ] {
        assert_eq!(is_brute_force_target(path), guarded, "{path}");
    }
}
