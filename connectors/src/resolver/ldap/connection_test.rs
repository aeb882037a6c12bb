//! Tests a definition against the directory.

use std::time::Duration;

use ldap3::Scope;
use tessera_core::decision::facts::ResolverTest;

use super::config::LdapConfig;
use super::entry::Entry;
use super::error::DirectoryError;
use super::search::NO_ATTRIBUTE;
use super::{LdapResolver, ad_account, password_version, search};

/// Enough to reach the usual limits, without making the test wait for a large directory.
const LIMIT_PROBE_TIMEOUT: Duration = Duration::from_secs(2);

impl LdapResolver {
    pub(super) async fn run_test(&self) -> Result<ResolverTest, DirectoryError> {
        let config = self.config();
        let query = self.query(&config.base_dn, Scope::Subtree, config.filters.list_filter(""));
        let versions = password_version::ATTRS.concat().into_iter().map(str::to_owned);
        let attributes = self.attributes_with_groups.iter().cloned().chain(versions).collect();
        let query = &search::Query { attributes, time_limit: search::LISTING_TIME_LIMIT, ..query };
        let search =
            |mut ldap| async move { search::search_with_limit(&mut ldap, query, config.size_limit).await };
        let (mut ldap, found) = self.servers.list(search).await?;
        let missing = if found.entries.is_empty() {
            String::new()
        } else {
            self.test_login_filter(&mut ldap, &found.entries).await?;
            describe_missing_attributes(config, &found.entries)
        };
        let limit =
            if found.truncated { self.describe_listing_limit(&mut ldap, query.clone()).await } else { None };
        let hidden = self.describe_hidden_groups(&found.entries).await;
        let unseen = password_version::describe_unseen_changes(&found.entries);
        let problems =
            [limit, hidden, unseen, Some(missing)].into_iter().flatten().filter(|text| !text.is_empty());
        let problem = problems.collect::<Vec<_>>().join("; ");
        let people = found.entries.into_iter().filter(|entry| !self.status_of(entry).is_system);
        let uids = people.map(|entry| entry.dn).collect();
        Ok(ResolverTest::Users { uids, size_limit_exceeded: found.truncated, problem })
    }

    /// Returns `None` if a paged search lists all users.
    async fn describe_listing_limit(
        &self,
        ldap: &mut ldap3::Ldap,
        query: search::Query<'_>,
    ) -> Option<String> {
        let query = query.select(&[NO_ATTRIBUTE]);
        let listing = search::find_all(ldap, &query, self.page_size());
        match tokio::time::timeout(LIMIT_PROBE_TIMEOUT, listing).await {
            Ok(Ok(found)) => found.truncated.then(|| {
                let count = found.entries.len();
                format!("the directory lists only {count} of them; raise its size limit for the bind account")
            }),
            Ok(Err(error)) => Some(format!("failed to list all users: {error}")),
            Err(_) => Some(
                "the full user list takes longer than this test, so its size limit was not checked"
                    .to_owned(),
            ),
        }
    }

    /// Tries listed users first, because not every filter works with a wildcard. The wildcard covers a filter that admits
    /// only some of them.
    async fn test_login_filter(
        &self,
        ldap: &mut ldap3::Ldap,
        listed: &[Entry],
    ) -> Result<(), DirectoryError> {
        const SAMPLE_SIZE: usize = 5;
        let config = self.config();
        let logins = listed.iter().filter_map(|entry| entry.first_value(&config.login_attribute));
        let mut filters: Vec<String> =
            logins.take(SAMPLE_SIZE).map(|login| config.filters.for_login(&login)).collect();
        filters.push(config.filters.for_any_login());
        for filter in filters {
            let query = self.query(&config.base_dn, Scope::Subtree, filter);
            if !search::search_with_limit(ldap, &query, 1).await?.entries.is_empty() {
                return Ok(());
            }
        }
        Err(DirectoryError::NoLoginMatches)
    }
}

/// Describes the configured attributes that are missing from every entry. Returns an empty string if there are none.
fn describe_missing_attributes(config: &LdapConfig, entries: &[Entry]) -> String {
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
    if missing.is_empty() {
        return String::new();
    }
    format!("no user visible to the service account has the attribute {}", missing.join(", "))
}
