//! What takes several nodes: elections, proposals, linearizable reads, membership changes and state comparison.

pub(crate) mod client_sessions;
pub(crate) mod context;
pub(crate) mod divergence_check;
pub(crate) mod election;
pub(crate) mod membership;
pub(crate) mod proposer;
pub(crate) mod read_index;
