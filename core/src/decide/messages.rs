//! Messages to users: their content and the outbox.

pub mod compose;
pub(crate) mod notifications;
pub mod outbox;
