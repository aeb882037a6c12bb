//! Policies: administrator-defined rules for logins, enrollment, self-service and administrative rights.
//!
//! A policy has a scope, a list of actions, and conditions on realm, user, client address and time. Policies are
//! compiled when the configuration is loaded. [`action_syntax`] parses actions, [`condition`] parses conditions, and
//! [`catalogue`] defines every action. All evaluation goes through [`query`]; no code outside this module compares
//! action names.
//!
//! Start reading at [`PolicySet`], then [`query`].

pub mod action_syntax;
pub mod admin_lockout;
pub mod catalogue;
pub mod combination;
pub mod condition;
#[cfg(test)]
mod fixtures;
pub mod form;
pub mod forward_server;
mod identity;
pub mod import_export;
pub(crate) mod masking;
pub mod nondefault_otp_parameters;
pub mod query;
pub mod radius_reply;
pub mod role;
mod scope;
mod set;
pub mod step_up;
pub mod validate;
pub mod value;

pub use query::{Directory, Identity, Subject};
pub use scope::Scope;
pub use set::{ColumnError, Policy, PolicyChanges, PolicyFields, PolicySet};

/// The pseudo-realm of tokens without a realm. In policies, only `*` matches it.
pub const NO_REALM: &str = "/:no realm:/";
