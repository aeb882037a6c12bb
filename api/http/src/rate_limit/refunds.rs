//! Decides which earlier failures are refunded, that is, no longer counted, after a successful login.
//!
//! Several users can share an address or name. A login refunds only that user's own failures, so that an attacker
//! cannot gain extra guesses against other users by logging in to their own account.
//!
//! As an exception, each user may refund one unrelated failure per address per minute. Without this, a busy login
//! server would accumulate failures that are never refunded: mistyped usernames, and challenges that are answered on a
//! different node.

use std::collections::BTreeMap;

use parking_lot::Mutex;

use super::{LimitKey, MICROS_PER_MINUTE, TRACKED_KEYS_MAX};

/// Failures that may later be credited back to the rate limit, tracked per user and `LimitKey`.
#[derive(Debug, Default)]
pub(super) struct Refunds(Mutex<Accounts>);

type Accounts = BTreeMap<(LimitKey, LimitKey), Account>;

/// One user's refundable failures for one address or name. Expires after a minute.
#[derive(Clone, Copy, Debug)]
struct Account {
    /// The number of this user's failed logins that have not yet been credited back to the rate limit.
    failures: u32,
    used_extra_refund: bool,
    expires_at: u64,
}

impl Refunds {
    /// Records that a failed login for `owners` was charged to `key`.
    pub(super) fn record_failure(&self, key: LimitKey, owners: &[LimitKey], now: u64) {
        if matches!(key, LimitKey::User(_)) {
            return;
        }
        for owner in owners {
            let mut accounts = self.0.lock();
            let account = account(&mut accounts, (key, *owner), now);
            account.failures = account.failures.saturating_add(1);
        }
    }

    /// Claims a refund (one earlier failure is no longer counted against `key`) after a successful login by `owner`.
    /// Returns false if no refund is available.
    pub(super) fn claim(&self, key: LimitKey, owner: LimitKey, now: u64) -> bool {
        if matches!(key, LimitKey::User(_)) {
            return key == owner;
        }
        let mut accounts = self.0.lock();
        let account = account(&mut accounts, (key, owner), now);
        if let Some(left) = account.failures.checked_sub(1) {
            account.failures = left;
            return true;
        }
        matches!(key, LimitKey::Client(..)) && !std::mem::replace(&mut account.used_extra_refund, true)
    }
}

fn account(accounts: &mut Accounts, key: (LimitKey, LimitKey), now: u64) -> &mut Account {
    if accounts.len() >= TRACKED_KEYS_MAX {
        accounts.clear();
    }
    let new =
        Account { failures: 0, used_extra_refund: false, expires_at: now.saturating_add(MICROS_PER_MINUTE) };
    let account = accounts.entry(key).or_insert(new);
    if account.expires_at <= now {
        *account = new;
    }
    account
}
