//! `http.disabled_controllers`: the paths that a node does not serve.

use crate::path_prefixes::{PRIVACYIDEA_PREFIX, SETUP_PREFIX, is_oidc};
use crate::settings::ApiSettings;

impl ApiSettings {
    /// Returns true if the path belongs to a disabled controller.
    pub fn is_disabled(&self, path: &str) -> bool {
        let controller = match path.strip_prefix(PRIVACYIDEA_PREFIX) {
            Some(_) if !self.serves_privacyidea => return true,
            Some("auth" | "token/" | "token/init" | "validate/triggerchallenge") => "admin",
            Some(_) => "validate",
            None if path == "/admin/getsession" && !self.serves_getsession => return true,
            None if path.starts_with(SETUP_PREFIX) && self.is_disabled("/selfservice/") => return true,
            None if is_oidc(path) => "oidc",
            None => path.split('/').nth(1).unwrap_or_default(),
        };
        self.disabled_controllers.iter().any(|disabled| disabled == controller)
    }
}
