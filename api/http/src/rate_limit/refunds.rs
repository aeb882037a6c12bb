//! Which refusals a verified credential takes back.
//!
//! An address or a name is shared by several users, and one of them must not buy guesses at the others with successful logins of
//! their own. So a login takes back only refusals that were about its owner.
//!
//! The exception is one refusal of the address per owner and minute. A login server also passes on mistyped names, and the
//! answer to a challenge may reach another node than the request for it; its many users make up for that.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

use super::{LimitKey, MINUTE_MICROS, REMEMBERED_MAX};

/// What each owner may take back from each address and name.
#[derive(Debug, Default)]
pub(super) struct Refunds(Mutex<Accounts>);

type Accounts = BTreeMap<(LimitKey, LimitKey), Account>;

/// One owner at one address or name, for a minute.
#[derive(Clone, Copy, Debug)]
struct Account {
    /// Refusals about the owner that were not taken back yet.
    refusals: u32,
    has_used_exception: bool,
    ends_at: u64,
}

impl Refunds {
    /// Notes that a refusal about these owners was counted against `counted`.
    pub(super) fn note_refusal(&self, counted: LimitKey, owners: &[LimitKey], now: u64) {
        if matches!(counted, LimitKey::User(_)) {
            return;
        }
        for owner in owners {
            let mut accounts = self.lock();
            let account = account(&mut accounts, (counted, *owner), now);
            account.refusals = account.refusals.saturating_add(1);
        }
    }

    /// Returns true if a login of `owner` takes back a refusal of `counted`, and books that.
    pub(super) fn claim(&self, counted: LimitKey, owner: LimitKey, now: u64) -> bool {
        if matches!(counted, LimitKey::User(_)) {
            return counted == owner;
        }
        let mut accounts = self.lock();
        let account = account(&mut accounts, (counted, owner), now);
        if let Some(left) = account.refusals.checked_sub(1) {
            account.refusals = left;
            return true;
        }
        matches!(counted, LimitKey::Client(..)) && !std::mem::replace(&mut account.has_used_exception, true)
    }

    fn lock(&self) -> MutexGuard<'_, Accounts> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn account(accounts: &mut Accounts, key: (LimitKey, LimitKey), now: u64) -> &mut Account {
    if accounts.len() >= REMEMBERED_MAX {
        accounts.clear();
    }
    let new = Account { refusals: 0, has_used_exception: false, ends_at: now.saturating_add(MINUTE_MICROS) };
    let account = accounts.entry(key).or_insert(new);
    if account.ends_at <= now {
        *account = new;
    }
    account
}
