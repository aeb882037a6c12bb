//! Reports a lost device, from a user's or a token's page.

pub(crate) mod handler;
mod view;
