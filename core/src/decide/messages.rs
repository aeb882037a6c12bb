//! Messages to users: their content and the outbox.

pub mod compose;
pub(crate) mod notice;
pub mod outbox;
