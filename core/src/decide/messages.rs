//! Messages to users: their wording, and the outbox they leave from.

pub(crate) mod notice;
pub mod outbox;
pub mod wording;
