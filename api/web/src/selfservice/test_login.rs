//! `/auth`: pages that test a login.

pub(crate) mod handler;
mod view;
