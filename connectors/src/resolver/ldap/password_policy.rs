//! The password policies of `OpenLDAP` (draft-behera-ldap-password-policy).
//!
//! A bind decides whether a password has expired or was reset. What entries say only explains that without a password.

use std::sync::Arc;
use std::time::{Duration, Instant};

use ldap3::LdapResult;
use ldap3::asn1::{PL, TagClass, parse_tag};
use ldap3::controls::RawControl;
use parking_lot::Mutex;
use tessera_core::time::UnixMillis;
use tessera_core::user::account::AccountRestriction;
use tessera_core::user::group::normalize_dn;

use super::account::LOCKED_SINCE_ATTR;
use super::entry::Entry;
use super::{LdapResolver, generalized_time};

const CONTROL_OID: &str = "1.3.6.1.4.1.42.2.27.8.5.1";
const CHANGED_ATTR: &str = "pwdChangedTime";
const RESET_ATTR: &str = "pwdReset";
const GRACE_USES_ATTR: &str = "pwdGraceUseTime";
const POLICY_ATTR: &str = "pwdPolicySubentry";
pub(super) const USER_ATTRS: [&str; 4] = [CHANGED_ATTR, RESET_ATTR, GRACE_USES_ATTR, POLICY_ATTR];
const POLICY_ATTRS: [&str; 4] = ["pwdMaxAge", "pwdMustChange", "pwdGraceAuthNLimit", "pwdLockoutDuration"];
const CACHE_MAX_AGE: Duration = Duration::from_secs(30);

/// Not critical, so that other servers ignore it.
pub(super) fn request_control() -> RawControl {
    RawControl { ctype: CONTROL_OID.to_owned(), crit: false, val: None }
}

/// Reads the `error` of the response control (section 6.2). A reset password binds successfully, but must not log in.
pub(super) fn bind_restriction(result: &LdapResult) -> Option<AccountRestriction> {
    let control = result.ctrls.iter().find(|control| control.1.ctype == CONTROL_OID)?;
    parse_response(control.1.val.as_deref()?)
}

fn parse_response(value: &[u8]) -> Option<AccountRestriction> {
    let fields = parse_tag(value).ok()?.1.expect_constructed()?;
    let error = fields.into_iter().find(|field| field.class == TagClass::Context && field.id == 1)?;
    let PL::P(code) = error.payload else { return None };
    match code[..] {
        [0] => Some(AccountRestriction::PasswordExpired),
        [1] => Some(AccountRestriction::Locked),
        [2] => Some(AccountRestriction::PasswordMustChange),
        _ => None,
    }
}

#[derive(Debug, Default)]
pub(super) struct PolicyCache(Mutex<Option<(Instant, Arc<[Entry]>)>>);

impl LdapResolver {
    /// Returns what a bind with the correct password would report, as far as the service account can tell.
    pub(super) async fn password_restriction(
        &self,
        user: &Entry,
        now: UnixMillis,
        deadline: Instant,
    ) -> Option<AccountRestriction> {
        if [CHANGED_ATTR, RESET_ATTR, LOCKED_SINCE_ATTR].iter().all(|name| user.values(name).is_empty()) {
            return None;
        }
        let (policies, own) = (self.policies(deadline).await, user.first_value(POLICY_ATTR));
        // Which policy is the default cannot be read, so without one of its own the entry must fail them all.
        let applicable = policies
            .iter()
            .filter(|policy| own.as_ref().is_none_or(|own| normalize_dn(own) == normalize_dn(&policy.dn)));
        let mut found = applicable.map(|policy| restriction(user, policy, now));
        let agreed = found.next().filter(|first| found.all(|other| other == *first));
        agreed.unwrap_or_else(|| locked_at(user).map(|_| AccountRestriction::Locked))
    }

    /// A failed search counts as no policies, and is not repeated at once either.
    async fn policies(&self, deadline: Instant) -> Arc<[Entry]> {
        let lock = || self.policy_cache.0.lock();
        {
            let mut cached = lock();
            let (read_at, policies) = cached.clone().unzip();
            if read_at.is_some_and(|at| at.elapsed() < CACHE_MAX_AGE) {
                return policies.unwrap_or_default();
            }
            // Concurrent lookups keep the old list, so that only one of them waits.
            *cached = Some((Instant::now(), policies.unwrap_or_default()));
        }
        let search = async {
            let filter = "(objectClass=pwdPolicy)".to_owned();
            self.find_groups(self.group_base(deadline).await?, filter, &POLICY_ATTRS, deadline).await
        };
        let policies: Arc<[Entry]> = Box::pin(search).await.unwrap_or_default().into();
        *lock() = Some((Instant::now(), Arc::clone(&policies)));
        policies
    }
}

/// The year 0 marks a disabled account instead.
fn locked_at(user: &Entry) -> Option<UnixMillis> {
    generalized_time::parse(&user.first_value(LOCKED_SINCE_ATTR)?).filter(|since| since.0 > 0)
}

fn restriction(user: &Entry, policy: &Entry, now: UnixMillis) -> Option<AccountRestriction> {
    let [max_age, must_change, grace_limit, lockout] = POLICY_ATTRS;
    let number =
        |name| policy.first_value(name).and_then(|text| text.parse::<u64>().ok()).unwrap_or_default();
    let is_true =
        |entry: &Entry, name| entry.first_value(name).is_some_and(|text| text.eq_ignore_ascii_case("true"));
    if locked_at(user).is_some_and(|since| number(lockout) == 0 || now < since.plus_seconds(number(lockout)))
    {
        return Some(AccountRestriction::Locked);
    }
    if is_true(user, RESET_ATTR) && is_true(policy, must_change) {
        return Some(AccountRestriction::PasswordMustChange);
    }
    let changed_at = generalized_time::parse(&user.first_value(CHANGED_ATTR)?)?;
    let has_grace =
        u64::try_from(user.values(GRACE_USES_ATTR).len()).is_ok_and(|uses| uses < number(grace_limit));
    (number(max_age) > 0 && changed_at.plus_seconds(number(max_age)) < now && !has_grace)
        .then_some(AccountRestriction::PasswordExpired)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `PasswordPolicyResponseValue` of section 6.2, in BER.
    #[test]
    fn only_the_error_of_a_response_restricts() {
        for (value, expected) in [
            (&[0x30, 0][..], None),
            (&[0x30, 5, 0xa0, 3, 0x81, 1, 2], None),
            (&[0x30, 3, 0x81, 1, 0], Some(AccountRestriction::PasswordExpired)),
            (&[0x30, 8, 0xa0, 3, 0x80, 1, 9, 0x81, 1, 2], Some(AccountRestriction::PasswordMustChange)),
            (&[0x30, 3, 0x81], None),
        ] {
            assert_eq!(parse_response(value), expected, "{value:?}");
        }
    }
}
