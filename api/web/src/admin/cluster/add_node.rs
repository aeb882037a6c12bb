//! `/manage/cluster/add`: adding a node.

pub(crate) mod handler;
mod view;
