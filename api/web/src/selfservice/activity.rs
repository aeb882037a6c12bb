//! `/selfservice/history`: the user's recent logins and changes.

pub(crate) mod handler;
mod view;
