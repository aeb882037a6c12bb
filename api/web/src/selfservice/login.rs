//! `/selfservice/login`: sign-in, sign-out and help.

pub(crate) mod handler;
pub(crate) mod view;
