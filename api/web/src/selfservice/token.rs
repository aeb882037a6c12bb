//! `/selfservice/tokens/{serial}`: one of the user's tokens.

pub(crate) mod handler;
pub(crate) mod view;
