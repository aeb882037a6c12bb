//! Messages to users: their content and the outbox.

pub(crate) mod notice;
pub mod outbox;
pub mod wording;
