//! How a node finds, joins and leaves its cluster, and how the leader manages the members.

pub(crate) mod autopilot;
pub(crate) mod discovery;
pub mod host_names;
pub(crate) mod join_or_create;
pub(crate) mod leave_on_stop;
pub(crate) mod peer_ip_file;
pub(crate) mod peer_monitor;
pub mod setup_token;
pub mod start_request;
pub(crate) mod startup_comparison;
