//! The list of applications and of the callers that have none.

pub(crate) mod handler;
mod view;
