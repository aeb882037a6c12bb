//! Resolver for LDAP directories, including Active Directory.

mod account;
mod ad_access;
mod ad_account;
mod ad_groups;
mod ad_hidden_groups;
mod bind_pool;
mod by_id;
mod config;
mod connect;
mod connection_test;
mod dn_cache;
mod entry;
mod error;
mod filter;
#[cfg(any(test, feature = "fuzzing"))]
pub(crate) mod fuzz;
mod generalized_time;
mod group_cache;
mod groups;
mod happy_eyeballs;
mod lookup;
mod password_policy;
mod password_version;
mod roster;
mod search;
mod service_connection;
mod windows_names;

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant, UNIX_EPOCH};

use futures::TryFutureExt as _;
use ldap3::{Ldap, Scope};
use tessera_core::decision::facts::SearchTerm;
use tessera_core::secret::SecretText;
use tessera_core::time::UnixMillis;
use tessera_core::user::group::{GroupGap, GroupKey, VisibleGroups};
use tessera_core::user::{AccountStatus, UserEntry, UserId};

use self::config::{LdapConfig, MEMBER_OF, UidType};
use self::dn_cache::DnCache;
use self::entry::Entry;
use self::error::DirectoryError;
use self::group_cache::GroupCache;
use self::search::{FoundEntries, Query};
use self::service_connection::Servers;
use self::windows_names::DomainCache;
use super::account::with_mapped_status;
use super::definition::{Definition, DefinitionError};
use super::failed_servers::FailedServers;
use super::{Inspection, PasswordCheck, ResolverError, ResolverFuture, RosterBuilder, UserIdResolver};
use crate::password::PasswordVerdict;

/// Timeout for a whole lookup. Shorter than the node's request timeout.
const LOOKUP_TIMEOUT: Duration = Duration::from_millis(3600);
/// Active Directory's maximum page size.
const PAGE_SIZE_MAX: i32 = 1000;
/// Maximum number of alternatives in one filter. The matches stay below the usual size limit of 500.
const CONDITIONS_MAX: usize = 100;
/// How many entries are read at once, where one search cannot return them all.
const CONCURRENT_READS: usize = 16;
const ANY_ENTRY: &str = "(objectClass=*)";

/// Looks up users on demand, without keeping a copy of the directory.
#[derive(Debug)]
pub(crate) struct LdapResolver {
    servers: Arc<Servers>,
    /// The attributes that a lookup requests, before and after the group cache is enabled.
    attributes: Arc<[String]>,
    attributes_with_groups: Arc<[String]>,
    dn_cache: DnCache,
    group_cache: GroupCache,
    domain_cache: DomainCache,
    naming_context: OnceLock<String>,
    policy_cache: password_policy::PolicyCache,
    repeats: lookup::Repeats,
    /// Set once the warning about a multi-valued `UIDTYPE` attribute has been logged.
    has_warned_about_multiple_ids: AtomicBool,
}

impl LdapResolver {
    /// Reads the definition without connecting.
    ///
    /// # Errors
    /// Fails if the definition is invalid.
    pub(crate) async fn new(
        definition: &Definition<'_>,
        failed: Arc<FailedServers>,
    ) -> Result<Self, ResolverError> {
        let config = LdapConfig::read(definition).map_err(|error| definition.misconfigured(error))?;
        // Run on a blocking thread, because loading the system trust store reads many files.
        let setup_task = tokio::task::spawn_blocking(move || Servers::new(config, failed));
        let invalid =
            |problem: String| definition.misconfigured(DefinitionError::invalid("CACERTIFICATE", problem));
        let servers = setup_task.await.map_err(|error| invalid(error.to_string()))?;
        let servers = servers.map_err(|error| invalid(error.to_string()))?;
        Ok(Self {
            attributes: servers.config.lookup_attributes(false).into(),
            attributes_with_groups: servers.config.lookup_attributes(true).into(),
            servers: Arc::new(servers),
            dn_cache: DnCache::default(),
            group_cache: GroupCache::default(),
            domain_cache: DomainCache::default(),
            naming_context: OnceLock::new(),
            policy_cache: password_policy::PolicyCache::default(),
            repeats: lookup::Repeats::default(),
            has_warned_about_multiple_ids: AtomicBool::new(false),
        })
    }

    fn config(&self) -> &LdapConfig {
        &self.servers.config
    }

    /// Returns the Active Directory domain that contains the base DN.
    fn domain(&self) -> &str {
        domain_of(&self.config().base_dn).unwrap_or(&self.config().base_dn).trim_start()
    }

