//! Regaining control without a session or a quorum, through the files of a node.

pub mod admin_recovery;
pub mod stopped_node;
