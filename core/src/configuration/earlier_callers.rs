//! The rule of 0.4.0 for callers without an application. It lasts until the upgrade has given them one.

use crate::record::{Key, key};
use crate::secret::SIGNING_KEY_NAME;
use crate::settings::{Settings, parse_switch};
use crate::state::StateRead;

/// The name of that conversion.
pub(crate) const CONVERSION: &str = "callers";
pub(crate) const SETTING: &str = "applications.reject_other_clients";

/// Returns whether callers without an application are admitted, or `None` once the cluster is converted.
pub(crate) fn earlier_rule(state: &dyn StateRead, settings: &Settings) -> Option<bool> {
    let is_converted = state.stored(&key::Upgrades).is_some_and(|list| list.done.contains(CONVERSION));
    let is_pending = !is_converted && state.record(&Key::ClusterSecret(SIGNING_KEY_NAME.into())).is_some();
    // An invalid or encrypted value rejected them.
    let admits =
        || settings.entry(SETTING).is_none() || settings.text(SETTING).and_then(parse_switch) == Some(false);
    is_pending.then(admits)
}
