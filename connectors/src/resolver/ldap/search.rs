//! Simple and paged searches.

use std::sync::Arc;
use std::time::Duration;

use ldap3::controls::PagedResults;
use ldap3::{Ldap, LdapResult, Scope, SearchOptions};

use super::entry::{Entry, page_cookie};
use super::error::DirectoryError;

/// Limit on entries in a single-user lookup, in case the server ignores the size limit.
const LOOKUP_ENTRIES_MAX: usize = 16;
/// Limit on referrals per response. Active Directory sends one for each domain and partition below the base.
const REFERENCES_MAX: usize = 10_000;
/// Maximum number of entries in a listing, which keeps memory use to tens of megabytes.
pub(super) const LIST_ENTRIES_MAX: usize = 200_000;
/// OID of the paged results control (RFC 2696).
const PAGED_RESULTS_OID: &str = "1.2.840.113556.1.4.319";

const SUCCESS: u32 = 0;
const SIZE_LIMIT_EXCEEDED: u32 = 4;
const REFERRAL: u32 = 10;

#[derive(Clone, Debug)]
pub(super) struct Query<'a> {
    pub(super) base: &'a str,
    pub(super) scope: Scope,
    pub(super) filter: String,
    pub(super) attributes: Arc<[String]>,
    /// Timeout for each message of the response.
    pub(super) timeout: Duration,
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
    /// Whether the size limit was exceeded.
    pub(super) truncated: bool,
}

/// Returns the first matching entry, and whether there are more. Referrals are ignored: following them would send the
/// account's password to an arbitrary server.
pub(super) async fn find_first(ldap: &mut Ldap, query: &Query<'_>) -> Result<FoundEntries, DirectoryError> {
    ldap.with_search_options(SearchOptions::new().sizelimit(2));
    let (found, _) = run(ldap, query, LOOKUP_ENTRIES_MAX).await?;
    Ok(found)
}

/// Returns up to `limit` matching entries without paging. If `limit` is 0, only `LIST_ENTRIES_MAX` applies.
pub(super) async fn search_with_limit(
    ldap: &mut Ldap,
    query: &Query<'_>,
    limit: i32,
) -> Result<FoundEntries, DirectoryError> {
    ldap.with_search_options(SearchOptions::new().sizelimit(limit));
    let (found, _) = run(ldap, query, LIST_ENTRIES_MAX).await?;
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
    loop {
        ldap.with_controls(PagedResults { size: page, cookie });
        let left = LIST_ENTRIES_MAX.saturating_sub(all.entries.len());
        let (mut found, result) = run(ldap, query, left).await?;
        all.entries.append(&mut found.entries);
        all.truncated = found.truncated;
        let control = result.ctrls.iter().find(|control| control.1.ctype == PAGED_RESULTS_OID);
        let Some(value) = control.and_then(|control| control.1.val.as_deref()) else { return Ok(all) };
        cookie = page_cookie(value).ok_or(DirectoryError::InvalidResponse("a malformed paging control"))?;
        if cookie.is_empty() || all.truncated {
            return Ok(all);
        }
    }
}

/// Reads one response, up to `limit` entries.
async fn run(
    ldap: &mut Ldap,
    query: &Query<'_>,
    limit: usize,
) -> Result<(FoundEntries, LdapResult), DirectoryError> {
    ldap.with_timeout(query.timeout);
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
        SUCCESS | REFERRAL => Ok((FoundEntries { entries, truncated: false }, result)),
        SIZE_LIMIT_EXCEEDED => Ok((FoundEntries { entries, truncated: true }, result)),
        _ => Err(DirectoryError::from_ldap(result.into())),
    }
}
