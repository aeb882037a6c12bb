//! `/cluster`: cluster management. Tessera extension.
//!
//! All endpoints require an administrator. No endpoint waits for a membership change to complete: the leader carries
//! out the change, and `/cluster/status` shows the progress.

pub(crate) mod backup;
pub(crate) mod keys;
pub(crate) mod members;
pub(crate) mod setup;
