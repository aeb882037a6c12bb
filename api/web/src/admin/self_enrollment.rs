//! The public URL and the self-enrollment switch.

pub(crate) mod handler;
mod view;
