//! Long lists take turns: each fills much of the memory, and logins must still be answered.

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

/// Long lists of tokens at the same time.
const TOKENS_MAX: usize = 1;
/// How many searches that may return a whole user store run at the same time. Two, so that whoever looks for a user
/// need not wait for a client that reads a list slowly.
const USERS_MAX: usize = 2;
/// Long lists of rows of the audit trail or of reports at the same time.
const HISTORY_MAX: usize = 1;
/// How long a list of users may take while others wait to search. Lists of tokens and of the trail may take longer:
/// nobody needs them to help a user.
const USERS_TIME_MAX: Duration = Duration::from_secs(300);
/// How long a list waits for its turn.
const PATIENCE: Duration = Duration::from_secs(8);

/// The turns of a node.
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

/// The turns that a request has; they end when this is dropped.
#[derive(Debug, Default)]
pub struct Turns {
    tokens: Option<OwnedSemaphorePermit>,
    users: Option<OwnedSemaphorePermit>,
    history: Option<OwnedSemaphorePermit>,
    /// When the turn for users is over.
    users_until: Option<Instant>,
}

impl Turns {
    /// Whether others have to wait, and have waited long enough.
    fn are_over(&self) -> bool {
        let is_last = |permit: &OwnedSemaphorePermit| permit.semaphore().available_permits() == 0;
        self.users.as_ref().is_some_and(is_last) && self.users_until.is_some_and(|end| Instant::now() > end)
    }

    /// The items of a list that holds these turns, which end with it. Yields an error, and ends, when the list has
    /// taken too long.
    pub fn hold<T>(self, items: impl Iterator<Item = T>) -> impl Iterator<Item = io::Result<T>> {
        items.map(move |item| {
            let turns = &self;
            if turns.are_over() { Err(io::ErrorKind::TimedOut.into()) } else { Ok(item) }
        })
    }

    /// Whether there are any.
    pub(crate) const fn is_long(&self) -> bool {
        self.tokens.is_some() || self.users.is_some() || self.history.is_some()
    }
}

impl LongLists {
    /// Waits for a turn.
    pub(crate) async fn take(&self, list: LongList, turns: &mut Turns) -> Result<(), RunError> {
        let (turn, all) = match list {
            LongList::Tokens => (&mut turns.tokens, &self.tokens),
            LongList::Users => (&mut turns.users, &self.users),
            LongList::History => (&mut turns.history, &self.history),
        };
        if turn.is_none() {
            let Ok(Ok(permit)) = timeout(self.patience, Arc::clone(all).acquire_owned()).await else {
                tracing::warn!(?list, "a long list was turned away: another one is still being sent");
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

/// A list that was decided, and what is needed to make the rest of it: the state as it was then, and its turns.
pub struct Pinned {
    node: Node,
    caller: Caller,
    state: Arc<State>,
    turns: Turns,
}

impl fmt::Debug for Pinned {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Pinned({:?})", self.turns)
    }
}

impl Pinned {
    pub(crate) const fn new(node: Node, caller: Caller, state: Arc<State>, turns: Turns) -> Self {
        Self { node, caller, state, turns }
    }

    /// For lists of tokens, which keep nothing of what the user stores have answered: others may ask them now.
    #[must_use]
    pub fn without_users(mut self) -> Self {
        self.turns.users = None;
        self
    }

    /// For lists that need nothing more of the state, which would have to be kept as it is.
    #[must_use]
    pub fn into_turns(self) -> Turns {
        self.turns
    }

    /// The reply to a request that changes nothing, on the state of the list.
    ///
    /// # Errors
    /// [`RunError`].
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
        assert!(slow.next().unwrap().is_ok(), "there is room for others");
        lists.take(LongList::Users, &mut second).await.unwrap();
        assert!(slow.next().unwrap().is_err());
        let mut others = Turns::default();
        lists.take(LongList::Tokens, &mut others).await.unwrap();
        assert_eq!(others.hold([1, 2].into_iter()).map(Result::unwrap).sum::<i32>(), 3);
    }
}
