//! Reads whether Active Directory has disabled an account, and when the account expires.

use tessera_core::time::UnixMillis;
use tessera_core::user::AccountStatus;

pub(super) const FLAGS_ATTR: &str = "userAccountControl";
/// The account's expiry time, in units of 100 ns since 1601.
pub(super) const EXPIRES_ATTR: &str = "accountExpires";

/// `ADS_UF_ACCOUNTDISABLE`.
const DISABLED: i64 = 2;
/// The `accountExpires` values that mean "never expires".
const NEVER_EXPIRES: [i64; 3] = [0, -1, i64::MAX];
const TICKS_PER_MILLISECOND: u64 = 10_000;
const MILLISECONDS_FROM_1601_TO_1970: u64 = 11_644_473_600_000;

/// Derives the account status from `userAccountControl` and `accountExpires`.
///
/// A missing attribute imposes no restriction, because proxies and the global catalog omit some. A non-numeric value
/// fails closed.
pub(super) fn status(flags: Option<&str>, expires: Option<&str>) -> AccountStatus {
    let number = |text: &str| text.trim().parse::<i64>().ok();
    let is_disabled = flags.is_some_and(|flags| number(flags).is_none_or(|flags| flags & DISABLED != 0));
    let expires_at = expires.and_then(|expires| match number(expires) {
        Some(ticks) if NEVER_EXPIRES.contains(&ticks) => None,
        ticks => {
            let ticks = ticks.and_then(|ticks| u64::try_from(ticks).ok()).unwrap_or_default();
            Some(UnixMillis((ticks / TICKS_PER_MILLISECOND).saturating_sub(MILLISECONDS_FROM_1601_TO_1970)))
        }
    });
    AccountStatus { is_disabled, expires_at }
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

    /// 116444736000000000 is the Unix epoch as a Windows `FILETIME`.
    #[test]
    fn expiry_counts_from_1601() {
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
