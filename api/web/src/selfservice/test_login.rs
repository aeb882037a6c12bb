//! `/auth`: test login pages.

pub(crate) mod handler;
mod view;
