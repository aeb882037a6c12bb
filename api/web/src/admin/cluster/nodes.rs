//! The table of nodes.

pub(crate) mod handler;
pub(crate) mod view;
