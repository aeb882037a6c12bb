//! The form that adds or changes an application.

mod draft;
pub(super) mod handler;
mod view;
