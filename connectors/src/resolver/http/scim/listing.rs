//! Reads SCIM lists to their end.
//!
//! Neither `totalResults` nor a short page ends a list, because some servers report the length of the page and each
//! has its own page size. Others ignore `startIndex` and page only by cursor (RFC 9865), or not at all.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;
use tessera_core::resolver::failure::ResolverFailure;
use tokio::time::Instant;

use super::completeness::{Completeness, EndedList, NextPage};
use super::server::{PAGE_SIZE, Query, Server, is_unsupported, total_results};
use crate::resolver::http::attributes::{attribute, items, required, text};
use crate::resolver::http::client::{Reply, Result, invalid_reply};
use crate::resolver::http::directory::Listed;

/// The `count` that is tried first when a whole directory is listed.
const LARGE_PAGE_SIZE: usize = 200;

/// The resources read so far.
pub(super) struct Listing<T> {
    found: Vec<T>,
    /// The login of each ID. It is empty for groups.
    ids: BTreeMap<String, String>,
    /// The highest `totalResults`. If the list shrinks between pages, an entry may be skipped, and this detects it.
    total: Option<usize>,
    /// The lengths of the pages that were not empty.
    pages: Vec<usize>,
}

impl<T> Listing<T> {
    pub(super) const fn expecting(total: Option<usize>) -> Self {
        Self { found: Vec::new(), ids: BTreeMap::new(), total, pages: Vec::new() }
    }

    pub(super) fn add(
        &mut self,
        query: Query<'_>,
        page: &Value,
        parse: impl Fn(&Value) -> Result<T>,
    ) -> Result<()> {
        let resources = items(page, "Resources");
        for resource in resources {
            let (id, login) = (required(resource, "id")?, text(resource, "userName").unwrap_or_default());
            match self.ids.insert(id.clone(), login.clone()) {
                Some(other) if other == login => {
                    return Err(query.incomplete("the same resource appears twice"));
                }
                Some(other) => {
                    return Err(invalid_reply(&format!("the ID {id} for both {other} and {login}")));
                }
                None => {}
            }
            self.found.push(parse(resource)?);
        }
        // Only cursor pages may omit the total; `read` requires it of the others.
        if !attribute(page, "totalResults").is_null() {
            self.total = self.total.max(Some(total_results(page)?));
        }
        if !resources.is_empty() {
            self.pages.push(resources.len());
        }
        Ok(())
    }

    /// Returns how this reply fails to be the next page, if it does.
    fn stuck_at(&self, reply: &Reply) -> Option<NextPage> {
        if matches!(reply.status, 400 | 403..=422 | 500..) {
            return Some(NextPage::Rejected);
        }
        let is_known = |resource: &Value| text(resource, "id").is_some_and(|id| self.ids.contains_key(&id));
        let resources = items(&reply.body, "Resources");
        (!resources.is_empty() && resources.iter().all(is_known)).then_some(NextPage::Repeated)
    }

    pub(super) fn finish(self, query: Query<'_>) -> Result<Listed<T>> {
        let count = self.found.len();
        if let Some(total) = self.total.filter(|total| count < *total && count <= query.limit) {
            return Err(query.incomplete(&format!("only {count} of {total} resources")));
        }
        Ok(Listed { items: self.found, is_doubtful: false })
    }
}

impl Query<'_> {
    fn require_complete<T>(&self, listed: Listed<T>) -> Result<Vec<T>> {
        if !listed.is_doubtful {
            return Ok(listed.items);
        }
        Err(ResolverFailure::other(format!(
            "the list of /{} may be incomplete: the server does not page, and {} resources may be its limit",
            self.endpoint,
            listed.items.len()
        )))
    }

    fn incomplete(&self, reason: &str) -> ResolverFailure {
        invalid_reply(&format!("an incomplete list of /{}: {reason}", self.endpoint))
    }
}

impl Server {
    /// Returns all resources or more than the limit, or fails.
    pub(super) async fn list<T: Send>(
        &self,
        query: Query<'_>,
        parse: impl Fn(&Value) -> Result<T> + Send + Sync,
    ) -> Result<Vec<T>> {
        query.require_complete(self.list_partial(query, parse).await?)
    }

    /// Like [`Self::list`], for a filter on a unique attribute: a single match needs no further request.
    pub(super) async fn list_unique<T: Send>(
        &self,
        query: Query<'_>,
        parse: impl Fn(&Value) -> Result<T> + Send + Sync,
    ) -> Result<Vec<T>> {
        let (size, page) = self.open(query).await?;
        if let ([only], Ok(1), None) = (items(&page, "Resources"), total_results(&page), next_cursor(&page)) {
            return Ok(vec![parse(only)?]);
        }
        query.require_complete(self.read(query, size, page, parse).await?)
    }

    /// Like [`Self::list`], but also returns a list that cannot be shown to be complete. Not for logins.
    pub(super) async fn list_partial<T: Send>(
        &self,
        query: Query<'_>,
        parse: impl Fn(&Value) -> Result<T> + Send + Sync,
    ) -> Result<Listed<T>> {
        let (size, page) = self.open(query).await?;
        self.read(query, size, page, parse).await
    }

