//! The panel on backups, state comparison and the integrity of the audit log.

pub(crate) mod handler;
pub(crate) mod view;
