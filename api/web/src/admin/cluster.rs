//! `/manage/cluster`: cluster health and node operations.

pub(crate) mod actions;
pub(crate) mod add_node;
pub(crate) mod backup;
mod dialogs;
pub(crate) mod handler;
mod integrity;
pub(crate) mod keys;
mod nodes;
mod page;
mod quorum;
pub mod view;
mod warning;
