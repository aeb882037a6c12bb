//! Limits the number of concurrent long lists. Each uses a lot of memory, and logins must still be served.

use std::fmt;
use std::io;
use std::sync::Arc;
use std::time::{Duration, Instant};

use tessera_core::context::Request;
use tessera_core::decision::Refusal;
use tessera_core::facts::{Caller, LongList};
use tessera_raft::cluster::State;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::timeout;

use crate::node::Node;
use crate::run::RunError;

/// Limit on concurrent long token lists.
const TOKENS_MAX: usize = 1;
/// Limit on concurrent searches that may return all users of a resolver. Two, so that a user search is not blocked by
/// one slow client.
const USERS_MAX: usize = 2;
/// Limit on concurrent long lists of audit or report rows.
const HISTORY_MAX: usize = 1;
/// How long a user list may hold its permit while no other is free. Token and audit lists have no such limit, because
/// the help desk does not depend on them.
const USERS_TIME_MAX: Duration = Duration::from_secs(300);
const PATIENCE: Duration = Duration::from_secs(8);

#[derive(Debug)]
pub(crate) struct LongLists {
    tokens: Arc<Semaphore>,
    users: Arc<Semaphore>,
    history: Arc<Semaphore>,
    patience: Duration,
}

impl Default for LongLists {
    fn default() -> Self {
        let turns = |count| Arc::new(Semaphore::new(count));
        Self {
            tokens: turns(TOKENS_MAX),
            users: turns(USERS_MAX),
            history: turns(HISTORY_MAX),
            patience: PATIENCE,
        }
    }
}

/// The permits held by a request. They are released on drop.
#[derive(Debug, Default)]
pub struct Turns {
    tokens: Option<OwnedSemaphorePermit>,
    users: Option<OwnedSemaphorePermit>,
    history: Option<OwnedSemaphorePermit>,
    /// When the `users` permit expires.
    users_until: Option<Instant>,
}

impl Turns {
    /// Returns true if the `users` permit has expired and no other one is free.
    fn are_over(&self) -> bool {
        let is_last = |permit: &OwnedSemaphorePermit| permit.semaphore().available_permits() == 0;
        self.users.as_ref().is_some_and(is_last) && self.users_until.is_some_and(|end| Instant::now() > end)
    }

    /// Holds the permits for the lifetime of the iterator. Yields an error once the list has taken too long.
    pub fn hold<T>(self, items: impl Iterator<Item = T>) -> impl Iterator<Item = io::Result<T>> {
        items.map(move |item| {
            let turns = &self;
            if turns.are_over() { Err(io::ErrorKind::TimedOut.into()) } else { Ok(item) }
        })
    }

    /// Returns true if any permit is held.
    pub(crate) const fn is_long(&self) -> bool {
        self.tokens.is_some() || self.users.is_some() || self.history.is_some()
    }
}

impl LongLists {
    /// Waits for a permit, unless the request already holds one for this kind of list.
    pub(crate) async fn take(&self, list: LongList, turns: &mut Turns) -> Result<(), RunError> {
        let (turn, all) = match list {
            LongList::Tokens => (&mut turns.tokens, &self.tokens),
            LongList::Users => (&mut turns.users, &self.users),
            LongList::History => (&mut turns.history, &self.history),
        };
        if turn.is_none() {
            let Ok(Ok(permit)) = timeout(self.patience, Arc::clone(all).acquire_owned()).await else {
                tracing::warn!(?list, "rejected a long list because another one is still being sent");
                return Err(RunError::Busy);
            };
            *turn = Some(permit);
            if list == LongList::Users {
                turns.users_until = Some(Instant::now() + USERS_TIME_MAX);
            }
        }
        Ok(())
    }
}

/// The pinned state and the permits needed to produce the rest of a list.
pub struct Pinned {
    node: Node,
    caller: Caller,
    state: Arc<State>,
    turns: Turns,
}

impl fmt::Debug for Pinned {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "PinnedList({:?})", self.turns)
    }
}

impl Pinned {
    pub(crate) const fn new(node: Node, caller: Caller, state: Arc<State>, turns: Turns) -> Self {
        Self { node, caller, state, turns }
    }

    /// Releases the `users` permit. Token lists do not keep resolver results, so they no longer need it.
    #[must_use]
    pub fn without_users(mut self) -> Self {
        self.turns.users = None;
        self
    }

    /// Releases the pinned state and keeps only the permits.
    #[must_use]
    pub fn into_turns(self) -> Turns {
        self.turns
    }

    /// Answers a read-only request on the pinned state.
    pub async fn reply<R: Request>(&self, request: &R) -> Result<Result<R::Reply, Refusal>, RunError> {
        self.node.reply_on(&self.state, request, &self.caller).await
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_long_list_waits_for_the_one_before_but_not_for_ever() {
        let mut lists = LongLists { patience: Duration::from_millis(50), ..LongLists::default() };
        let (mut first, mut second) = (Turns::default(), Turns::default());
        lists.take(LongList::Tokens, &mut first).await.unwrap();
        lists.take(LongList::Tokens, &mut first).await.unwrap();
        lists.take(LongList::Users, &mut second).await.unwrap();
        assert!(matches!(lists.take(LongList::Tokens, &mut second).await, Err(RunError::Busy)));
        lists.patience = PATIENCE;
        let (taken, ()) = tokio::join!(lists.take(LongList::Tokens, &mut second), async { drop(first) });
        taken.unwrap();
    }

    #[tokio::test(start_paused = true)]
    async fn a_list_of_users_that_takes_too_long_makes_room() {
        let lists = LongLists::default();
        let (mut turns, mut second) = (Turns::default(), Turns::default());
        lists.take(LongList::Users, &mut turns).await.unwrap();
        turns.users_until = turns.users_until.unwrap().checked_sub(USERS_TIME_MAX);
        let mut slow = turns.hold([1, 2].into_iter());
        assert!(slow.next().unwrap().is_ok(), "another permit is still free");
        lists.take(LongList::Users, &mut second).await.unwrap();
        assert!(slow.next().unwrap().is_err());
        let mut others = Turns::default();
        lists.take(LongList::Tokens, &mut others).await.unwrap();
        assert_eq!(others.hold([1, 2].into_iter()).map(Result::unwrap).sum::<i32>(), 3);
    }
}
