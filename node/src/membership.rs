//! How a node finds, joins and leaves its cluster, and how the leader manages the members.
//!
//! Node IDs are never reused. A node votes only after the cluster has admitted its data directory, so a wiped node
//! cannot contradict what it acknowledged. The `Nodes` record says who should vote, and the leader moves Raft's
//! membership there one safe step at a time, so operations survive a leader change. A learner must acknowledge an entry
//! before its promotion, and the leader probes a new address before storing it.

pub(crate) mod autopilot;
pub(crate) mod discovery;
pub mod host_names;
pub(crate) mod join_or_create;
pub(crate) mod leaving;
pub(crate) mod peer_ip_file;
pub(crate) mod peer_monitor;
pub mod setup_token;
pub mod start_request;
pub(crate) mod startup_comparison;
