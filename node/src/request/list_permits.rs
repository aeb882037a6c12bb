//! Limits how many large list requests run at once, so that their memory use does not disrupt logins.

use std::io;
use std::sync::Arc;
use std::time::{Duration, Instant};

use tessera_core::decision::facts::LongList;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::timeout;

use super::error::{Cause, RunError};

/// Maximum number of large token lists that may be built at the same time.
const CONCURRENT_TOKEN_LISTS_MAX: usize = 1;
/// Limit on concurrent searches that may return all users of a resolver. The limit is two so that a user search is not
/// blocked by one slow client.
const MAX_USER_LISTS: usize = 2;
/// Maximum number of large audit or report lists that may be built at the same time.
const MAX_AUDIT_LOG_LISTS: usize = 1;
/// How long a user list may keep its permit when all permits are taken. Token and audit lists have no time limit,
/// because the help desk does not depend on them.
const USER_LIST_TIMEOUT: Duration = Duration::from_secs(300);
const ACQUIRE_TIMEOUT: Duration = Duration::from_secs(8);

#[derive(Debug)]
pub(crate) struct ListLimiter {
    tokens: Arc<Semaphore>,
    users: Arc<Semaphore>,
    audit_log: Arc<Semaphore>,
    acquire_timeout: Duration,
}

impl Default for ListLimiter {
    fn default() -> Self {
        let permits = |count| Arc::new(Semaphore::new(count));
        Self {
            tokens: permits(CONCURRENT_TOKEN_LISTS_MAX),
            users: permits(MAX_USER_LISTS),
            audit_log: permits(MAX_AUDIT_LOG_LISTS),
            acquire_timeout: ACQUIRE_TIMEOUT,
        }
    }
}

/// The permits held by a request. They are released on drop.
#[derive(Debug, Default)]
pub struct ListPermits {
    tokens: Option<OwnedSemaphorePermit>,
    pub(crate) users: Option<OwnedSemaphorePermit>,
    audit_log: Option<OwnedSemaphorePermit>,
    /// When the `users` permit expires.
    users_deadline: Option<Instant>,
}

impl ListPermits {
    /// Returns true if this list must release its `users` permit, because the permit has expired and no other permit is
    /// free.
    fn must_yield(&self) -> bool {
        let is_last = |permit: &OwnedSemaphorePermit| permit.semaphore().available_permits() == 0;
        self.users.as_ref().is_some_and(is_last)
            && self.users_deadline.is_some_and(|end| Instant::now() > end)
    }

    /// Holds the permits for the lifetime of the iterator. Yields an error once the list has taken too long.
    pub fn hold_while_iterating<T>(
        self,
        items: impl Iterator<Item = T>,
    ) -> impl Iterator<Item = io::Result<T>> {
        items.map(move |item| {
            let permits = &self;
            if permits.must_yield() { Err(io::ErrorKind::TimedOut.into()) } else { Ok(item) }
        })
    }

    pub(crate) const fn holds_any(&self) -> bool {
        self.tokens.is_some() || self.users.is_some() || self.audit_log.is_some()
    }
}

impl ListLimiter {
    /// Waits for a permit, unless the request already holds one for this kind of list.
    pub(crate) async fn acquire(&self, list: LongList, permits: &mut ListPermits) -> Result<(), RunError> {
        let (slot, semaphore) = match list {
            LongList::Tokens => (&mut permits.tokens, &self.tokens),
            LongList::Users => (&mut permits.users, &self.users),
            LongList::AuditLog => (&mut permits.audit_log, &self.audit_log),
        };
        if slot.is_none() {
            let Ok(Ok(permit)) = timeout(self.acquire_timeout, Arc::clone(semaphore).acquire_owned()).await
            else {
                tracing::warn!(?list, "rejected a large list request because another is in progress");
                return Err(RunError::Busy(Cause::Contention));
            };
            *slot = Some(permit);
            if list == LongList::Users {
                permits.users_deadline = Some(Instant::now() + USER_LIST_TIMEOUT);
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn long_list_waits_for_permit_until_timeout() {
        let mut limiter =
            ListLimiter { acquire_timeout: Duration::from_millis(50), ..ListLimiter::default() };
        let (mut first, mut second) = (ListPermits::default(), ListPermits::default());
        limiter.acquire(LongList::Tokens, &mut first).await.unwrap();
        limiter.acquire(LongList::Tokens, &mut first).await.unwrap();
        limiter.acquire(LongList::Users, &mut second).await.unwrap();
        assert!(matches!(
            limiter.acquire(LongList::Tokens, &mut second).await,
            Err(RunError::Busy(Cause::Contention))
        ));
        limiter.acquire_timeout = ACQUIRE_TIMEOUT;
        let (permit, ()) =
            tokio::join!(limiter.acquire(LongList::Tokens, &mut second), async { drop(first) });
        permit.unwrap();
    }

    #[tokio::test(start_paused = true)]
    async fn slow_user_list_releases_its_permit() {
        let lists = ListLimiter::default();
        let (mut permits, mut second) = (ListPermits::default(), ListPermits::default());
        lists.acquire(LongList::Users, &mut permits).await.unwrap();
        permits.users_deadline = permits.users_deadline.unwrap().checked_sub(USER_LIST_TIMEOUT);
        let mut slow = permits.hold_while_iterating([1, 2].into_iter());
        assert!(slow.next().unwrap().is_ok(), "another permit is still free");
        lists.acquire(LongList::Users, &mut second).await.unwrap();
        assert!(slow.next().unwrap().is_err());
        let mut others = ListPermits::default();
        lists.acquire(LongList::Tokens, &mut others).await.unwrap();
        assert_eq!(others.hold_while_iterating([1, 2].into_iter()).map(Result::unwrap).sum::<i32>(), 3);
    }
}
