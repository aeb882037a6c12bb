//! Settings for the public URL and for turning self-enrollment on or off.

pub(crate) mod handler;
mod view;
