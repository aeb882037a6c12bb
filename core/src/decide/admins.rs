//! Administrator accounts, sessions, API keys, permissions and audit log access.

pub mod accounts;
pub mod api_key;
pub mod audit;
pub mod own_password;
pub mod permissions;
pub mod session;
pub mod sign_out;
