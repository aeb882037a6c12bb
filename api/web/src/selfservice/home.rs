//! `/selfservice/`: the user's tokens.

pub(crate) mod handler;
mod view;
