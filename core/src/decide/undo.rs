//! Undoing token changes, and purging tokens so that they cannot be restored.
//!
//! Requests record their changes through `tokens::undo_journal`. A token's entries are undone newest first, and only
//! while nothing else has changed the token.
//!
//! Other changes to its owner, status or credential supersede its entries. A restore writes an existing token's OTP
//! counter only together with its former seed.

mod eligibility;
pub mod filter;
pub(crate) mod later_changes;
pub mod list;
pub mod outcome;
mod permissions;
pub mod purge;
pub mod restore;
