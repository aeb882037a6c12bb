//! Cluster operations: membership, keys, backups, upgrades and cleanup.

pub mod audit_signing;
pub mod backup;
pub mod bootstrap;
pub mod janitor;
pub mod key_rotation;
pub mod membership;
pub mod restore;
pub mod security_module;
pub mod upgrade;
