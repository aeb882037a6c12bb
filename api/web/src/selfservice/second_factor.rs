//! The prompt for a second factor, shared by sign-in and token verification.

pub(crate) mod handler;
pub(crate) mod view;
