//! One running Tessera node.
//!
//! This crate wires the parts together: `tessera-core` decides a request on a pinned `tessera-raft` state,
//! `tessera-connectors` performs the external lookups (`Question`s) that the decision needs, and the decision is
//! committed. The crate also owns everything that is local to one machine: the configuration file, cluster keys,
//! certificates and logging.
//!
//! This crate has no knowledge of URLs, cookies or token types. Start reading at `run.rs`, which handles every request,
//! and then [`Node::start`].

pub mod admin_recovery;
pub mod audit;
mod audit_retention;
mod autopilot;
mod background_mail;
pub mod backup;
mod certificate_expiry;
pub mod certificate_renewal;
pub mod config;
mod discovery;
mod doctor;
pub mod dropped_rows;
pub mod entropy;
mod expiry_and_store_monitor;
pub mod file;
mod format_upgrade;
pub mod host_names;
mod import_passwords;
mod import_tokens;
mod invitation_mailer;
mod join_or_create;
mod key_check;
mod key_loader;
mod key_rotation;
pub mod key_wrap;
mod keyring;
pub mod keys;
mod leave_on_stop;
mod leavers_job;
mod lifecycle;
mod mail_pacer;
mod member_names;
mod metrics;
mod node;
mod notice_mailer;
mod outbox_poller;
mod peer_ip_file;
mod peer_monitor;
mod push_wait;
mod role_binding;
mod run;
pub mod setup_token;
mod sinks;
pub mod start_request;
mod startup_comparison;
pub mod stopped_node;
mod user_queue;
/// Store types that the front ends need.
pub mod store {
    pub use tessera_raft::cluster::{Distribution, HistoryHead, LocalStatus, NodeStatus, Role, StoreMetrics};
}
mod data_migration;
mod disk_and_clock;
mod list_permits;
pub mod telemetry;
#[doc(hidden)]
pub mod testing;
pub mod tls;
mod trust_backfill;

pub use audit_retention::RetentionError;
pub use autopilot::{ChangeRefused, Members, MembershipState, ZoneWarning};
pub use certificate_expiry::Certificates;
pub use config::NodeConfig;
pub use discovery::Discovery;
pub use disk_and_clock::{HealthWarning, health_warnings, warnings};
pub use import_passwords::{HashError, PasswordFormatError, check_passwords, has_password};
pub use import_tokens::{BatchCallback, ImportJob, ImportJobError, TokenFile};
pub use key_rotation::KeyStatus;
pub use list_permits::ListPermits;
pub use metrics::NodeMetrics;
pub use node::{Fatal, Node, NotReady, PinnedList, StartError};
pub use run::{RunDefect, RunError};
pub use tessera_raft::concurrency::blocking::run_blocking;
pub use tessera_raft::replica::supervisor::supervise;
