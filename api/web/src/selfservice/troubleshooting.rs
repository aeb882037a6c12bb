//! Troubleshooting pages: disable a lost phone, move to a new phone, resync a token and change the PIN.

pub(crate) mod handler;
pub(crate) mod view;
