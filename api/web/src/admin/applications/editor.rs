//! The form that adds or changes an application.

pub(super) mod handler;
pub(super) mod table;
mod view;
