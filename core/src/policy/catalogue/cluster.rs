//! Scope `cluster`: rights to manage the cluster. Each right implies `read`, so that administrators can monitor the
//! operations they start.

use super::actions;
use crate::policy::scope::Scope::Cluster;

actions! { DEFINITIONS in Cluster;
    /// Administrators may view the cluster's members and keys, and verify its state and audit log. Any other action
    /// implies this one.
    READ: bool = "read";
    /// Administrators may take backups, which contain the whole state.
    BACKUP: bool = "backup";
    /// Administrators may invite and remove nodes, and transfer leadership.
    MEMBERS: bool = "members";
    /// Administrators may rotate the cluster key.
    KEYS: bool = "keys";
    /// Administrators may trigger snapshots and consistency checks, and set the log level.
    MAINTENANCE: bool = "maintenance";
}
