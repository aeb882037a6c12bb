//! Simple and paged searches.

use std::sync::Arc;
use std::time::Duration;

use ldap3::controls::PagedResults;
use ldap3::{Ldap, LdapResult, Scope, SearchOptions};

use super::ad_access::{SECURITY_DESCRIPTOR, dacl_control};
use super::entry::{Entry, page_cookie};
use super::error::DirectoryError;

/// Limit on entries in a single-user lookup, in case the server ignores the size limit.
const LOOKUP_ENTRIES_MAX: usize = 16;
/// Limit on referrals per response. Active Directory sends one for each domain and partition below the base.
const REFERENCES_MAX: usize = 10_000;
/// Maximum number of entries in a listing, which keeps memory use to tens of megabytes.
pub(super) const LIST_ENTRIES_MAX: usize = 200_000;
/// Limit on pages without entries, in case a server never ends a listing.
const EMPTY_PAGES_MAX: usize = 1000;
/// Active Directory's own default. It is generous because a server without paging sends the whole list in this time.
pub(super) const LISTING_TIME_LIMIT: Duration = Duration::from_secs(120);
/// OID of the paged results control (RFC 2696).
const PAGED_RESULTS_OID: &str = "1.2.840.113556.1.4.319";

const SUCCESS: u32 = 0;
const SIZE_LIMIT_EXCEEDED: u32 = 4;

/// Requests no attributes (RFC 4511, 4.5.1.8).
pub(super) const NO_ATTRIBUTE: &str = "1.1";

#[derive(Clone, Debug)]
pub(super) struct Query<'a> {
    pub(super) base: &'a str,
    pub(super) scope: Scope,
    pub(super) filter: String,
    pub(super) attributes: Arc<[String]>,
    /// Timeout for each message of the response.
    pub(super) timeout: Duration,
    /// How long the server may work on the request. Without it, a search continues after the client has given up.
    pub(super) time_limit: Duration,
}

impl Query<'_> {
    /// Requests only these attributes.
    pub(super) fn select(self, attributes: &[&str]) -> Self {
        Self { attributes: attributes.iter().map(ToString::to_string).collect(), ..self }
    }
}

#[derive(Debug, Default)]
pub(super) struct FoundEntries {
    pub(super) entries: Vec<Entry>,
    /// Whether the size limit was exceeded, or the server stopped paging before the last page.
    pub(super) truncated: bool,
}

impl FoundEntries {
    pub(super) fn into_all(self) -> Result<Vec<Entry>, DirectoryError> {
        if self.truncated { Err(DirectoryError::Truncated(self.entries.len())) } else { Ok(self.entries) }
    }
}

/// Returns the first matching entry, and whether there are more.
pub(super) async fn find_first(ldap: &mut Ldap, query: &Query<'_>) -> Result<FoundEntries, DirectoryError> {
    let (found, _) = run(ldap, query, 2, LOOKUP_ENTRIES_MAX).await?;
    // A lower limit on the server would hide the user, or that a login is ambiguous.
    if found.truncated && found.entries.len() < 2 {
        return Err(DirectoryError::Truncated(found.entries.len()));
    }
    Ok(found)
}

/// Returns up to `limit` matching entries without paging. If `limit` is 0, only `LIST_ENTRIES_MAX` applies.
pub(super) async fn search_with_limit(
    ldap: &mut Ldap,
    query: &Query<'_>,
    limit: i32,
) -> Result<FoundEntries, DirectoryError> {
    let (found, _) = run(ldap, query, limit, LIST_ENTRIES_MAX).await?;
    Ok(found)
}

/// Returns all matching entries, using paging if the server supports it.
pub(super) async fn find_all(
    ldap: &mut Ldap,
    query: &Query<'_>,
    page: i32,
) -> Result<FoundEntries, DirectoryError> {
    let mut all = FoundEntries::default();
    let mut cookie = Vec::new();
    let mut empty_pages = 0;
    loop {
        let is_continued = !cookie.is_empty();
        ldap.with_controls(PagedResults { size: page, cookie });
        let left = LIST_ENTRIES_MAX.saturating_sub(all.entries.len());
        let (mut found, result) = run(ldap, query, 0, left).await?;
        empty_pages += usize::from(found.entries.is_empty());
        all.entries.append(&mut found.entries);
        let control = result.ctrls.iter().find(|control| control.1.ctype == PAGED_RESULTS_OID);
        let value = control.and_then(|control| control.1.val.as_deref());
        // Only an empty cookie ends a paged search (RFC 2696, 3).
        all.truncated = found.truncated || empty_pages > EMPTY_PAGES_MAX || (is_continued && value.is_none());
        let Some(value) = value else { return Ok(all) };
        cookie = page_cookie(value).ok_or(DirectoryError::InvalidResponse("a malformed paging control"))?;
        if cookie.is_empty() || all.truncated {
            return Ok(all);
        }
    }
}

/// Reads one response, up to `limit` entries. The server is asked for at most `size_limit`, unless that is 0.
async fn run(
    ldap: &mut Ldap,
    query: &Query<'_>,
    size_limit: i32,
    limit: usize,
) -> Result<(FoundEntries, LdapResult), DirectoryError> {
    // Servers count whole seconds, and 0 would mean no limit.
    let seconds = i32::try_from(query.time_limit.as_secs() + 1).unwrap_or(i32::MAX);
    ldap.with_search_options(SearchOptions::new().sizelimit(size_limit).timelimit(seconds));
    ldap.with_timeout(query.timeout);
    if query.attributes.iter().any(|name| name == SECURITY_DESCRIPTOR) {
        ldap.controls.get_or_insert_default().push(dacl_control());
    }
    let search = ldap.streaming_search(query.base, query.scope, &query.filter, query.attributes.clone());
    let mut stream = search.await.map_err(DirectoryError::from_ldap)?;
    let (mut entries, mut others) = (Vec::new(), 0_usize);
    while let Some(item) = stream.next().await.map_err(DirectoryError::from_ldap)? {
        if item.is_ref() || item.is_intermediate() {
            others += 1;
        } else {
            match Entry::parse(item.0).ok_or(DirectoryError::InvalidResponse("a malformed entry"))? {
                // Active Directory also sends referrals as entries with an empty DN, like that of the root DSE.
                entry if entry.dn.is_empty() && !query.base.is_empty() => others += 1,
                entry => entries.push(entry),
            }
        }
        if entries.len() > limit || others > REFERENCES_MAX {
            let id = stream.ldap_handle().last_id();
            stream.finish().await;
            // The rest of the response is ignored, whether or not the server stops sending.
            let _ = ldap.abandon(id).await;
            return Err(DirectoryError::InvalidResponse("too many entries; narrow the search"));
        }
    }
    let result = stream.finish().await;
    match result.rc {
        code @ (SUCCESS | SIZE_LIMIT_EXCEEDED) => {
            Ok((FoundEntries { entries, truncated: code != SUCCESS }, result))
        }
        _ => Err(DirectoryError::from_ldap(result.into())),
    }
}
