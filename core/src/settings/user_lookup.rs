//! Settings that decide which user a login name means.

use super::{Settings, parse_switch};
use crate::resolver::resolver_name::ADMIN_REALM;

/// Splits and matches login names as privacyIDEA does.
pub const PRIVACYIDEA_NAMES: &str = "privacyidea_login_names";

const FIRST_RESOLVER_PREFIX: &str = "prefer_first_resolver.";

/// Returns the key of the switch that [`Settings::prefers_first_resolver`] reads.
#[must_use]
pub fn first_resolver_key(realm: &str) -> String {
    [FIRST_RESOLVER_PREFIX, realm].concat()
}

/// Returns the realm of a [`first_resolver_key`]. Administrators' sign-ins try every resolver, so their realm has none.
pub(crate) fn first_resolver_realm(key: &str) -> Option<&str> {
    let realm = key.strip_prefix(FIRST_RESOLVER_PREFIX)?;
    (realm != ADMIN_REALM && !realm.contains(char::is_uppercase)).then_some(realm)
}

impl Settings {
    /// Returns true if a user of this realm belongs only to the first resolver that has their login.
    #[must_use]
    pub fn prefers_first_resolver(&self, realm: &str) -> bool {
        self.first_resolver_realms.get(realm) == Some(&true)
    }

    pub(super) fn cache_first_resolver(&mut self, key: &str) {
        if let Some(realm) = first_resolver_realm(key) {
            let is_on = self.effective(key).and_then(parse_switch) == Some(true);
            self.first_resolver_realms.insert(realm.into(), is_on);
        }
    }
}
