//! The settings that earlier releases had and this one has not.

use super::stored_key;

pub(crate) const RETIRED: [&str; 10] = [
    "RADIUS_REQUIRE_MESSAGE_AUTHENTICATOR",
    "applications.reject_other_clients",
    "policy_action_validation",
    "protection.block_spraying",
    "protection.familiar_networks",
    "security.admin_token_pin",
    "security.admin_token_required",
    "security.passkey_origins",
    "security.strict_admin_accounts",
    "security.userservice_factor",
];

/// Returns true if this setting no longer exists. The `linotp.` prefix is optional.
pub(crate) fn is_retired(name: &str) -> bool {
    RETIRED.contains(&stored_key(name))
}
