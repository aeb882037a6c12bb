//! Disabled and expired accounts in LDAP directories.

use std::collections::BTreeSet;

use tessera_core::decision::facts::{Answer, Question};
use tessera_core::time::UnixMillis;
use tessera_core::user::AccountStatus;
use tessera_core::user::account::AccountRestriction;

use super::clock::Clock;
use super::ldap::{ldap_resolver, uri};
use super::slapd::Slapd;

#[tokio::test]
#[ignore = "servers: needs slapd"]
async fn active_directory_users_include_account_status() {
    let _clock = Clock::stop();
    let slapd = Slapd::start(0, 1, false);
    let directory = ldap_resolver(&uri(slapd.port), &[("UIDTYPE", "objectGUID")]);
    let other = ldap_resolver(&uri(slapd.port), &[]);
    let guid = Some(0x00ff_1020_3040_5060_7080_90a0_b0c0_d0e0_u128.to_be_bytes());
    let enabled = AccountStatus { guid, ..AccountStatus::ENABLED };
    assert_eq!(directory.by_login("alice").await.unwrap().unwrap().account, enabled);
    // 2020-01-01T00:00:00Z, as a Windows `FILETIME` and as Unix time.
    let (filetime, end) = ("132223104000000000", UnixMillis::from_seconds(1_577_836_800));
    for (flags, expires, is_disabled, expires_at) in [
        ("514", "9223372036854775807", true, None),
        ("512", filetime, false, Some(end)),
        ("66048", "0", false, None),
    ] {
        slapd.set("uid=alice,dc=example", "userAccountControl", flags).await;
        slapd.set("uid=alice,dc=example", "accountExpires", expires).await;
        let alice = directory.by_login("alice").await.unwrap().unwrap();
        assert_eq!(alice.account, AccountStatus { is_disabled, expires_at, ..enabled });
        assert_eq!(
            directory.find_by_id(alice.user_id.as_str()).await.unwrap().unwrap().account,
            alice.account
        );
        assert_eq!(
            other.by_login("alice").await.unwrap().unwrap().account,
            AccountStatus { guid: None, ..alice.account }
        );
    }
}

const ENABLED: AccountStatus = AccountStatus::ENABLED;
const DISABLED: AccountStatus = AccountStatus { is_disabled: true, ..ENABLED };
const LOCKED: AccountStatus = AccountStatus { restriction: Some(AccountRestriction::Locked), ..ENABLED };
/// Expired at the start of 2020.
const EXPIRED: AccountStatus =
    AccountStatus { expires_at: Some(UnixMillis::from_seconds(1_577_836_800)), ..ENABLED };

const STATES: &[(&str, &str, AccountStatus)] = &[
    ("nsAccountLock", "TRUE", DISABLED),
    ("nsAccountLock", "false", ENABLED),
    ("nsAccountLock", "perhaps", DISABLED),
    ("accountUnlockTime", "99990101000000Z", LOCKED),
    ("accountUnlockTime", "19700101000000Z", LOCKED),
    ("accountUnlockTime", "20200101000000Z", ENABLED),
    ("pwdAccountLockedTime", "000001010000Z", DISABLED),
    ("pwdStartTime", "99990101000000Z", DISABLED),
    ("pwdStartTime", "20200101000000Z", ENABLED),
    ("pwdEndTime", "20200101000000Z", EXPIRED),
    ("shadowExpire", "18262", EXPIRED),
    ("shadowExpire", "-1", ENABLED),
    ("shadowExpire", "0", ENABLED),
    ("krbPrincipalExpiration", "20200101000000Z", EXPIRED),
    ("krbPrincipalExpiration", "19700101000000Z", ENABLED),
    ("krb5ValidEnd", "20200101000000Z", EXPIRED),
    ("sambaAcctFlags", "[DU]", DISABLED),
    ("sambaAcctFlags", "[UL]", LOCKED),
    ("sambaAcctFlags", "[UX]", ENABLED),
    ("sambaKickoffTime", "1577836800", EXPIRED),
    ("sambaKickoffTime", "2147483647", ENABLED),
    ("loginDisabled", "TRUE", DISABLED),
    ("loginExpirationTime", "20200101000000Z", EXPIRED),
    ("lockedByIntruder", "TRUE", LOCKED),
    ("ds-pwp-account-disabled", "true", DISABLED),
    ("ds-pwp-account-expiration-time", "20200101000000Z", EXPIRED),
    ("inetUserStatus", "Inactive", DISABLED),
    ("inetUserStatus", "Active", ENABLED),
    ("msDS-UserAccountDisabled", "TRUE", DISABLED),
    ("ibm-pwdAccountLocked", "true", DISABLED),
    ("orclIsEnabled", "DISABLED", DISABLED),
    ("orclIsEnabled", "ENABLED", ENABLED),
    ("ak-active", "FALSE", DISABLED),
    ("ak-active", "TRUE", ENABLED),
];

