//! Cluster operations: membership, keys, backups and cleanup.

pub mod audit_gaps;
pub mod audit_signing;
pub mod backup_audit;
pub mod backup_jobs;
pub mod bootstrap;
pub mod expired_records;
pub mod key_rotation;
pub mod node_registry;
pub mod recover;
pub mod restore;
pub mod security_module;
pub mod setup_issuers;
pub mod setup_token;
pub mod unseen_otps;
