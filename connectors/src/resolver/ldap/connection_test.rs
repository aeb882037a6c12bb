//! Tests a definition against the directory.

use std::sync::Arc;

use ldap3::Scope;

use super::config::LdapConfig;
use super::entry::Entry;
use super::error::DirectoryError;
use super::{LdapResolver, ad_account, password_version, search};
use crate::resolver::Inspection;

impl LdapResolver {
    pub(super) async fn run_test(&self) -> Result<Inspection, DirectoryError> {
        let config = self.config();
        let query = self.query(&config.base_dn, Scope::Subtree, config.filters.list_filter(""));
        let versions = password_version::ATTRS.concat().into_iter().map(str::to_owned);
        let attributes = self.attributes_with_groups.iter().cloned().chain(versions).collect();
        let query = &search::Query { attributes, time_limit: search::LISTING_TIME_LIMIT, ..query };
        let search =
            |mut ldap| async move { search::search_with_limit(&mut ldap, query, config.size_limit).await };
        let (mut ldap, found) = self.servers.list(search).await?;
        let query = self.query(&config.base_dn, Scope::Subtree, config.filters.for_any_login());
        // Not every filter works with a wildcard, so this may find no one.
        let admitted = search::search_with_limit(&mut ldap, &query, 1).await?.entries;
        let read = |entry| self.to_user(entry).map(Arc::new);
        let (users, unreadable): (Vec<_>, Vec<_>) = found.entries.iter().map(read).partition(Result::is_ok);
        let mut warnings = Vec::from_iter(self.describe_hidden_groups(&found.entries).await);
        warnings.extend(password_version::describe_unseen_changes(&found.entries));
        warnings.extend(describe_missing_attributes(config, &found.entries));
        match unreadable.into_iter().find_map(Result::err) {
            Some(error) if users.is_empty() => return Err(error),
            error => warnings.extend(error.map(|error| error.to_string())),
        }
        let people = found.entries.iter().filter(|entry| !self.status_of(entry).is_system);
        Ok(Inspection {
            users: users.into_iter().flatten().collect(),
            has_more: found.truncated,
            admitted: admitted.first().and_then(|entry| read(entry).ok()),
            names: Some(people.map(|entry| entry.dn.clone()).collect()),
            warnings,
            ..Inspection::default()
        })
    }
}

/// Describes the configured attributes that are missing from every entry.
fn describe_missing_attributes(config: &LdapConfig, entries: &[Entry]) -> Option<String> {
    let fields = config.attributes.iter().map(|(field, attribute)| (attribute.as_str(), field.as_str()));
    let own = [(config.login_attribute.as_str(), "LOGINNAMEATTRIBUTE")];
    let named = own.into_iter().chain(config.uid.attribute().map(|id| (id, "UIDTYPE"))).chain(fields);
    // Also check for the account status attribute: if it cannot be read, disabled accounts could log in.
    let named =
        named.chain(config.filters.active_directory.then_some((ad_account::FLAGS_ATTR, "disabled accounts")));
    let is_present = |attribute: &str| entries.iter().any(|entry| entry.first_value(attribute).is_some());
    let missing: Vec<String> = named
        .filter(|(attribute, _)| !is_present(attribute))
        .map(|(attribute, used)| format!("{attribute} ({used})"))
        .collect();
    (!missing.is_empty() && !entries.is_empty())
        .then(|| format!("no user visible to the service account has the attribute {}", missing.join(", ")))
}
