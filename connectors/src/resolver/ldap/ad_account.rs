//! Reads the state and the kind of an Active Directory account.

use tessera_core::time::UnixMillis;
use tessera_core::user::AccountStatus;
use tessera_core::user::account::AccountRestriction;

use super::entry::Entry;

pub(super) const FLAGS_ATTR: &str = "userAccountControl";
/// The account's expiry time, in units of 100 ns since 1601.
pub(super) const EXPIRES_ATTR: &str = "accountExpires";
/// Flags that the server computes from the account's lockout and password policies.
const COMPUTED_FLAGS_ATTR: &str = "msDS-User-Account-Control-Computed";
const PASSWORD_SET_ATTR: &str = "pwdLastSet";
const GUID_ATTR: &str = "objectGUID";
const TYPE_ATTR: &str = "sAMAccountType";
/// Set on built-in accounts, even if they have been renamed.
const BUILT_IN_ATTR: &str = "isCriticalSystemObject";
/// Present on the `krbtgt` accounts of read-only domain controllers.
const KRBTGT_NUMBER_ATTR: &str = "msDS-SecondaryKrbTgtNumber";

/// The attributes that identify system accounts, requested in every search.
pub(super) const LISTING_ATTRS: [&str; 3] = [TYPE_ATTR, BUILT_IN_ATTR, KRBTGT_NUMBER_ATTR];
/// Additional attributes requested when looking up a single user. The computed flags are too expensive to request in
/// listings.
pub(super) const LOOKUP_ATTRS: [&str; 3] = [COMPUTED_FLAGS_ATTR, PASSWORD_SET_ATTR, GUID_ATTR];

/// `SAM_MACHINE_ACCOUNT`, which includes managed service accounts, and `SAM_TRUST_ACCOUNT`.
const SYSTEM_ACCOUNT_TYPES: [&str; 2] = ["805306369", "805306370"];
/// `ADS_UF_LOCKOUT`.
const LOCKED: i64 = 0x10;
/// `ADS_UF_PASSWORD_EXPIRED`.
const PASSWORD_EXPIRED: i64 = 0x80_0000;
/// `ADS_UF_ACCOUNTDISABLE`.
const DISABLED_FLAG: i64 = 2;
/// The `accountExpires` values that mean "never expires".
const NEVER_EXPIRES: [i64; 3] = [0, -1, i64::MAX];
const TICKS_PER_MILLISECOND: u64 = 10_000;
const MILLISECONDS_FROM_1601_TO_1970: u64 = 11_644_473_600_000;

pub(super) fn read(entry: &Entry) -> AccountStatus {
    let value = |attribute: &str| entry.first_value(attribute);
    AccountStatus {
        restriction: restriction(value(COMPUTED_FLAGS_ATTR).as_deref(), value(PASSWORD_SET_ATTR).as_deref()),
        is_system: value(TYPE_ATTR).is_some_and(|kind| SYSTEM_ACCOUNT_TYPES.contains(&kind.as_str()))
            || value(BUILT_IN_ATTR).is_some_and(|flag| flag.eq_ignore_ascii_case("TRUE"))
            || value(KRBTGT_NUMBER_ATTR).is_some(),
        guid: entry.first_raw_value(GUID_ATTR).and_then(|bytes| bytes.try_into().ok()),
        ..status(value(FLAGS_ATTR).as_deref(), value(EXPIRES_ATTR).as_deref())
    }
}

fn restriction(computed_flags: Option<&str>, password_set_at: Option<&str>) -> Option<AccountRestriction> {
    let flags: i64 = computed_flags?.parse().ok()?;
    if flags & LOCKED != 0 {
        Some(AccountRestriction::Locked)
    } else if flags & PASSWORD_EXPIRED == 0 {
        None
    } else if password_set_at == Some("0") {
        Some(AccountRestriction::PasswordMustChange)
    } else {
        Some(AccountRestriction::PasswordExpired)
    }
}

/// Derives the account status from `userAccountControl` and `accountExpires`.
///
/// A missing attribute imposes no restriction, because proxies and the global catalog omit some. A non-numeric value
/// fails closed.
fn status(flags: Option<&str>, expires: Option<&str>) -> AccountStatus {
    let number = |text: &str| text.trim().parse::<i64>().ok();
    let is_disabled = flags.is_some_and(|flags| number(flags).is_none_or(|flags| flags & DISABLED_FLAG != 0));
    let expires_at = expires.and_then(|expires| match number(expires) {
        Some(ticks) if NEVER_EXPIRES.contains(&ticks) => None,
        ticks => {
            let ticks = ticks.and_then(|ticks| u64::try_from(ticks).ok()).unwrap_or_default();
            Some(UnixMillis((ticks / TICKS_PER_MILLISECOND).saturating_sub(MILLISECONDS_FROM_1601_TO_1970)))
        }
    });
    AccountStatus { is_disabled, expires_at, ..AccountStatus::ENABLED }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_disable_flag_disables_an_account() {
        for (flags, expected) in [
            (None, false),
            (Some("512"), false),
            (Some("66048"), false),
            (Some("514"), true),
            (Some("66050"), true),
            (Some("enabled"), true),
        ] {
            assert_eq!(status(flags, None).is_disabled, expected, "{flags:?}");
        }
    }

    #[test]
    fn restriction_follows_the_computed_flags() {
        for (flags, password_set_at, expected) in [
            (None, "0", None),
            (Some("0"), "0", None),
            (Some("16"), "1", Some(AccountRestriction::Locked)),
            (Some("8388624"), "0", Some(AccountRestriction::Locked)),
            (Some("8388608"), "0", Some(AccountRestriction::PasswordMustChange)),
            (Some("8388608"), "1", Some(AccountRestriction::PasswordExpired)),
        ] {
            assert_eq!(restriction(flags, Some(password_set_at)), expected, "{flags:?}");
        }
    }

    /// 116444736000000000 is the Unix epoch as a Windows `FILETIME`.
    #[test]
    fn expiry_time_uses_the_1601_epoch() {
        for (expires, expected) in [
            (None, None),
            (Some("0"), None),
            (Some("-1"), None),
            (Some("9223372036854775807"), None),
            (Some("116444736010000000"), Some(1000)),
            (Some("1"), Some(0)),
            (Some("soon"), Some(0)),
        ] {
            assert_eq!(status(None, expires).expires_at, expected.map(UnixMillis), "{expires:?}");
        }
    }
}
