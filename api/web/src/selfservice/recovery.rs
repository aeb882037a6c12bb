//! Help with a lost or new phone, rejected codes and the PIN.

pub(crate) mod handler;
pub(crate) mod view;
