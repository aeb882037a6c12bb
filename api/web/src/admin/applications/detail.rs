//! One application's page.

pub(crate) mod handler;
mod view;
