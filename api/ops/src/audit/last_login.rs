//! Looks up a user's last login.

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_core::audit::search::{Column, Condition, Pattern, Query};
use tessera_core::user::RealmName;
use tessera_core::user_input::to_nfc;
use tessera_node::audit::AuditLogRow;

use super::{patterns, search_failure};

/// Audit actions for logins by username.
pub const LOGIN_ACTIONS: [&str; 5] =
    ["validate/radius", "validate/check", "validate/check_s", "validate/samlcheck", "validate/simplecheck"];

/// Finds the user's latest login. The caller must have permission to view the audit log.
pub async fn find(call: &Call, login: &str, realm: &RealmName) -> Result<Option<AuditLogRow>, Failure> {
    let exactly = |column, text| Condition { column, any_of: patterns(column, text, Pattern::exactly) };
    let logins = LOGIN_ACTIONS.iter().map(|action| Pattern::exactly(action)).collect();
    let query = Query {
        conditions: vec![
            exactly(Column::User, login),
            exactly(Column::Realm, realm.as_str()),
            Condition { column: Column::Action, any_of: logins },
        ],
        descending: true,
        take: 1,
        ..Query::default()
    };
    let audit_log = call.shared.node.audit_log().await?;
    let found = audit_log.search(query).await.map_err(search_failure)?;
    // Compare the login exactly, because audit search patterns ignore case but some resolvers are case-sensitive.
    let belongs_to_user = |found: &AuditLogRow| to_nfc(&found.row.user) == to_nfc(login);
    Ok(audit_log.rows(found.row_numbers).await.map_err(search_failure)?.pop().filter(belongs_to_user))
}
