//! Locks, queues and blocking work on the async runtime.

pub mod blocking;
pub(crate) mod coalescing_queue;
pub(crate) mod mutex;
