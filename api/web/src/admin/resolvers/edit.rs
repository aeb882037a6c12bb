//! The form that creates, tests and edits a resolver.

pub(crate) mod handler;
pub(crate) mod view;
