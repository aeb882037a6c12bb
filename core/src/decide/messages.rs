//! Composes and queues messages to users.

pub mod compose;
pub(crate) mod notifications;
pub mod outbox;
