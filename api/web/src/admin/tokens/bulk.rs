//! Actions on several tokens at once.

pub(crate) mod handler;
mod view;
