//! The replicated store of Tessera.

pub mod apart;
pub mod archive;
mod barrier;
#[doc(hidden)]
pub mod batch;
mod batcher;
mod checkpoint;
mod clock;
pub mod cluster;
#[doc(hidden)]
pub mod codec;
pub mod config;
pub mod disk;
mod election;
mod fault;
mod health;
mod histogram;
#[doc(hidden)]
pub mod history;
mod identity;
pub mod job;
mod latency;
pub mod level;
mod lock;
#[doc(hidden)]
pub mod log_store;
mod membership;
mod pages;
mod priority;
mod proposer;
mod queue;
mod reason;
mod repair;
pub mod restore;
mod sessions;
#[doc(hidden)]
pub mod snapshot;
#[doc(hidden)]
pub mod state;
mod state_file;
#[doc(hidden)]
pub mod state_store;
mod status;
mod transport;
#[doc(hidden)]
pub mod type_config;
mod vital;
#[doc(hidden)]
pub mod wal;
