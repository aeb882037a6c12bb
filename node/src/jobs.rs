//! Background jobs. `lifecycle.rs` starts them, along with those in `audit`, `membership` and `upgrade`.

pub(crate) mod announcer;
pub(crate) mod background_mail;
pub mod certificate_renewal;
pub(crate) mod invitation_mailer;
pub(crate) mod key_check;
pub(crate) mod key_file;
pub(crate) mod key_rotation;
pub(crate) mod leavers;
pub(crate) mod notice_mailer;
pub(crate) mod outbox_poller;
pub(crate) mod record_expiry;
pub(crate) mod store_monitor;
