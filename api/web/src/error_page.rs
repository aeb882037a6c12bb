//! Error pages.

pub(crate) mod handler;
mod view;
