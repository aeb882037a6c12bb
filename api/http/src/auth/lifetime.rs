//! Expiry and renewal of administrator sessions.

use tessera_core::time::UnixMillis;

use super::jwt::Claims;

/// Lifetimes of sessions, in seconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Lifetime {
    /// How long a token is valid; 0 means forever.
    pub expires: u64,
    /// A token is renewed when its remaining lifetime drops below this; 0 disables renewal.
    pub refresh: u64,
    /// The maximum session lifetime from sign-in, regardless of renewals.
    pub max: u64,
}

impl Lifetime {
    /// Returns the absolute deadline, in Unix seconds, of a session that started at `began_at`.
    pub const fn deadline(self, began_at: UnixMillis) -> u64 {
        began_at.plus_seconds(self.max).seconds()
    }

    /// Returns the expiry, in Unix seconds, of a token issued now.
    pub(crate) fn expiry(self, began_at: UnixMillis, now: UnixMillis) -> Option<u64> {
        (self.expires > 0).then(|| now.plus_seconds(self.expires).seconds().min(self.deadline(began_at)))
    }
}

impl Claims {
    pub(crate) const fn started_at(&self) -> UnixMillis {
        UnixMillis(self.began_at)
    }

    /// Returns true if the session has reached its absolute lifetime. The token's own expiry may be later, or absent.
    pub(crate) fn is_too_old(&self, now: UnixMillis, lifetime: Lifetime) -> bool {
        lifetime.deadline(self.started_at()) <= now.seconds()
    }

    /// Returns true if the session is close enough to expiry to be renewed.
    pub fn needs_renewal(&self, now: UnixMillis, lifetime: Lifetime) -> bool {
        let can_be_extended = |end: &u64| *end < lifetime.deadline(self.started_at());
        self.exp
            .filter(can_be_extended)
            .is_some_and(|end| end.saturating_sub(now.seconds()) < lifetime.refresh)
    }
}
