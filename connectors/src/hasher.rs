//! Computes password hashes on blocking threads, one per core.

use std::num::NonZero;

use tokio::task::{JoinError, spawn_blocking};

use crate::admission::{Bottleneck, Gate, Sender, Ticket, TurnedAway};

/// Each hash may need 128 MiB of memory, and anyone can start one.
const CONCURRENT_HASHES_MAX: usize = 8;

pub(crate) struct Hasher(Gate);

impl Hasher {
    pub(crate) fn new() -> Self {
        let limit = std::thread::available_parallelism().map_or(1, NonZero::get).min(CONCURRENT_HASHES_MAX);
        Self(Gate::new(limit..=limit))
    }

    pub(crate) async fn run<T: Send + 'static>(
        &self,
        sender: Sender,
        ticket: &Ticket,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<Result<T, JoinError>, Bottleneck> {
        ticket.begin_hashing();
        let permit = self.0.enter_as(sender, ticket).await.map_err(|TurnedAway| Bottleneck::Hashing)?;
        // The task owns the permit, because it keeps running even if the request is cancelled.
        let task = spawn_blocking(move || {
            let _permit = permit;
            work()
        });
        Ok(task.await)
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use tokio::time::Instant;

    use super::*;

    #[tokio::test]
    async fn cancelled_request_holds_its_permit_until_the_hash_is_done() {
        let hasher = Hasher(Gate::new(1..=1));
        let [expired, valid] =
            [0, 3600].map(|wait| Ticket::new(Sender::Node, Instant::now() + Duration::from_secs(wait)));
        let (finish, finished) = std::sync::mpsc::channel();
        let mut request = Box::pin(hasher.run(Sender::Node, &valid, move || finished.recv().unwrap()));
        assert!(futures::poll!(request.as_mut()).is_pending());
        drop(request);
        assert!(matches!(hasher.run(Sender::Node, &expired, || true).await, Err(Bottleneck::Hashing)));
        finish.send(true).unwrap();
        assert!(hasher.run(Sender::Node, &valid, || true).await.unwrap().unwrap());
    }
}
