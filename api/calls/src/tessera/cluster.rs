//! `/cluster`: cluster management. Tessera extension.
//!
//! All endpoints require an administrator. None waits for a membership change to complete: the leader carries it out,
//! and `/cluster/status` shows the progress.

pub(crate) mod backup;
pub(crate) mod keys;
pub(crate) mod remove;
pub(crate) mod snapshot;
pub(crate) mod status;
pub(crate) mod token;
pub(crate) mod transfer;

use tessera_api_http::describe::{Number, Param, required};

const NODE: Param = required("node", Number, "node ID");
