//! The Raft log and the identity file in the data directory.

pub mod disk;
pub(crate) mod identity_file;
#[doc(hidden)]
pub mod log_store;
#[doc(hidden)]
pub mod wal;
