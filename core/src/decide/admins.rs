//! Administrator accounts, sessions, API keys, permissions and audit log access.

pub mod api_key;
pub mod audit_access;
pub mod local_accounts;
pub mod mfa;
pub mod own_password;
pub mod own_permissions;
pub mod recovery;
pub mod roles;
pub mod session;
pub mod stored_session;
pub(crate) mod token_lockout;
pub(crate) mod token_requirement;
mod unstored_sessions;

use crate::context::Context;
use crate::resolver::resolver_name::ADMIN_REALM;

fn set_audit_user(cx: &mut Context<'_>, login: &str) {
    cx.audit.user = login.into();
    cx.audit.realm = ADMIN_REALM.into();
}
