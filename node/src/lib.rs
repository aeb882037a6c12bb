//! One running Tessera node.
//!
//! This crate wires the parts together: `tessera-core` decides a request on a pinned `tessera-raft` state,
//! `tessera-connectors` answers its questions, and the decision is committed. The crate also owns everything that is
//! local to one machine: the configuration file, cluster keys, certificates and logging.
//!
//! Nothing here knows a URL, a cookie or a token type. Start reading at `run.rs`, the path of every request, then
//! [`Node::start`].

mod admission;
pub mod audit;
mod autopilot;
mod background;
pub mod backup;
mod certificates;
pub mod config;
mod confirmation;
mod doctor;
pub mod entropy;
pub mod file;
mod import;
mod import_users;
mod keyring;
pub mod keys;
mod lane;
mod metrics;
mod node;
mod outbox;
mod retention;
mod rotation;
mod run;
mod scout;
pub mod start_request;
/// Store types that the front ends need.
pub mod store {
    pub use tessera_raft::cluster::{Distribution, HistoryHead, LocalStatus, NodeStatus, Role, StoreMetrics};
}
pub mod telemetry;
#[doc(hidden)]
pub mod testing;
pub mod tls;
mod turns;
mod upgrade;
mod vitals;

pub use autopilot::{Condition, Members, Refused};
pub use certificates::Certificates;
pub use config::NodeConfig;
pub use import::{ImportJob, ImportStopped, Report, TokenFile};
pub use import_users::{HashError, PasswordForm, check_passwords, has_password};
pub use metrics::NodeMetrics;
pub use node::{Fatal, Node, NotReady, StartError};
pub use retention::RetentionError;
pub use rotation::KeyStatus;
pub use run::{RunDefect, RunError};
pub use scout::Scout;
pub use tessera_raft::apart::apart;
pub use tessera_raft::job::keep_at;
pub use turns::{Pinned, Turns};
pub use vitals::{Trouble, troubles, warnings};
