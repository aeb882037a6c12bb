//! The node table on the cluster page.

pub(crate) mod handler;
pub(crate) mod view;
