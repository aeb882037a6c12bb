//! Deletes the settings that 0.4.0 had and this version has not.
//!
//! They stay stored until the level rises, because nodes of 0.4.0 read them, and so do the other conversions.

use super::batch::Batch;
use crate::context::Context;
use crate::decision::Stop;
use crate::record::Key;
use crate::settings::stored_key;
use crate::state::StateRead;

const RETIRED: [&str; 10] = [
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

pub(super) fn find(_: &dyn StateRead) -> Vec<Key> {
    RETIRED.map(|name| Key::Setting(name.into())).into()
}

#[expect(clippy::unnecessary_wraps, reason = "the signature of all conversions")]
pub(super) fn convert(cx: &mut Context<'_>, batch: &Batch) -> Result<(), Stop> {
    for key in &batch.keys {
        if cx.view.get(key).is_some() {
            cx.view.delete(key.clone());
        }
    }
    Ok(())
}
