//! Policies: what administrators define for logins, enrolment, self-service and their own rights.
//!
//! A policy names a scope, actions with values, and the realms, users, client addresses and times it applies to. It is
//! compiled when the configuration is loaded, not per request. One file per grammar: [`items`] for actions,
//! [`condition`] for the rest. [`catalogue`] knows every action. [`query`] is the only way to ask what applies to a
//! request; nothing outside this module compares action names.
//!
//! Start reading at [`PolicySet`], then [`query`].

pub mod catalogue;
pub mod condition;
pub mod exchange;
pub mod form;
pub mod forward;
pub mod items;
mod passwords;
pub mod query;
pub mod radius;
#[cfg(test)]
mod sample;
mod scope;
mod set;
pub mod validate;
pub mod value;

pub use query::{Directory, Identity, Subject};
pub use scope::Scope;
pub use set::{Changes, Fault, Fields, Policy, PolicySet};

/// The realm of tokens that are in no realm; only `*` matches it in policies.
pub const NO_REALM: &str = "/:no realm:/";
