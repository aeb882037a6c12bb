//! The configuration as a whole: its history, rollbacks, and configuration files.
//!
//! All three work on *items*: one record each, in the form that it has in a file. Items are written only through the
//! requests of the single calls, so validation and side effects exist once.
//!
//! To add a kind of configuration record, start in `config/item.rs`, then extend `describe.rs`, `masking.rs` and
//! `write.rs` next to it.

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
mod rollback;
mod safety;
mod transaction;
mod write;

pub use diff::{FieldDiff, ItemDiff, Operation};
pub use file::{ApplyConfig, ExportConfig};
pub use queries::{ChangeSummary, ConfigDiff, DiffConfig, HistoryPage, ListConfigHistory};
pub use rollback::{RollbackConfig, RollbackTarget};
pub use transaction::{ChangeOptions, ChangeReport};
