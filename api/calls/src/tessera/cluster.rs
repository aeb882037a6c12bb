//! `/cluster`: cluster management. Tessera extension.
//!
//! All endpoints require an administrator. No endpoint waits for a membership change to complete: the leader carries
//! out the change, and `/cluster/status` shows the progress.

pub(crate) mod backup;
pub(crate) mod join_token;
pub(crate) mod keys;
pub(crate) mod remove;
pub(crate) mod setup;
pub(crate) mod snapshot;
pub(crate) mod status;
pub(crate) mod transfer_leader;
