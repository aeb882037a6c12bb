//! Administrators: their accounts, sessions, API keys and rights, and the audit trail.

pub mod accounts;
pub mod api_key;
pub mod audit;
pub mod own_password;
pub mod permissions;
pub mod session;
pub mod sign_out;
