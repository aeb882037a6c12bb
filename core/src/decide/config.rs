//! The configuration as a whole: its history, rollbacks, and configuration files.
//!
//! All three work on *items*: one record each, with the API's names for its fields. Items are written only through the
//! requests of the single calls, so validation and side effects exist once. A file may also use the commands' words,
//! which `words.rs`, `roles.rs` and `self_enrollment.rs` translate.
//!
//! To add a kind of configuration record, start in `config/item.rs`, then extend `describe.rs`, `masking.rs` and
//! `write.rs` next to it.

mod account;
mod application;
mod describe;
mod diff;
mod document;
mod file;
pub(crate) mod history;
mod item;
mod masking;
mod prune;
mod queries;
mod roles;
mod rollback;
mod safety;
mod self_enrollment;
mod transaction;
mod words;
mod write;

pub use diff::Operation;
pub use file::ApplyConfig;
pub use rollback::{RollbackConfig, RollbackTarget};
pub use tessera_proto::{
    ChangeOptions, ConfigChange, ConfigDiff, ConfigHistory, ConfigItemDiff, ConfigReport, DiffConfig,
    ExportConfig, GetConfigHistory,
};
