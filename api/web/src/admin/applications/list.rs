//! The list of applications and other clients.

pub(crate) mod handler;
mod view;
