//! The cause of a resolver's failure, and advice on fixing it.

pub(crate) mod handler;
pub(crate) mod view;
