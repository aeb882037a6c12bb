//! privacyIDEA's resolvers and realms.

mod ldap;
mod parameters;
mod sql;

use std::collections::BTreeMap;

use tessera_core::resolver::resolver_name::ADMIN_REALM;
use tessera_core::settings::user_lookup::{PRIVACYIDEA_NAMES, first_resolver_key};

use self::parameters::Parameters;
use crate::database::{Database, Row};
use crate::error::MigrationError;
use crate::keys::Key;
use crate::names::resolver_name;
use crate::plan::Plan;
use crate::report::{Direction, Entry, Kind, Logins};
use crate::server_config::ServerConfig;

const DEFAULT_PRIORITY: i64 = 1000;

/// Resolvers and realms, under the names they had on the old server.
#[derive(Default)]
pub(super) struct Directory {
    /// The resolvers of each realm, in search order.
    pub(super) realms: BTreeMap<String, Vec<String>>,
    pub(super) admin_realms: Vec<String>,
    /// The `UIDTYPE` of each resolver, in lower case.
    id_attributes: BTreeMap<String, String>,
}

impl Directory {
    pub(super) async fn read(
        database: &mut Database,
        key: &Key,
        config: &ServerConfig,
        plan: &mut Plan,
    ) -> Result<Self, MigrationError> {
        let admin_realms = config.list("SUPERUSER_REALM").map(str::to_lowercase).collect();
        let mut directory = Self { admin_realms, ..Self::default() };
        let resolvers = database.rows("resolver").await?;
        let options = database.rows("resolverconfig").await?;
        for resolver in &resolvers {
            directory.add_resolver(resolver, &options, key, database, plan);
        }
        let mut links = database.rows("resolverrealm").await?;
        links.sort_by_key(|link| link.number("id", 0_u64));
        // This table identifies privacyIDEA 3.14. Version 3.10 and eduMFA keep the order of the rows.
        let breaks_ties_by_name = database.has_table("conditional_access_policies");
        plan.add_setting(PRIVACYIDEA_NAMES, "True", false);
        for realm in database.rows("realm").await? {
            let name = realm.text("name").to_lowercase();
            let entry = plan.report.entry(Kind::Realm, &name);
            let is_admin_realm = directory.admin_realms.contains(&name);
            if name == ADMIN_REALM && !is_admin_realm {
                entry
                    .mark_left_out("Tessera reserves this realm name for administrators")
                    .affect(Direction::MayReject, Logins::in_realm(&name));
                continue;
            }
            let own: Vec<&Row> =
                links.iter().filter(|link| link.text("realm_id") == realm.text("id")).collect();
            if own.iter().any(|link| !link.text("node_uuid").is_empty()) {
                entry
                    .note("a node-specific resolver now applies to all nodes")
                    .affect(Direction::Either, Logins::in_realm(&name));
            }
            let members = search_order(&own, &resolvers, breaks_ties_by_name, entry);
            if is_admin_realm && members.len() > 1 {
                entry
                    .note("an administrator's namesake in a later resolver can now sign in too")
                    .affect(Direction::MayAccept, Logins::in_realm(ADMIN_REALM));
            }
            // Even with one resolver, because conditions would otherwise match namesakes in other realms' resolvers.
            if name != ADMIN_REALM {
                plan.add_setting(&first_resolver_key(&name), "True", false);
            }
            for target in [name.as_str()].into_iter().chain(is_admin_realm.then_some(ADMIN_REALM)) {
                let renamed = members.iter().map(|member| resolver_name(member));
                plan.realms.entry(target.to_owned()).or_default().extend(renamed);
            }
            if realm.flag("default") {
                plan.default_realm = Some(name.clone());
            }
            directory.realms.insert(name, members);
        }
        Ok(directory)
    }

    fn add_resolver(
        &mut self,
        resolver: &Row,
        options: &[Row],
        key: &Key,
        database: &Database,
        plan: &mut Plan,
    ) {
        let name = resolver.text("name");
        let mut parameters = Parameters::new(name, plan.report.entry(Kind::Resolver, name));
        for option in options.iter().filter(|option| option.text("resolver_id") == resolver.text("id")) {
            let (parameter, value) = (option.text("Key"), option.text("Value"));
            if option.text("Type") != "password" {
                parameters.set(parameter, value);
            } else if let Some(password) = key.decrypt_joined(value) {
                parameters.set(parameter, password.as_str());
            } else {
                parameters.report_loss(Direction::MayReject, format!("{parameter} cannot be decrypted"));
            }
        }
        self.id_attributes.insert(name.to_owned(), parameters.get("UIDTYPE").to_lowercase());
        match resolver.text("rtype") {
            "ldapresolver" => ldap::translate(&mut parameters),
            "sqlresolver" => sql::translate(&mut parameters, database),
            "passwdresolver" if parameters.get("fileName").is_empty() => {
                parameters.set("fileName", parameters.get("filename").to_owned());
            }
            _ => {}
        }
        let values = parameters.values;
        plan.add_external_resolver(name, resolver.text("rtype"), values);
    }

    /// Converts a user ID. privacyIDEA formats binary IDs as UUIDs, in Windows byte order for `objectGUID`, whereas
    /// Tessera hex-encodes the raw bytes in their stored order.
    pub(super) fn user_id(&self, resolver: &str, id: &str) -> String {
        match (uuid::Uuid::try_parse(id), self.id_attributes.get(resolver).map(String::as_str)) {
            (Ok(guid), Some("objectguid")) => data_encoding::HEXLOWER.encode(&guid.to_bytes_le()),
            (Ok(guid), Some("guid" | "ms-ds-consistencyguid")) => guid.simple().to_string(),
            _ => id.to_owned(),
        }
    }
}

/// Returns the resolvers of a realm in the order in which the old server searches them.
fn search_order(
    links: &[&Row],
    resolvers: &[Row],
    breaks_ties_by_name: bool,
    entry: &mut Entry,
) -> Vec<String> {
    let mut members = Vec::new();
    for link in links {
        let priority =
            link.text("priority").parse().ok().filter(|number| *number != 0).unwrap_or(DEFAULT_PRIORITY);
        let resolver = resolvers.iter().find(|resolver| resolver.text("id") == link.text("resolver_id"));
        members.extend(resolver.map(|resolver| (priority, resolver.text("name"))));
    }
    members.sort_by_key(|&(priority, name)| (priority, breaks_ties_by_name.then_some(name)));
    let names: Vec<String> = members.iter().map(|(_, name)| (*name).to_owned()).collect();
    if !breaks_ties_by_name && !members.is_sorted_by(|one, next| one.0 < next.0) {
        entry
            .note(format!("some resolvers have the same priority; the search order is {}", names.join(", ")));
    }
    names
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_object_guids_are_reordered() {
        let attributes =
            [("ad", "objectguid"), ("edirectory", "guid")].map(|(name, id)| (name.into(), id.into()));
        let directory = Directory { id_attributes: attributes.into(), ..Directory::default() };
        let id = "da408041-ec84-4813-8775-050f1e2156dd";
        assert_eq!(directory.user_id("ad", id), "418040da84ec13488775050f1e2156dd");
        assert_eq!(directory.user_id("edirectory", id), "da408041ec8448138775050f1e2156dd");
        assert_eq!(directory.user_id("openldap", id), id);
    }
}
