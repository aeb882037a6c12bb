//! Searches, one by one and paged.

use std::time::Duration;

use ldap3::controls::PagedResults;
use ldap3::{Ldap, LdapResult, Scope, SearchOptions};

use super::entry::{Entry, page_cookie};
use super::error::DirectoryError;

/// Entries read from an answer that should have one: a server that ignores the limit is cut off.
const FEW_MAX: usize = 16;
/// Referrals read from an answer. Active Directory sends one for each domain and partition below the base.
const REFERENCES_MAX: usize = 10_000;
/// Entries of a list. Their users take some tens of megabytes.
pub(super) const MANY_MAX: usize = 200_000;
/// Object identifier of the control for paged answers (RFC 2696).
const PAGED: &str = "1.2.840.113556.1.4.319";

const SUCCESS: u32 = 0;
const SIZE_LIMIT_EXCEEDED: u32 = 4;
const REFERRAL: u32 = 10;

/// What is looked for.
#[derive(Clone, Debug)]
pub(super) struct Query<'a> {
    pub(super) base: &'a str,
    pub(super) scope: Scope,
    pub(super) filter: String,
    pub(super) attributes: Vec<String>,
    /// Time for each part of the answer.
    pub(super) patience: Duration,
}

/// Entries that were found.
#[derive(Debug, Default)]
pub(super) struct FoundEntries {
    pub(super) entries: Vec<Entry>,
    /// Whether the server has more than it was allowed to send.
    pub(super) cut: bool,
}

/// The first matching entry, and whether there are more. An answer of only referrals means "none": they are not followed,
/// because the account's password would go to any server they name.
pub(super) async fn first(ldap: &mut Ldap, query: &Query<'_>) -> Result<FoundEntries, DirectoryError> {
    ldap.with_search_options(SearchOptions::new().sizelimit(2));
    let (found, _) = run(ldap, query, FEW_MAX).await?;
    Ok(found)
}

/// The entries that match, at most `limit` of them (0 for no limit but [`MANY_MAX`]), in one answer.
pub(super) async fn some(
    ldap: &mut Ldap,
    query: &Query<'_>,
    limit: i32,
) -> Result<FoundEntries, DirectoryError> {
    ldap.with_search_options(SearchOptions::new().sizelimit(limit));
    let (found, _) = run(ldap, query, MANY_MAX).await?;
    Ok(found)
}

/// All entries that match, page by page. A server without pages sends them at once.
pub(super) async fn all(
    ldap: &mut Ldap,
    query: &Query<'_>,
    page: i32,
) -> Result<FoundEntries, DirectoryError> {
    let mut all = FoundEntries::default();
    let mut cookie = Vec::new();
    loop {
        ldap.with_controls(PagedResults { size: page, cookie });
        let left = MANY_MAX.saturating_sub(all.entries.len());
        let (mut found, result) = run(ldap, query, left).await?;
        all.entries.append(&mut found.entries);
        all.cut = found.cut;
        let control = result.ctrls.iter().find(|control| control.1.ctype == PAGED);
        let Some(value) = control.and_then(|control| control.1.val.as_deref()) else { return Ok(all) };
        cookie = page_cookie(value).ok_or(DirectoryError::Nonsense("a page without a sensible end"))?;
        if cookie.is_empty() || all.cut {
            return Ok(all);
        }
    }
}

/// Reads one answer, up to `limit` entries.
async fn run(
    ldap: &mut Ldap,
    query: &Query<'_>,
    limit: usize,
) -> Result<(FoundEntries, LdapResult), DirectoryError> {
    ldap.with_timeout(query.patience);
    let search = ldap.streaming_search(query.base, query.scope, &query.filter, query.attributes.clone());
    let mut stream = search.await.map_err(DirectoryError::of)?;
    let (mut entries, mut others) = (Vec::new(), 0_usize);
    while let Some(item) = stream.next().await.map_err(DirectoryError::of)? {
        if item.is_ref() || item.is_intermediate() {
            others += 1;
        } else {
            match Entry::parse(item.0).ok_or(DirectoryError::Nonsense("an entry that cannot be read"))? {
                // Active Directory sends referrals as entries without a name, too.
                entry if entry.dn.is_empty() => others += 1,
                entry => entries.push(entry),
            }
        }
        if entries.len() > limit || others > REFERENCES_MAX {
            let id = stream.ldap_handle().last_id();
            stream.finish().await;
            // Nobody reads the answer any longer, whether or not the server stops.
            let _ = ldap.abandon(id).await;
            return Err(DirectoryError::Nonsense("more entries than can be taken; narrow the search"));
        }
    }
    let result = stream.finish().await;
    match result.rc {
        SUCCESS | REFERRAL => Ok((FoundEntries { entries, cut: false }, result)),
        SIZE_LIMIT_EXCEEDED => Ok((FoundEntries { entries, cut: true }, result)),
        _ => Err(DirectoryError::of(result.into())),
    }
}
