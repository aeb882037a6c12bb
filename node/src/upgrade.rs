//! The jobs that bring a cluster and its data up to date after a rolling upgrade.

pub(crate) mod data_migration;
pub(crate) mod format_upgrade;
pub(crate) mod role_binding;
pub(crate) mod trust_backfill;
