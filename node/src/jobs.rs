//! Background jobs. `lifecycle.rs` starts them, along with those in `audit`, `membership` and `upgrade`.
//!
//! # To add a job
//!
//! 1. Write the change as a request in `tessera_core::decide`. Keep its progress in the replicated state and make it
//!    safe to repeat, because another leader can take over at any time.
//! 2. In a new file, implement `Default` and [`leader_loop::LeaderJob`]: the topics that bring it work, and a step
//!    that commits one batch with `Node::run_internal`. [`role_binding`] is a short example. If no topic fits, add one in
//!    `raft/src/state/topic.rs`. A plain login must not cause it.
//! 3. Add `leader_loop::run::<YourJob>` to `start_jobs` in `lifecycle.rs`.
//!
//! A job for every node, such as [`store_monitor`], is a plain `async fn(Node)` in the same list. Both kinds are
//! restarted after a panic and cancelled when the node stops.
//!
//! A job waits for its work with `Store::subscribe`. Where nothing reports a change, as for files, it waits with
//! [`crate::ticks::next_tick`], so that all such jobs share one wake-up.

pub(crate) mod absences;
pub(crate) mod announcer;
pub(crate) mod background_mail;
pub mod certificate_renewal;
pub(crate) mod declared_key;
pub(crate) mod key_file;
pub(crate) mod key_rotation;
pub(crate) mod leader_loop;
pub(crate) mod leavers;
pub(crate) mod outbox;
pub(crate) mod owner_logins;
pub(crate) mod record_expiry;
pub mod restart_check;
pub(crate) mod role_binding;
pub(crate) mod store_monitor;
