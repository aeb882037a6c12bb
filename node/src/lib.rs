//! One running Tessera node.
//!
//! This crate wires the parts together: `tessera-core` decides a request on a pinned `tessera-raft` state,
//! `tessera-connectors` answers its questions, and the decision is committed. The crate also owns everything that is
//! local to one machine: the configuration file, cluster keys, certificates and logging.
//!
//! Nothing here knows a URL, a cookie or a token type. Start reading at `run.rs`, the path of every request, then
//! [`Node::start`].

pub mod audit;
mod autopilot;
mod background;
pub mod backup;
mod certificates;
pub mod config;
mod discovery;
mod doctor;
pub mod entropy;
pub mod file;
mod import;
mod import_users;
mod join_or_create;
mod keyring;
pub mod keys;
mod lifecycle;
mod metrics;
mod node;
mod outbox;
mod push_wait;
mod retention;
mod rotation;
mod run;
pub mod start_request;
mod user_queue;
/// Store types that the front ends need.
pub mod store {
    pub use tessera_raft::cluster::{Distribution, HistoryHead, LocalStatus, NodeStatus, Role, StoreMetrics};
}
mod health;
mod list_permits;
pub mod telemetry;
#[doc(hidden)]
pub mod testing;
pub mod tls;
mod upgrade;

pub use autopilot::{ChangeRefused, Members, MembershipState, ZoneWarning};
pub use certificates::Certificates;
pub use config::NodeConfig;
pub use discovery::Discovery;
pub use health::{HealthWarning, health_warnings, warnings};
pub use import::{BatchCallback, ImportJob, ImportJobError, TokenFile};
pub use import_users::{HashError, PasswordFormatError, check_passwords, has_password};
pub use list_permits::ListPermits;
pub use metrics::NodeMetrics;
pub use node::{Fatal, Node, NotReady, PinnedList, StartError};
pub use retention::RetentionError;
pub use rotation::KeyStatus;
pub use run::{RunDefect, RunError};
pub use tessera_raft::blocking::run_blocking;
pub use tessera_raft::job::supervise;
