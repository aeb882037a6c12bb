//! Queues, timers, connection limits and blocking work on the async runtime.

pub mod blocking;
pub(crate) mod coalescing_queue;
pub mod connection_limit;
pub mod ticks;
