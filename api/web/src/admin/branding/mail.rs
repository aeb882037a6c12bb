//! The editor for email templates.

pub(crate) mod handler;
pub(super) mod view;
