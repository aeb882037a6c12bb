//! Format levels, which let nodes of different versions interoperate during a rolling upgrade.
//!
//! Every storage or wire format change has a level, and a node supports all levels up to its own. The cluster's active
//! level is replicated. It starts at 1 and is raised by a transaction once every member supports a higher one. No node
//! writes data above the active level. A node stops if it encounters an unsupported level, and incompatible peers are
//! detected on their first message.

use std::sync::Arc;

use tonic::Status;

use crate::{state_machine::PublishedState, status::VERSION, transport::proto, type_config::NodeId};

/// The highest level this version supports. It grows with every new kind of record, key, command or message.
///
/// | level | adds |
/// |---|---|
/// | 1 | the first release |
/// | 2 | the list of upgrades |
/// | 3 | rewinding the state's time |
/// | 4 | push and security key tokens; user sessions; RADIUS clients, cached logins |
/// | 5 | challenge origins; prompt and message counters; administrator sign-outs |
pub const FORMAT_LEVEL: u32 = 5;

/// The level that introduced `Command::SetTimeBack`.
pub(crate) const TIME_REWIND_LEVEL: u32 = 3;

/// The initial level of every cluster.
pub const FIRST_LEVEL: u32 = 1;

/// The supported and active format levels.
#[derive(Clone, Debug)]
pub(crate) struct FormatLevels {
    supported: u32,
    published: Arc<PublishedState>,
}

impl FormatLevels {
    pub(crate) const fn new(supported: u32, published: Arc<PublishedState>) -> Self {
        Self { supported, published }
    }

    pub(crate) const fn supported(&self) -> u32 {
        self.supported
    }

    /// Returns the cluster's level according to the locally applied state.
    pub(crate) fn active(&self) -> u32 {
        self.published.format_level()
    }

    /// Writes the levels into a message's header.
    pub(crate) fn announce(&self, header: &mut proto::Header) {
        header.level = self.supported;
        header.active_level = self.active();
        VERSION.clone_into(&mut header.version);
    }

    /// Rejects a peer with an incompatible format level.
    pub(crate) fn check(&self, sender: NodeId, header: &proto::Header) -> Result<(), Status> {
        let (level, active) = (header.level.max(FIRST_LEVEL), self.active());
        if level < active {
            let version = &header.version;
            return Err(Status::failed_precondition(format!(
                "node {sender} (version {version}) supports format level {level}, but the cluster is at level {active}: \
                 upgrade node {sender}"
            )));
        }
        if header.active_level > self.supported {
            return Err(Status::failed_precondition(format!(
                "this node (version {VERSION}) supports format level {}, but node {sender} (version {}) says that the \
                 cluster is at level {}: upgrade this node",
                self.supported, header.version, header.active_level
            )));
        }
        Ok(())
    }
}

/// Returns the error message for a cluster level that this node does not support.
pub(crate) fn unsupported_level_message(found: u32, supported: u32) -> String {
    format!(
        "the cluster is at format level {found}, but this version ({VERSION}) supports only level {supported}: upgrade \
         this node"
    )
}
