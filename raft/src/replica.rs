//! This node's Raft instance: its state machine, proposal queue, clock and readiness.

pub(crate) mod batcher;
pub(crate) mod cluster_time;
pub(crate) mod raft_handle;
pub(crate) mod readiness;
pub(crate) mod round_trip;
#[doc(hidden)]
pub mod state_machine;
pub mod subscription;
pub mod supervisor;
