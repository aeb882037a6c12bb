//! `/cluster`: the members of the cluster. LinOTP has nothing like it.
//!
//! All calls are for administrators, with session and CSRF value as usual. None waits for a change of the members to complete:
//! the leader carries it out, and `/cluster/status` shows the progress.

pub(crate) mod backup;
pub(crate) mod keys;
pub(crate) mod remove;
pub(crate) mod snapshot;
pub(crate) mod status;
pub(crate) mod token;
pub(crate) mod transfer;

use tessera_api_http::describe::{Param, ParamType, required};

const NODE: Param = required("node", ParamType::Number, "the member");
