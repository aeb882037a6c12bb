//! Detects damage to this node's data, and repairs it or takes the node out of service.

pub(crate) mod audit_log_repair;
pub(crate) mod member_assessment;
pub mod quarantine;
pub(crate) mod snapshot_check;
