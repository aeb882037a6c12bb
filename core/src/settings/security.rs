//! Keys of the settings that protect logins.

/// If enabled, an `otppin` policy applies to administrators only if it lists their realm explicitly.
pub const ADMIN_TOKEN_PIN: &str = "security.admin_token_pin";

/// If enabled, administrators cannot sign in without a token.
pub const ADMIN_TOKEN_REQUIRED: &str = "security.admin_token_required";

/// If enabled, local administrators need an uncommon password, the current password to change their own, and explicit
/// permissions.
///
/// Each rule can break a script, so only `tessera setup` with a chosen administrator enables it.
pub const STRICT_ADMIN_ACCOUNTS: &str = "security.strict_admin_accounts";

/// If enabled, `/admin/init` always acts as with `reset_counter=1`, for clients that cannot send it.
pub const INIT_RESETS_COUNTER: &str = "security.init_resets_counter";

/// If enabled, logins from clients that belong to no application are rejected.
pub const REJECT_OTHER_CLIENTS: &str = "applications.reject_other_clients";
