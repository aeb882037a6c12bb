//! The names of the administrators' realm and resolver are configurable in LinOTP, but fixed in Tessera.

use tessera_core::resolver::resolver_name::{ADMIN_REALM, LOCAL_ADMIN_RESOLVER};

use crate::names::{resolver_name, split_list};
use crate::server_config::ServerConfig;

pub(super) struct AdminNames<'a> {
    realm: &'a str,
    pub(super) resolver: &'a str,
}

impl<'a> AdminNames<'a> {
    pub(super) fn new(config: &'a ServerConfig) -> Self {
        Self {
            realm: config.value("ADMIN_REALM_NAME").unwrap_or(ADMIN_REALM),
            resolver: config.value("ADMIN_RESOLVER_NAME").unwrap_or(LOCAL_ADMIN_RESOLVER),
        }
    }

    pub(super) fn realm_name(&self, old: &str) -> String {
        if old.eq_ignore_ascii_case(self.realm) { ADMIN_REALM.to_owned() } else { old.to_lowercase() }
    }

    /// Returns Tessera's name for `useridresolver.CLASS.IdResolver.NAME`.
    pub(super) fn resolver_name(&self, spec: &str) -> String {
        let old = spec.rsplit('.').next().unwrap_or(spec);
        if old == self.resolver { LOCAL_ADMIN_RESOLVER.to_owned() } else { resolver_name(old) }
    }

    pub(super) fn rename_in_realms(&self, realms: &str) -> String {
        let rename = |realm| if self.realm.eq_ignore_ascii_case(realm) { ADMIN_REALM } else { realm };
        split_list(realms).map(rename).collect::<Vec<_>>().join(", ")
    }

    /// Renames the realm in `login@realm` and the resolver in `login.resolver:`.
    pub(super) fn rename_in_users(&self, users: &str) -> String {
        let rename = |condition: &str| {
            let (selector, attribute) = condition.split_at(condition.find('#').unwrap_or(condition.len()));
            if let Some(selector) = selector.trim_end().strip_suffix(':') {
                let old = selector.rsplit('.').next().unwrap_or(selector).trim_start_matches([' ', '!', '-']);
                let login = selector.strip_suffix(old).unwrap_or_default();
                return format!("{login}{}:{attribute}", self.resolver_name(old));
            }
            match selector.trim_end().rsplit_once('@') {
                Some((login, realm)) if realm == self.realm => format!("{login}@{ADMIN_REALM}{attribute}"),
                _ => condition.to_owned(),
            }
        };
        users.split(',').map(rename).collect::<Vec<_>>().join(",")
    }
}
