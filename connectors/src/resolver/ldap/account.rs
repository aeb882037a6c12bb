//! Reads whether an LDAP account is disabled, expired or locked.
//!
//! A resolver does not say which product it talks to, so every search asks for the attributes of all of them. Servers
//! ignore unknown names (RFC 4511, 4.5.1.8). A missing attribute imposes no restriction; a malformed one fails closed.

use tessera_core::time::UnixMillis;
use tessera_core::user::AccountStatus;
use tessera_core::user::account::AccountRestriction;

use super::entry::Entry;
use super::{ad_account, generalized_time};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    Disabled,
    ExpiresAt(UnixMillis),
    /// Anyone can cause this with wrong passwords, so it must not count as disabled.
    Locked,
}

/// The meaning of an attribute's value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Rule {
    /// The account is enabled only with one of these values.
    EnabledIf(&'static [&'static str]),
    ValidFrom,
    ValidUntil,
    /// Like `ValidUntil`, with a value for "never".
    KerberosExpiry,
    /// The expiry in days since 1970; see shadow(5).
    ShadowExpiry,
    /// The expiry in seconds since 1970.
    SambaExpiry,
    /// Letters in brackets, of which `D` means disabled and `L` locked.
    SambaFlags,
    /// The year 0 means that an administrator has disabled the account. Whether any other lock still holds depends on
    /// the password policy.
    LockedSince,
    /// The end of a lock. The start of 1970 means that it lasts until it is reset.
    LockedUntil,
    LockedIfTrue,
}

pub(super) const LOCKED_SINCE_ATTR: &str = "pwdAccountLockedTime";
const RETRY_COUNT_ATTR: &str = "passwordRetryCount";
const DISABLED_IF_TRUE: Rule = Rule::EnabledIf(&["false", "no", "0"]);
/// The value that Samba's tools write for "never".
const SAMBA_NEVER: &str = "2147483647";
/// The value that `kadmin` writes for `-expire never`.
const KERBEROS_NEVER: &str = "19700101000000Z";

const RULES: [(&str, Rule); 20] = [
    // 389 Directory Server, FreeIPA, Oracle Directory Server
    ("nsAccountLock", DISABLED_IF_TRUE),
    ("accountUnlockTime", Rule::LockedUntil),
    // The password policy of OpenLDAP and ApacheDS
    (LOCKED_SINCE_ATTR, Rule::LockedSince),
    ("pwdStartTime", Rule::ValidFrom),
    ("pwdEndTime", Rule::ValidUntil),
    ("shadowExpire", Rule::ShadowExpiry),
    // MIT Kerberos and FreeIPA; Heimdal
    ("krbPrincipalExpiration", Rule::KerberosExpiry),
    ("krb5ValidEnd", Rule::ValidUntil),
    ("sambaAcctFlags", Rule::SambaFlags),
    ("sambaKickoffTime", Rule::SambaExpiry),
    // eDirectory
    ("loginDisabled", DISABLED_IF_TRUE),
    ("loginExpirationTime", Rule::ValidUntil),
    ("lockedByIntruder", Rule::LockedIfTrue),
    // OpenDJ and its relatives
    ("ds-pwp-account-disabled", DISABLED_IF_TRUE),
    ("ds-pwp-account-expiration-time", Rule::ValidUntil),
    ("inetUserStatus", Rule::EnabledIf(&["active"])),
    // AD LDS; IBM; Oracle Internet Directory; authentik
    ("msDS-UserAccountDisabled", DISABLED_IF_TRUE),
    ("ibm-pwdAccountLocked", DISABLED_IF_TRUE),
    ("orclIsEnabled", Rule::EnabledIf(&["enabled"])),
    ("ak-active", Rule::EnabledIf(&["true"])),
];

/// Returns the attributes to request in every search. Many are operational, so they must be named.
pub(super) fn attributes() -> impl Iterator<Item = &'static str> {
    RULES.iter().map(|(name, _)| *name).chain([
        RETRY_COUNT_ATTR,
        ad_account::FLAGS_ATTR,
        ad_account::EXPIRES_ATTR,
    ])
}

pub(super) fn read(entry: &Entry, now: UnixMillis) -> AccountStatus {
    let mut account = ad_account::read(entry);
    for (name, rule) in RULES {
        let Some(value) = entry.first_value(name) else { continue };
        if rule.is_stale(entry) {
            continue;
        }
        match rule.apply(value.trim(), now) {
            Some(State::Disabled) => account.is_disabled = true,
            Some(State::ExpiresAt(end)) => {
                account.expires_at = Some(account.expires_at.unwrap_or(end).min(end));
            }
            Some(State::Locked) => account.restriction = Some(AccountRestriction::Locked),
            None => {}
        }
    }
    account
}

impl Rule {
    /// Active Directory stores `shadowExpire` without maintaining it, and unlocking in 389 may reset only the count.
    fn is_stale(self, entry: &Entry) -> bool {
        self == Self::ShadowExpiry && entry.first_raw_value(ad_account::FLAGS_ATTR).is_some()
            || self == Self::LockedUntil && entry.first_value(RETRY_COUNT_ATTR).as_deref() == Some("0")
    }

    fn apply(self, value: &str, now: UnixMillis) -> Option<State> {
        let time = || generalized_time::parse(value);
        match self {
            Self::EnabledIf(words) => {
                (!words.iter().any(|word| word.eq_ignore_ascii_case(value))).then_some(State::Disabled)
            }
            Self::ValidFrom => time().is_none_or(|start| start > now).then_some(State::Disabled),
            Self::ValidUntil => Some(State::ExpiresAt(time().unwrap_or(UnixMillis(0)))),
            Self::ShadowExpiry => numeric_expiry(value, 86_400_000),
            Self::SambaExpiry => numeric_expiry(value, 1000).filter(|_| value != SAMBA_NEVER),
            Self::SambaFlags if value.contains('D') => Some(State::Disabled),
            Self::SambaFlags => value.contains('L').then_some(State::Locked),
            Self::LockedSince => value.starts_with("0000").then_some(State::Disabled),
            Self::LockedUntil => time().is_none_or(|end| end.0 == 0 || end > now).then_some(State::Locked),
            Self::LockedIfTrue => value.eq_ignore_ascii_case("true").then_some(State::Locked),
            Self::KerberosExpiry => Self::ValidUntil.apply(value, now).filter(|_| value != KERBEROS_NEVER),
        }
    }
}

/// Reads a number of units since 1970. Zero and negative numbers mean "never".
fn numeric_expiry(value: &str, unit_millis: u64) -> Option<State> {
    let Ok(count) = value.parse::<i64>() else { return Some(State::ExpiresAt(UnixMillis(0))) };
    (count > 0).then(|| State::ExpiresAt(UnixMillis(count.unsigned_abs().saturating_mul(unit_millis))))
}