    fn query<'a>(&'a self, base: &'a str, scope: Scope, filter: String) -> Query<'a> {
        let max_wait = LOOKUP_TIMEOUT.min(self.config().response_timeout);
        let attributes =
            if self.group_cache.is_enabled() { &self.attributes_with_groups } else { &self.attributes };
        Query {
            base,
            scope,
            filter,
            attributes: Arc::clone(attributes),
            timeout: max_wait,
            time_limit: max_wait,
        }
    }

    fn listing_query(&self, conditions: &str, attributes: Vec<String>) -> Query<'_> {
        let config = self.config();
        Query {
            base: &config.base_dn,
            scope: Scope::Subtree,
            filter: config.filters.list_filter(conditions),
            attributes: attributes.into(),
            timeout: config.response_timeout,
            time_limit: search::LISTING_TIME_LIMIT,
        }
    }

    /// Searches for the first matching entry.
    async fn find(&self, query: &Query<'_>, deadline: Instant) -> Result<FoundEntries, DirectoryError> {
        self.lookup(query, deadline, false).await
    }

    async fn search_by_login(&self, login: &str, deadline: Instant) -> Result<Vec<Entry>, DirectoryError> {
        if login.is_empty() {
            return Ok(Vec::new());
        }
        let filter = self.config().filters.for_login(login);
        let entries = self.find_under_base(filter, deadline).await?;
        if entries.len() > 1 {
            tracing::warn!(
                resolver.name = %self.config().name,
                login,
                "multiple directory entries match this login, so none of them can log in"
            );
        }
        Ok(entries)
    }

    fn to_user(&self, entry: &Entry) -> Result<UserEntry, DirectoryError> {
        let config = self.config();
        // Of several values, keep using the first one, or existing users would lose their tokens.
        if config.uid.attribute().is_some_and(|name| entry.has_several_values(name))
            && !self.has_warned_about_multiple_ids.swap(true, Ordering::Relaxed)
        {
            tracing::warn!(
                resolver.name = %config.name,
                "the UIDTYPE attribute has several values; only the first is used, so the user's tokens \
                 will not be found if the directory changes the order"
            );
        }
        let uid =
            config.uid.read(entry).filter(|uid| !uid.is_empty()).ok_or(DirectoryError::InvalidResponse(
                "an entry whose ID attribute (UIDTYPE) is missing or not readable by the service account",
            ))?;
        let login = entry.sorted_values(&config.login_attribute).into_iter().next().unwrap_or_default();
        let (mut attributes, mut value_lists) = (BTreeMap::new(), BTreeMap::new());
        for (field, attribute) in &config.attributes {
            // Use the first value in the order returned by the server, so that OTPs are always sent to the same
            // address.
            let is_login = attribute.eq_ignore_ascii_case(&config.login_attribute);
            let value =
                if is_login { login.clone() } else { entry.first_value(attribute).unwrap_or_default() };
            attributes.insert(field.clone(), value);
            if entry.has_several_values(attribute) {
                value_lists.insert(field.clone(), entry.sorted_values(attribute));
            }
        }
        if !attributes.contains_key("username") && entry.has_several_values(&config.login_attribute) {
            value_lists.insert("username".to_owned(), entry.sorted_values(&config.login_attribute));
        }
        attributes.entry("username".to_owned()).or_insert_with(|| login.clone());
        attributes.insert("userid".to_owned(), uid.clone());
        // Login attributes are case-insensitive (RFC 4519).
        Ok(with_mapped_status(UserEntry {
            multi_valued: value_lists,
            ignores_case: true,
            account: self.status_of(entry),
            ..UserEntry::new(UserId::from(uid), login, attributes)
        }))
    }

    fn status_of(&self, entry: &Entry) -> AccountStatus {
        let account = account::read(entry, now());
        AccountStatus {
            is_system: account.is_system && !self.config().filters.selects_computers(),
            ..account
        }
    }

    /// Converts an entry to a user, including all attributes that policies use.
    async fn to_full_user(&self, entry: &Entry, deadline: Instant) -> Result<UserEntry, DirectoryError> {
        let config = self.config();
        let mut user = self.to_user(entry)?;
        if user.account.restriction.is_none() {
            user.account.restriction = self.password_restriction(entry, now(), deadline).await;
        }
        user.groups = self.group_cache.get(entry.texts(MEMBER_OF), Instant::now());
        let resolves_groups = self.resolves_nested_groups(entry);
        for name in &config.policy_attributes {
            // If the list of values is truncated, a policy could allow a user that it is meant to deny.
            if entry.is_truncated(name) && !(resolves_groups && config.groups.contains(name)) {
                return Err(DirectoryError::InvalidResponse("a truncated list of attribute values"));
            }
            let values = entry.sorted_values(name);
            if !values.is_empty() {
                user.multi_valued.insert(name.clone(), values);
            }
        }
        if !config.groups.is_empty() && resolves_groups {
            let ad_groups::AdGroups { found, unlisted, gap, .. } =
                Box::pin(self.ad_groups(entry, deadline)).await?;
            user.groups.gaps =
                config.groups.iter().filter_map(|name| gap.map(|gap| (name.clone(), gap))).collect();
            user.groups.list = found.iter().map(|group| Arc::new(groups::describe(group))).collect();
            let mut groups: Vec<String> = found.into_iter().map(|group| group.dn).collect();
            user.groups.is_complete = entry.texts(MEMBER_OF).all(|dn| groups.iter().any(|found| found == dn));
            groups.extend(entry.sorted_values(MEMBER_OF));
            groups.extend(unlisted);
            groups.sort_unstable();
            groups.dedup();
            if !groups.is_empty() {
                user.multi_valued.extend(config.groups.iter().map(|name| (name.clone(), groups.clone())));
            }
        }
        Ok(user)
    }

    async fn dn_of(&self, uid: &UserId, deadline: Instant) -> Result<Option<String>, DirectoryError> {
        let dn = match &self.config().uid {
            UidType::Dn => Some(uid.as_str().to_owned()),
            UidType::ObjectGuid | UidType::Attribute(_) => {
                self.find_entry_by_uid(uid.as_str(), deadline).await?.map(|entry| entry.dn)
            }
        };
        Ok(dn.filter(|dn| !dn.is_empty()))
    }

    async fn verify_password(
        &self,
        uid: &UserId,
        password: &SecretText,
    ) -> Result<PasswordVerdict, DirectoryError> {
        // A bind with an empty password succeeds anonymously (RFC 4513, 5.1.2).
        if password.expose().is_empty() {
            return Ok(PasswordVerdict::Mismatch);
        }
        let deadline = Instant::now() + LOOKUP_TIMEOUT;
        let dn = match self.dn_cache.take(uid) {
            Some(dn) => Some(dn),
            None => self.dn_of(uid, deadline).await?,
        };
        let Some(dn) = dn else { return Ok(PasswordVerdict::Mismatch) };
        self.servers.bind_as(&dn, password, deadline).await
    }

    /// Returns the page size for listings: a quarter of the size limit, as in LinOTP.
    fn page_size(&self) -> i32 {
        match self.config().size_limit {
            0 => PAGE_SIZE_MAX,
            limit => (limit / 4).clamp(1, PAGE_SIZE_MAX),
        }
    }

    async fn list(&self, query: &Query<'_>) -> Result<(Ldap, FoundEntries), DirectoryError> {
        self.servers
            .list(|mut ldap| async move { search::find_all(&mut ldap, query, self.page_size()).await })
            .await
    }

    async fn search_users(
        &self,
        terms: &[SearchTerm],
    ) -> Result<(Vec<Arc<UserEntry>>, bool), DirectoryError> {
        let config = self.config();
        // Replacing a resolver compares these. Groups can be many, and the roster has them.
        let compared: Vec<_> =
            config.policy_attributes.iter().filter(|name| !config.groups.contains(name)).collect();
        let attributes =
            config.base_attributes().into_iter().chain(compared.iter().copied().cloned()).collect();
        let query = self.listing_query(&filter::conditions(terms, &config.attributes), attributes);
        let (_, found) = self.list(&query).await?;
        if found.truncated {
            tracing::warn!(
                resolver.name = %config.name,
                users = found.entries.len(),
                "the directory truncated the user list; allow paged searches for the service account"
            );
        }
        // Skip entries that the service account cannot fully read, instead of failing the whole listing.
        let users = found.entries.iter().filter_map(|entry| {
            let mut user = self.to_user(entry).ok()?;
            let values = compared.iter().map(|name| ((*name).clone(), entry.sorted_values(name)));
            user.multi_valued.extend(values.filter(|(_, values)| !values.is_empty()));
            Some(Arc::new(user))
        });
        Ok((users.collect(), found.truncated))
    }

    /// Boxes an operation and reports its failure as an outage.
    fn run<'a, T: 'a>(
        &'a self,
        work: impl Future<Output = Result<T, DirectoryError>> + Send + 'a,
    ) -> ResolverFuture<'a, T> {
        let name = &self.config().name;
        Box::pin(work.map_err(|error| ResolverError::unavailable(name, error.failure_cause(), error)))
    }
}

