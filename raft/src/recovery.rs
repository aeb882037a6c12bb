//! Backup archives, restores and recovery from a lost quorum.

pub mod backup_archive;
pub mod recover;
pub mod restore;
pub mod stopped_store;