#[tokio::test]
#[ignore = "servers: needs slapd"]
async fn the_status_attributes_of_other_directories_are_read() {
    let _clock = Clock::stop();
    let is_native = |name: &str| name.starts_with("pwd");
    let foreign: BTreeSet<&str> =
        STATES.iter().map(|(name, ..)| *name).filter(|name| !is_native(name)).collect();
    let slapd = Slapd::with_password_policy(&foreign);
    let directory = ldap_resolver(&uri(slapd.port), &[]);
    for &(name, value, expected) in STATES {
        slapd.set("uid=alice,dc=example", name, value).await;
        let alice = directory.by_login("alice").await.unwrap().unwrap();
        let by_id = directory.find_by_id(alice.user_id.as_str()).await.unwrap().unwrap();
        assert_eq!([alice.account, by_id.account], [expected; 2], "{name}: {value}");
        if is_native(name) {
            assert_eq!(directory.accepts("alice", "alice-password").await, Ok(expected == ENABLED), "{name}");
        }
        slapd.set("uid=alice,dc=example", name, "").await;
    }
}

#[tokio::test]
#[ignore = "servers: needs slapd"]
async fn wrong_passwords_neither_disable_nor_hide_an_account() {
    let _clock = Clock::stop();
    let slapd = Slapd::with_password_policy(&BTreeSet::new());
    let directory = ldap_resolver(&uri(slapd.port), &[]);
    for password in ["guess", "bob-password"] {
        assert_eq!(directory.accepts("bob", password).await, Ok(false));
    }
    assert_eq!(directory.by_login("bob").await.unwrap().unwrap().account, LOCKED);
    assert_eq!(directory.search(&[("username", "bob")]).await.unwrap(), ["bob"]);
}

#[tokio::test]
#[ignore = "servers: needs slapd"]
async fn reset_and_expired_passwords_are_rejected_and_explained() {
    let slapd = Slapd::with_password_policy(&BTreeSet::new());
    let assert_restriction = async |login: &str, expected: Option<AccountRestriction>| {
        // A resolver caches the policies.
        let directory = ldap_resolver(&uri(slapd.port), &[]);
        let user = directory.by_login(login).await.unwrap().unwrap();
        let (resolver, user_id) = (directory.resolver.clone(), user.user_id.clone());
        let answer =
            directory.ask(&Question::CheckPassword { resolver, user_id, password: "new".into() }).await;
        assert_eq!(answer, expected.map_or(Answer::Verdict(true), Answer::PasswordRefused), "{login}");
        assert_eq!(user.account.restriction, expected, "{login}");
    };
    for dn in ["uid=alice,dc=example", "uid=bob,dc=example"] {
        slapd.set_password(dn, "new").await;
    }
    slapd.set("uid=alice,dc=example", "pwdReset", "TRUE").await;
    assert_restriction("alice", None).await;
    slapd.set("cn=policy,dc=example", "pwdMustChange", "TRUE").await;
    assert_restriction("alice", Some(AccountRestriction::PasswordMustChange)).await;
    assert_restriction("bob", None).await;

    slapd.set("cn=policy,dc=example", "pwdMaxAge", "1").await;
    // slapd counts whole seconds by its own clock.
    tokio::time::sleep(std::time::Duration::from_secs(3)).await;
    assert_restriction("bob", Some(AccountRestriction::PasswordExpired)).await;
}

#[tokio::test]
#[ignore = "servers: needs slapd"]
async fn a_lock_ends_when_the_policy_says_so() {
    let _clock = Clock::stop();
    let slapd = Slapd::with_password_policy(&BTreeSet::new());
    slapd.set("uid=bob,dc=example", "pwdAccountLockedTime", "20200101000000Z").await;
    for (seconds, expected) in [("0", LOCKED), ("2000000000", LOCKED), ("60", ENABLED)] {
        slapd.set("cn=policy,dc=example", "pwdLockoutDuration", seconds).await;
        let directory = ldap_resolver(&uri(slapd.port), &[]);
        assert_eq!(directory.by_login("bob").await.unwrap().unwrap().account, expected, "{seconds}");
        assert_eq!(directory.accepts("bob", "bob-password").await, Ok(expected == ENABLED), "{seconds}");
    }
}
