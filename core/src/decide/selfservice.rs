//! What users do with their own tokens, through `/userservice` and in the portal.
//!
//! [`sign_in`] begins a session. Everything else is an [`session::Errand`]: it is decided in one transaction with the check of
//! its session, so that a sign-out at one node counts at all of them.

pub mod account;
pub mod change;
pub mod enroll;
pub mod entrance;
pub mod pin_rule;
pub mod prove;
mod rights;
pub mod session;
pub mod sign_in;
pub mod stock;
