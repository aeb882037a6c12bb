//! Finds Active Directory users by `DOMAIN\login` and by user principal name (UPN).
//!
//! The name is translated to the account's login, which is then looked up with the resolver's own filter and base. A
//! lookup by Windows name can therefore only return users that a lookup by plain login would also return.

use std::sync::Arc;
use std::time::{Duration, Instant};

use ldap3::Scope;
use parking_lot::Mutex;

use super::entry::Entry;
use super::error::{DirectoryError, INSUFFICIENT_ACCESS, NO_SUCH_OBJECT, REFERRAL};
use super::search::Query;
use super::{ANY_ENTRY, LdapResolver, domain_of, filter};

const NETBIOS_CACHE_TIME: Duration = Duration::from_secs(600);

const CONFIGURATION_ATTR: &str = "configurationNamingContext";
const NETBIOS_NAME_ATTR: &str = "nETBIOSName";
const DOMAIN_DN_ATTR: &str = "nCName";

#[derive(Debug, PartialEq, Eq)]
pub(super) struct WindowsName<'a> {
    pub(super) account: &'a str,
    pub(super) domain: &'a str,
    is_upn: bool,
}

impl<'a> WindowsName<'a> {
    pub(super) fn parse(text: &'a str) -> Option<Self> {
        let name = if let Some((domain, account)) = text.split_once('\\') {
            Self { account, domain, is_upn: false }
        } else {
            let (account, domain) = text.rsplit_once('@')?;
            Self { account, domain, is_upn: true }
        };
        let is_valid = |part: &str| !part.is_empty() && !part.contains(char::is_control);
        (is_valid(name.account) && is_valid(name.domain)).then_some(name)
    }
}

#[derive(Debug)]
struct Domain {
    dn: String,
    netbios_name: String,
}

/// The cached domains of the Active Directory forest, and the time they were fetched.
#[derive(Debug, Default)]
pub(super) struct DomainCache(Mutex<Option<(Instant, Arc<[Domain]>)>>);

impl LdapResolver {
    /// Returns the users with this Windows name. More than one result means that the Windows name or the user's login
    /// is ambiguous.
    pub(super) async fn find_by_windows_name(
        &self,
        text: &str,
        deadline: Instant,
    ) -> Result<Vec<Entry>, DirectoryError> {
        let Some(name) = WindowsName::parse(text) else { return Ok(Vec::new()) };
        // As in Windows, an explicit UPN takes precedence over another account's implicit one.
        let mut accounts = if name.is_upn { self.find_by_upn(text, deadline).await? } else { Vec::new() };
        if accounts.is_empty() {
            accounts = self.find_by_account_name(&name, deadline).await?;
        }
        let [account] = accounts.as_slice() else { return Ok(accounts) };
        let login = account.first_value(&self.config().login_attribute).unwrap_or_default();
        let users = self.search_by_login(&login, deadline).await?;
        let is_other_user = matches!(users.as_slice(), [user] if !user.dn.eq_ignore_ascii_case(&account.dn));
        Ok(if is_other_user { Vec::new() } else { users })
    }

    /// Finds accounts by UPN. Searches the whole domain, so that the explicit UPN of an account outside the base DN is
    /// not mistaken for another account's implicit UPN.
    async fn find_by_upn(&self, upn: &str, deadline: Instant) -> Result<Vec<Entry>, DirectoryError> {
        let query =
            self.query(self.domain(), Scope::Subtree, filter::equality_filter("userPrincipalName", upn));
        self.visible_entries(&query, deadline).await
    }

    async fn find_by_account_name(
        &self,
        name: &WindowsName<'_>,
        deadline: Instant,
    ) -> Result<Vec<Entry>, DirectoryError> {
        let condition = filter::equality_filter("sAMAccountName", name.account);
        let query = self.query(&self.config().base_dn, Scope::Subtree, condition);
        let mut accounts = Vec::new();
        // A global catalog may return one account for each domain.
        for account in self.visible_entries(&query, deadline).await? {
            if self.is_in_domain(&account.dn, name.domain, deadline).await? {
                accounts.push(account);
            }
        }
        Ok(accounts)
    }

