//! The configuration history: the list of changes, differences between versions, and rollbacks.

pub(crate) mod handler;
mod view;
