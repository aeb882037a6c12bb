//! The panel for backups, data consistency and audit log integrity.

pub(crate) mod handler;
pub(crate) mod view;
