//! When an administrator's session expires and when it is renewed.

use tessera_core::time::UnixMillis;

use super::jwt::Claims;

/// The minimum time a logout is remembered, in seconds. While the nodes' configuration is being changed, others may issue
/// longer sessions than this one.
const LIFETIME_ELSEWHERE: u64 = 24 * 3600;

/// Lifetimes of sessions, in seconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Lifetime {
    /// How long a token is valid; 0 means for ever.
    pub expires: u64,
    /// A token with less than this left is replaced; 0 means never.
    pub refresh: u64,
    /// How long after the sign-in a session ends, however often it is renewed.
    pub max: u64,
}

impl Lifetime {
    /// The second at which a session that began at this time ends at the latest.
    pub const fn limit(self, began_at: UnixMillis) -> u64 {
        began_at.plus_seconds(self.max).seconds()
    }

    /// The second at which a token that is issued now expires.
    pub(crate) fn expiry(self, began_at: UnixMillis, now: UnixMillis) -> Option<u64> {
        (self.expires > 0).then(|| now.plus_seconds(self.expires).seconds().min(self.limit(began_at)))
    }
}

impl Claims {
    /// When the session began. For a token of an earlier version, that is its last renewal by that version.
    pub(crate) fn began_at(&self) -> UnixMillis {
        self.began_at.map_or_else(|| UnixMillis::from_seconds(self.iat), UnixMillis)
    }

    /// Whether the session has reached its absolute lifetime. The token's own expiry may be later, or absent.
    pub(crate) fn is_too_old(&self, now: UnixMillis, lifetime: Lifetime) -> bool {
        lifetime.limit(self.began_at()) <= now.seconds()
    }

    /// When the last copy of the session expires if it is not renewed again: one may have been renewed just now, perhaps by a
    /// node with longer sessions.
    pub fn last_end(&self, now: UnixMillis, lifetime: Lifetime) -> UnixMillis {
        match self.exp {
            Some(end) if lifetime.expires > 0 => {
                let longest = lifetime.expires.max(LIFETIME_ELSEWHERE);
                UnixMillis::from_seconds(end.max(now.seconds().saturating_add(longest)))
            }
            // A session without an end is remembered for ever.
            _ => UnixMillis(u64::MAX),
        }
    }

    /// Whether the session is close enough to its end to be renewed.
    pub fn due(&self, now: UnixMillis, lifetime: Lifetime) -> bool {
        let can_be_extended = |end: &u64| *end < lifetime.limit(self.began_at());
        self.exp
            .filter(can_be_extended)
            .is_some_and(|end| end.saturating_sub(now.seconds()) < lifetime.refresh)
    }
}
