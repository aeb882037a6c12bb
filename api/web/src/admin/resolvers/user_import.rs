//! Imports users from a file.

pub(crate) mod handler;
mod view;
