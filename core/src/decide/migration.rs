//! The server side of `tessera migrate`: adopts the tokens, administrators and policies of another server.
//!
//! Each adopted item leaves a record with fingerprints of what was written. A later run uses that record to distinguish
//! changes on the old server, which are applied, from changes or deletions in Tessera, which are kept.
//!
//! Tokens are committed in batches. Policies are committed together, because a partial set could drop a restriction.

mod access;
pub mod admins;
pub mod audit_export;
pub mod compare;
mod draft;
pub mod fields;
pub mod outcome;
pub mod policies;
pub mod progress;
pub mod source;
pub mod tokens;
mod usage;
pub mod users;