    /// Fails unless the list is complete or continues after its first page.
    pub(super) async fn test_paging(
        &self,
        endpoint: &str,
        parameters: &[(&str, &str)],
        deadline: Instant,
    ) -> Result<()> {
        let query = Query { endpoint, parameters, limit: LARGE_PAGE_SIZE, deadline };
        let (size, page) = self.open(query).await?;
        let query = Query { limit: items(&page, "Resources").len().max(query.limit), ..query };
        query.require_complete(self.read(query, size, page, |_| Ok(())).await?).map(drop)
    }

    /// Returns the page size that the server has accepted, and the first page.
    async fn open(&self, query: Query<'_>) -> Result<(usize, Value)> {
        if query.filter().is_none() {
            let reply = self.page(query, ("startIndex", "1"), LARGE_PAGE_SIZE).await?;
            if reply.status != 400 {
                return Ok((LARGE_PAGE_SIZE, reply.into_json()?));
            }
        }
        Ok((PAGE_SIZE, self.first_page(query).await?.into_json()?))
    }

    async fn read<T: Send>(
        &self,
        query: Query<'_>,
        size: usize,
        mut page: Value,
        parse: impl Fn(&Value) -> Result<T> + Send + Sync,
    ) -> Result<Listed<T>> {
        let mut listing = Listing::expecting(None);
        let (next, failure) = loop {
            if next_cursor(&page).is_some() {
                return self.follow_cursor(query, size, page, listing, parse).await;
            }
            total_results(&page)?;
            listing.add(query, &page, &parse)?;
            if listing.found.len() > query.limit {
                return listing.finish(query);
            }
            if items(&page, "Resources").is_empty() {
                break (NextPage::Empty, None);
            }
            let start = (listing.found.len() + 1).to_string();
            let reply = self.page(query, ("startIndex", &start), size).await?;
            if let Some(next) = listing.stuck_at(&reply) {
                // A passing fault must not be taken for a server without paging.
                let may_pass = !matches!(reply.status, 400 | 404 | 501);
                break (next, reply.into_json().err().filter(|_| may_pass));
            }
            page = reply.into_json()?;
        };
        let count = listing.found.len();
        if next != NextPage::Empty
            && let Some(page) = self.first_cursor_page(query).await?
        {
            let restarted = Listing::expecting(listing.total.max(Some(count)));
            return self.follow_cursor(query, PAGE_SIZE, page, restarted, parse).await;
        }
        if listing.total > Some(count) {
            return failure.map_or_else(|| listing.finish(query), Err);
        }
        let ids = listing.ids.keys().cloned().collect();
        let ended = EndedList { server: self, query, ids: &ids, size, pages: &listing.pages, next };
        let verdict = Box::pin(ended.judge()).await?;
        match (verdict, failure) {
            (Completeness::Complete, _) => listing.finish(query),
            (_, Some(failure)) => Err(failure),
            (Completeness::Unknown, None) => Ok(Listed { items: listing.found, is_doubtful: true }),
            (Completeness::Truncated, None) => {
                Err(query.incomplete(&format!("it does not continue after {count} resources")))
            }
        }
    }

    /// Returns `None` if the server does not page by cursor.
    async fn first_cursor_page(&self, query: Query<'_>) -> Result<Option<Value>> {
        let reply = self.page(query, ("cursor", ""), PAGE_SIZE).await?;
        if is_unsupported(&reply) {
            return Ok(None);
        }
        // A server that ignores the cursor replies as before, with a total.
        let page = reply.into_json()?;
        Ok((next_cursor(&page).is_some() || attribute(&page, "totalResults").is_null()).then_some(page))
    }

    /// `size` must be that of the first request (RFC 9865).
    async fn follow_cursor<T: Send>(
        &self,
        query: Query<'_>,
        size: usize,
        mut page: Value,
        mut listing: Listing<T>,
        parse: impl Fn(&Value) -> Result<T> + Send + Sync,
    ) -> Result<Listed<T>> {
        let mut cursors = BTreeSet::new();
        loop {
            let members = ["Resources", "itemsPerPage", "totalResults", "nextCursor"];
            if members.iter().all(|name| attribute(&page, name).is_null()) {
                return Err(query.incomplete("a page is no SCIM list"));
            }
            listing.add(query, &page, &parse)?;
            let Some(cursor) = next_cursor(&page).filter(|_| listing.found.len() <= query.limit) else {
                return listing.finish(query);
            };
            if !cursors.insert(cursor.clone()) && items(&page, "Resources").is_empty() {
                return Err(query.incomplete("the same cursor appears twice"));
            }
            page = self.page(query, ("cursor", &cursor), size).await?.into_json()?;
        }
    }
}

fn next_cursor(page: &Value) -> Option<String> {
    text(page, "nextCursor")
}
