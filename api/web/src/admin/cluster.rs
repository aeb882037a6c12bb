//! `/manage/cluster`: the health of the cluster, and operations on its nodes.

pub(crate) mod actions;
pub(crate) mod add_node;
pub(crate) mod backup;
mod dialogs;
pub(crate) mod handler;
mod integrity;
pub(crate) mod keys;
mod nodes;
mod page;
pub mod view;
mod warning;