/// Returns the entry's domain, i.e. the trailing `DC=` components of its DN. Groups can be anywhere in the domain.
fn domain_of(dn: &str) -> Option<&str> {
    let is_domain =
        |part: &&str| part.trim_start().get(..3).is_some_and(|kind| kind.eq_ignore_ascii_case("dc="));
    let length: usize = dn.rsplit(',').take_while(is_domain).map(|part| part.len() + 1).sum();
    // Skip the leading comma.
    dn.get((dn.len() + 1).checked_sub(length)?..).filter(|domain| !domain.is_empty())
}

impl UserIdResolver for LdapResolver {
    fn find_by_login<'a>(&'a self, login: &'a str) -> ResolverFuture<'a, Vec<Arc<UserEntry>>> {
        self.run(async move {
            let deadline = Instant::now() + LOOKUP_TIMEOUT;
            let mut entries = self.search_by_login(login, deadline).await?;
            if entries.is_empty() && self.config().has_ad_attributes {
                // Boxed to keep the future small for all other lookups.
                entries = Box::pin(self.find_by_windows_name(login, deadline)).await?;
            }
            if let [entry] = entries.as_slice() {
                let others = Box::pin(self.others_with_same_id(entry, deadline)).await?;
                entries.extend(others);
            }
            let mut users = Vec::new();
            for entry in &entries {
                users.push(Arc::new(self.to_full_user(entry, deadline).await?));
            }
            // The password check of a shared ID must fail too.
            if let ([user], [entry]) = (users.as_slice(), entries.as_slice()) {
                self.dn_cache.insert(&user.user_id, &entry.dn);
            }
            Ok(users)
        })
    }

