//! Background jobs. `lifecycle.rs` starts them, along with those in `audit`, `membership` and `upgrade`.

pub(crate) mod background_mail;
pub mod certificate_renewal;
pub(crate) mod expiry_and_store_monitor;
pub(crate) mod invitation_mailer;
pub(crate) mod key_check;
pub(crate) mod key_rotation;
pub(crate) mod leavers;
pub(crate) mod notice_mailer;
pub(crate) mod outbox_poller;