    /// Returns true if `name` is the DNS or NetBIOS name of the entry's domain.
    async fn is_in_domain(&self, dn: &str, name: &str, deadline: Instant) -> Result<bool, DirectoryError> {
        let Some(domain_dn) = domain_of(dn) else { return Ok(false) };
        if dns_name(domain_dn).eq_ignore_ascii_case(name) {
            return Ok(true);
        }
        let domains = self.domains(deadline).await?;
        let domain = domains.iter().find(|domain| domain.dn.eq_ignore_ascii_case(domain_dn));
        Ok(domain.is_some_and(|domain| domain.netbios_name.eq_ignore_ascii_case(name)))
    }

    /// Reads the NetBIOS names from the forest's configuration. They cannot be derived from the DNS names.
    async fn domains(&self, deadline: Instant) -> Result<Arc<[Domain]>, DirectoryError> {
        let cached = self.domain_cache.0.lock().clone();
        if let Some((_, domains)) = cached.filter(|(read_at, _)| read_at.elapsed() < NETBIOS_CACHE_TIME) {
            return Ok(domains);
        }
        let query = self.query("", Scope::Base, ANY_ENTRY.to_owned()).select(&[CONFIGURATION_ATTR]);
        let root = self.find(&query, deadline).await?.entries;
        let Some(configuration) = root.first().and_then(|root| root.first_value(CONFIGURATION_ATTR)) else {
            return Ok(Arc::default());
        };
        let base = format!("CN=Partitions,{configuration}");
        let query = self
            .query(&base, Scope::OneLevel, format!("({NETBIOS_NAME_ATTR}=*)"))
            .select(&[DOMAIN_DN_ATTR, NETBIOS_NAME_ATTR]);
        let partitions = self.visible_entries(&query, deadline).await?;
        let domains: Arc<[Domain]> = partitions.iter().filter_map(to_domain).collect();
        if domains.is_empty() {
            tracing::warn!(
                resolver.name = %self.config().name,
                "failed to read the domain's NetBIOS name; grant the service account read access to {base}"
            );
        }
        *self.domain_cache.0.lock() = Some((Instant::now(), Arc::clone(&domains)));
        Ok(domains)
    }

    /// Returns all matches, or none if the search base is hidden from the service account or on another server.
    async fn visible_entries(
        &self,
        query: &Query<'_>,
        deadline: Instant,
    ) -> Result<Vec<Entry>, DirectoryError> {
        match self.lookup(query, deadline, true).await {
            Ok(found) => found.into_all(),
            Err(DirectoryError::ErrorResult {
                code: NO_SUCH_OBJECT | INSUFFICIENT_ACCESS | REFERRAL,
                ..
            }) => Ok(Vec::new()),
            Err(error) => Err(error),
        }
    }
}

fn to_domain(partition: &Entry) -> Option<Domain> {
    Some(Domain {
        dn: partition.first_value(DOMAIN_DN_ATTR)?,
        netbios_name: partition.first_value(NETBIOS_NAME_ATTR)?,
    })
}

/// Converts `DC=corp,DC=example` to `corp.example`.
pub(super) fn dns_name(domain_dn: &str) -> String {
    let labels = domain_dn.split(',').filter_map(|part| part.split_once('=')).map(|(_, label)| label.trim());
    labels.collect::<Vec<_>>().join(".")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_split_into_account_and_domain() {
        for (text, expected) in [
            (r"CORP\anna", Some(("anna", "CORP", false))),
            ("anna@corp.example", Some(("anna", "corp.example", true))),
            (r"OTHER\anna@corp.example", Some(("anna@corp.example", "OTHER", false))),
            (r"OTHER\CORP\anna", Some((r"CORP\anna", "OTHER", false))),
            ("anna", None),
            ("anna@", None),
            (r"\anna", None),
            ("anna@corp.example\0.other", None),
        ] {
            let parts = WindowsName::parse(text).map(|name| (name.account, name.domain, name.is_upn));
            assert_eq!(parts, expected, "{text}");
        }
    }

    #[test]
    fn dns_name_joins_the_domain_components() {
        assert_eq!(dns_name("DC=eu, dc=corp,DC=example"), "eu.corp.example");
    }
}
