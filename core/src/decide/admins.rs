//! Administrator accounts, sessions, API keys, permissions and audit log access.

pub mod api_key;
pub mod audit_access;
mod common_passwords;
pub mod end_all_sessions;
pub mod invite;
pub mod local_accounts;
pub mod own_password;
pub mod own_permissions;
pub mod recovery;
pub mod roles;
pub mod session;
pub(crate) mod token_lockout;
pub(crate) mod token_requirement;
