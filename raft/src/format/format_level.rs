//! Format levels, which let nodes of different versions interoperate during a rolling upgrade.
//!
//! Every storage or wire format change has a level, and a node supports all levels up to its own. The cluster's active
//! level is replicated. It is raised by a transaction once every member supports a higher one. No node
//! writes data above the active level. A node stops if it encounters an unsupported level, and incompatible peers are
//! detected on their first message.

use tonic::Status;

pub use tessera_core::record::FORMAT_LEVEL;

use crate::format::type_config::NodeId;
use crate::proto;

pub(crate) const VERSION: &str = env!("CARGO_PKG_VERSION");

/// The format level that introduced `Command::SetTimeBack`.
pub(crate) const TIME_REWIND_LEVEL: u32 = 3;

/// The format level that introduced compressed log entries.
pub(crate) const COMPRESSION_LEVEL: u32 = 7;

/// The format level from which everything between a leader and a follower travels on two long-lived streams.
pub(crate) const STREAMS_LEVEL: u32 = 8;

/// The format level from which no node can go back to a release that keeps its audit rows in sled.
pub(crate) const AUDIT_SEGMENTS_LEVEL: u32 = 8;

/// The format level from which the stored replies of logins expire without a transaction.
pub(crate) const REPLY_QUEUE_LEVEL: u32 = 8;

/// The level of a state that has no level record.
pub const FIRST_LEVEL: u32 = 1;

/// Returns the error message for a cluster level that this node does not support.
pub(crate) fn unsupported_level_message(found: u32, supported: u32) -> String {
    format!(
        "the cluster is at format level {found}, but this version ({VERSION}) supports only level {supported}: upgrade \
         this node"
    )
}

/// Rejects a peer with an incompatible format level.
pub(crate) fn check_peer(
    sender: NodeId,
    header: &proto::Header,
    supported: u32,
    active: u32,
) -> Result<(), Status> {
    let level = header.level;
    if level < active {
        let version = &header.version;
        return Err(Status::failed_precondition(format!(
            "node {sender} (version {version}) supports format level {level}, but the cluster is at level {active}: \
             upgrade node {sender}"
        )));
    }
    if header.active_level > supported {
        return Err(Status::failed_precondition(format!(
            "this node (version {VERSION}) supports format level {}, but node {sender} (version {}) reports that the \
             cluster is at level {}: upgrade this node",
            supported, header.version, header.active_level
        )));
    }
    Ok(())
}
