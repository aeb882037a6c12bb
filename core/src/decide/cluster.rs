//! Cluster operations: membership, keys, backups, upgrades and cleanup.

pub mod backup;
pub mod bootstrap;
pub mod janitor;
pub mod membership;
pub mod restore;
pub mod rotation;
pub mod seal;
pub mod security_module;
pub mod upgrade;
