//! Disabled and expired accounts, in a directory with Active Directory attributes.

use tessera_core::time::UnixMillis;
use tessera_core::user::AccountStatus;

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
        assert_eq!(other.by_login("alice").await.unwrap().unwrap().account, AccountStatus::ENABLED);
    }
}