    fn find_by_uid<'a>(&'a self, uid: &'a UserId) -> ResolverFuture<'a, Option<Arc<UserEntry>>> {
        self.run(async move {
            let deadline = Instant::now() + LOOKUP_TIMEOUT;
            let Some(entry) = self.find_entry_by_uid(uid.as_str(), deadline).await? else { return Ok(None) };
            self.dn_cache.insert(uid, &entry.dn);
            Ok(Some(Arc::new(self.to_full_user(&entry, deadline).await?)))
        })
    }

    /// Omits groups, which would need an extra search per user.
    fn find_by_uids<'a>(&'a self, uids: &'a [UserId]) -> ResolverFuture<'a, Vec<Arc<UserEntry>>> {
        self.run(self.find_users(uids))
    }

    fn user_groups<'a>(&'a self, uid: &'a UserId) -> ResolverFuture<'a, Option<VisibleGroups>> {
        self.run(self.all_groups(uid))
    }

    fn hides_group<'a>(&'a self, group: &'a GroupKey, gap: GroupGap) -> ResolverFuture<'a, bool> {
        self.run(self.is_group_hidden(group, gap))
    }

    fn can_read_group<'a>(&'a self, id: &'a str) -> ResolverFuture<'a, bool> {
        self.run(self.is_group_searchable(id))
    }

    fn check_password<'a>(
        &'a self,
        uid: &'a UserId,
        submitted: &'a SecretText,
    ) -> ResolverFuture<'a, PasswordCheck> {
        self.run(self.verify_password(uid, submitted).map_ok(PasswordCheck::Decided))
    }

    fn password_version<'a>(&'a self, uid: &'a UserId) -> ResolverFuture<'a, SecretText> {
        self.run(self.read_password_version(uid).map_ok(SecretText::new))
    }

    fn search<'a>(&'a self, terms: &'a [SearchTerm]) -> ResolverFuture<'a, (Vec<Arc<UserEntry>>, bool)> {
        self.run(self.search_users(terms))
    }

    fn list_all(&self) -> ResolverFuture<'_, RosterBuilder> {
        self.run(self.list_with_groups())
    }

    fn inspect(&self) -> ResolverFuture<'_, Inspection> {
        self.run(self.run_test())
    }
}

fn now() -> UnixMillis {
    UnixMillis::from_seconds(UNIX_EPOCH.elapsed().unwrap_or_default().as_secs())
}

#[cfg(test)]
mod tests {
    use super::domain_of;

    #[test]
    fn domain_is_the_dn_suffix() {
        for (dn, domain) in [
            ("CN=Bob,OU=Users,DC=corp,DC=example", Some("DC=corp,DC=example")),
            ("uid=bob, dc=example", Some(" dc=example")),
            ("dc=example", Some("dc=example")),
            (r"CN=x\,DC=evil,OU=Users,DC=corp", Some("DC=corp")),
            ("cn=bob,o=example", None),
            ("", None),
        ] {
            assert_eq!(domain_of(dn), domain, "{dn}");
        }
    }
}
