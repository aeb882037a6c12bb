//! The replicated store of Tessera.

pub mod archive;
#[doc(hidden)]
pub mod batch;
mod batcher;
pub mod blocking;
mod checkpoint;
mod clock;
pub mod cluster;
#[doc(hidden)]
pub mod codec;
pub mod config;
mod critical_task;
pub mod disk;
mod election;
mod error_chain;
mod fault;
mod health;
mod histogram;
#[doc(hidden)]
pub mod history;
mod history_repair;
mod identity;
pub mod job;
mod latency;
pub mod level;
mod lock;
#[doc(hidden)]
pub mod log_store;
mod membership;
mod pages;
mod proposer;
mod queue;
mod read_index;
pub mod restore;
mod sessions;
#[doc(hidden)]
pub mod snapshot;
#[doc(hidden)]
pub mod state;
#[doc(hidden)]
pub mod state_machine;
mod state_snapshot;
mod status;
mod thread_priority;
mod transport;
#[doc(hidden)]
pub mod type_config;
#[doc(hidden)]
pub mod wal;
