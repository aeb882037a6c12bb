//! privacyIDEA's resolvers and realms.

use std::collections::{BTreeMap, BTreeSet};

use tessera_client::Secret;
use tessera_core::resolver_name::ADMIN_REALM;

use crate::database::{Database, Row, is_true};
use crate::error::MigrationError;
use crate::keys::Key;
use crate::names::{resolver_name, split_list};
use crate::plan::Plan;
use crate::report::{Entry, Kind};
use crate::server_config::ServerConfig;

/// Resolvers and realms, under the names they had on the old server.
#[derive(Default)]
pub(super) struct Directory {
    /// The resolvers of each realm, in search order.
    pub(super) realms: BTreeMap<String, Vec<String>>,
    pub(super) admin_realms: Vec<String>,
    guid_resolvers: BTreeSet<String>,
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
            directory.add_resolver(resolver, &options, key, plan);
        }
        let mut links = database.rows("resolverrealm").await?;
        links.sort_by_key(|link| {
            (link.text("priority").parse().unwrap_or(i64::MAX), link.number("id", 0_u64))
        });
        for realm in database.rows("realm").await? {
            let name = realm.text("name").to_lowercase();
            let entry = plan.report.entry(Kind::Realm, &name);
            let is_admin_realm = directory.admin_realms.contains(&name);
            if name == ADMIN_REALM && !is_admin_realm {
                entry.mark_left_out("Tessera reserves this realm name for administrators");
                continue;
            }
            let mut members = Vec::new();
            for link in links.iter().filter(|link| link.text("realm_id") == realm.text("id")) {
                if !link.text("node_uuid").is_empty() {
                    entry.mark_partial("a node-specific resolver now applies to all nodes");
                }
                let resolver =
                    resolvers.iter().find(|resolver| resolver.text("id") == link.text("resolver_id"));
                members.extend(resolver.map(|resolver| resolver.text("name").to_owned()));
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

    fn add_resolver(&mut self, resolver: &Row, options: &[Row], key: &Key, plan: &mut Plan) {
        let name = resolver.text("name");
        let entry = plan.report.entry(Kind::Resolver, name);
        let mut parameters = BTreeMap::new();
        for option in options.iter().filter(|option| option.text("resolver_id") == resolver.text("id")) {
            let (parameter, value) = (option.text("Key"), option.text("Value"));
            if option.text("Type") != "password" {
                parameters.insert(parameter.to_owned(), Secret::new(value));
            } else if let Some(password) = key.decrypt_joined(value) {
                parameters.insert(parameter.to_owned(), Secret::new(password.as_str()));
            } else {
                entry.mark_partial(format!("{parameter} cannot be decrypted"));
            }
        }
        if parameters.get("UIDTYPE").is_some_and(|kind| kind.expose().eq_ignore_ascii_case("objectGUID")) {
            self.guid_resolvers.insert(name.to_owned());
        }
        if resolver.text("rtype") == "ldapresolver" {
            translate_ldap(&mut parameters, entry);
        }
        plan.add_external_resolver(name, resolver.text("rtype"), parameters);
    }

    /// Converts a user ID. privacyIDEA formats an `objectGUID` in Windows GUID notation, whereas Tessera hex-encodes
    /// the raw bytes in their stored order.
    pub(super) fn user_id(&self, resolver: &str, id: &str) -> String {
        match uuid::Uuid::try_parse(id) {
            Ok(guid) if self.guid_resolvers.contains(resolver) => {
                data_encoding::HEXLOWER.encode(&guid.to_bytes_le())
            }
            _ => id.to_owned(),
        }
    }
}

fn translate_ldap(parameters: &mut BTreeMap<String, Secret>, entry: &mut Entry) {
    let get = |key: &str| parameters.get(key).map_or("", Secret::expose);
    if !matches!(get("AUTHTYPE"), "" | "Simple" | "Anonymous") {
        entry.mark_partial(format!("Tessera uses a simple bind instead of {}", get("AUTHTYPE")));
    }
    if !matches!(get("SCOPE"), "" | "SUBTREE") {
        entry.mark_partial("Tessera searches the whole subtree and may find more users").weakens_security =
            true;
    }
    if is_true(get("TLS_VERIFY")) && !get("TLS_CA_FILE").is_empty() {
        entry.note(format!("the nodes must trust the CA in {}", get("TLS_CA_FILE")));
    }
    let logins: Vec<&str> = split_list(get("LOGINNAMEATTRIBUTE")).collect();
    let tests: String = logins.iter().map(|attribute| format!("({attribute}=%s)")).collect();
    let login_filter = if logins.len() > 1 { format!("(|{tests})") } else { tests };
    let switch = |key: &str| if is_true(get(key)) { "True" } else { "False" }.to_owned();
    let translated = [
        ("LDAPFILTER", format!("(&{login_filter}{})", get("LDAPSEARCHFILTER"))),
        ("LOGINNAMEATTRIBUTE", logins.first().copied().unwrap_or_default().to_owned()),
        ("EnforceTLS", switch("START_TLS")),
        ("only_trusted_certs", switch("TLS_VERIFY")),
        ("NOREFERRALS", switch("NOREFERRALS")),
    ];
    parameters.extend(translated.map(|(key, value)| (key.to_owned(), Secret::new(value))));
    parameters.entry("USERINFO".to_owned()).or_insert_with(|| "{}".into());
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_object_guids_are_reordered() {
        let directory = Directory { guid_resolvers: ["ad".to_owned()].into(), ..Directory::default() };
        let id = "da408041-ec84-4813-8775-050f1e2156dd";
        assert_eq!(directory.user_id("ad", id), "418040da84ec13488775050f1e2156dd");
        assert_eq!(directory.user_id("openldap", id), id);
    }
}
