//! Streams long lists in batches. All batches are read from the same pinned snapshot of the state.

use std::sync::Arc;

use tessera_core::context::Request;
use tessera_core::decision::Refusal;
use tessera_core::decision::facts::Caller;
use tessera_raft::cluster::State;

use super::Node;
use crate::request::RunError;
use crate::request::list_permits::ListPermits;

/// The state snapshot and the permits that are held while the rest of a list is produced.
#[derive(derive_more::Debug)]
#[debug("PinnedList({permits:?})")]
pub struct PinnedList {
    pub(super) node: Node,
    pub(super) caller: Caller,
    pub(super) state: Arc<State>,
    pub(super) permits: ListPermits,
}

impl PinnedList {
    /// Releases the `users` permit. Token lists do not keep resolver results, so they no longer need the permit.
    #[must_use]
    pub fn release_user_permit(mut self) -> Self {
        self.permits.users = None;
        self
    }

    /// Releases the pinned state and keeps only the permits.
    #[must_use]
    pub fn into_permits(self) -> ListPermits {
        self.permits
    }

    /// Answers a read-only request using the pinned version of the state.
    pub async fn reply<R: Request>(&self, request: &R) -> Result<Result<R::Reply, Refusal>, RunError> {
        self.node.checked_runner()?;
        self.node.reply_from_state(&self.state, request, &self.caller).await
    }
}
