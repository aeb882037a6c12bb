//! `/manage/cluster`: the health of the cluster, and operations on its nodes.

pub(crate) mod actions;
pub(crate) mod add;
pub(crate) mod backup;
mod confirm;
pub(crate) mod handler;
pub(crate) mod keys;
mod nodes;
mod safety;
pub mod view;
mod warning;
