//! Control queries that check whether a list has really ended.
//!
//! Nothing is remembered between lists, because the server's page size can be lowered at any time. Only the
//! list's own endpoint is asked, because each endpoint can have its own limit.

use std::collections::BTreeSet;

use serde_json::Value;

use super::filter::random_id;
use super::server::{Query, Server, is_unsupported, total_results};
use crate::resolver::http::attributes::{items, text};
use crate::resolver::http::client::Result;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Completeness {
    Complete,
    Truncated,
    Unknown,
}

/// The server's reply to the request for the next page.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum NextPage {
    Empty,
    Repeated,
    Rejected,
}

/// The reply to a control query.
struct Sample {
    ids: BTreeSet<String>,
    total: usize,
}

/// A list that is at least as long as its `totalResults`, and that the server does not continue.
pub(super) struct EndedList<'a> {
    pub(super) server: &'a Server,
    pub(super) query: Query<'a>,
    pub(super) ids: &'a BTreeSet<String>,
    /// The requested page size.
    pub(super) size: usize,
    /// The lengths of the pages that were not empty.
    pub(super) pages: &'a [usize],
    pub(super) next: NextPage,
}

impl EndedList<'_> {
    pub(super) async fn judge(&self) -> Result<Completeness> {
        match self.without_one().await? {
            Completeness::Unknown if self.is_paged_to_end() => Ok(Completeness::Complete),
            Completeness::Unknown => self.judge_without_exclusion().await,
            known @ (Completeness::Complete | Completeness::Truncated) => Ok(known),
        }
    }

    /// An empty second page proves nothing, because a server without paging may reply so to any later index.
    fn is_paged_to_end(&self) -> bool {
        self.next == NextPage::Empty && self.pages.len() != 1
    }

    /// Repeats the last page with one resource excluded. Whatever the limit, this makes room for one that was cut off.
    async fn without_one(&self) -> Result<Completeness> {
        let (Some(first), Some(&length)) = (self.ids.first(), self.pages.last()) else {
            return Ok(Completeness::Unknown);
        };
        let start = self.ids.len() - length + 1;
        let Some(rest) = self.excluding(first, start).await?.filter(|rest| !rest.contains(first)) else {
            return Ok(Completeness::Unknown);
        };
        let verdict = if !rest.is_subset(self.ids) {
            Completeness::Truncated
        } else if rest.len() + 1 == length && !self.is_paged_to_end() {
            Completeness::Complete
        } else {
            return Ok(Completeness::Unknown);
        };
        // A server that misreads the filter also finds other resources, or none. A failed control clears no suspicion.
        let control = self.excluding(&random_id()?, start).await?;
        let is_applied = control
            .map_or(verdict == Completeness::Truncated, |ids| ids.len() == length && ids.is_subset(self.ids));
        Ok(if is_applied { verdict } else { Completeness::Unknown })
    }

    /// Tries weaker evidence, strongest first, so that minimal servers remain usable.
    async fn judge_without_exclusion(&self) -> Result<Completeness> {
        let (count, filter) = (self.ids.len(), self.query.filter());
        let is_one_page = self.pages.len() == 1;
        let may_apply_index = count > 1 && (self.next != NextPage::Repeated || !is_one_page);
        if may_apply_index && let Some(tail) = self.sample(filter, count, 2).await? {
            if !tail.ids.is_subset(self.ids) {
                return Ok(Completeness::Truncated);
            }
            if tail.ids.len() == 1 && self.pages.iter().any(|length| *length > 1) {
                return Ok(Completeness::Complete);
            }
        }
        // A total that stays the same on a shorter page is not just the page's length.
        let shorter = self.sample(filter, 1, usize::from(count > 1)).await?;
        let shorter = shorter.filter(|shorter| shorter.ids.len() < count);
        if let Some(shorter) = &shorter {
            if shorter.total == count {
                return Ok(Completeness::Complete);
            }
            if shorter.total > count || count == self.size {
                return Ok(Completeness::Truncated);
            }
        } else if count == 1 && self.next == NextPage::Empty {
            // Nothing contradicts the total, and a server that pages correctly may still not support `count=0`.
            return Ok(Completeness::Complete);
        }
        if !is_one_page {
            return Ok(Completeness::Truncated);
        }
        // A page of the requested size had room only if the server ignores that size.
        let full = count + usize::from(count == self.size);
        // A server with false totals only in searches treats those differently, so their limit may differ too.
        let has_false_total = count > 1 && shorter.is_some();
        let shows_room =
            |all: Sample| all.ids.len() > full && !(has_false_total && all.total > all.ids.len());
        let had_room = filter.is_some() && self.sample(None, 1, count + 1).await?.is_some_and(shows_room);
        Ok(if had_room { Completeness::Complete } else { Completeness::Unknown })
    }

    async fn excluding(&self, id: &str, start: usize) -> Result<Option<BTreeSet<String>>> {
        let own = self.query.filter().map(|filter| format!("({filter}) and ")).unwrap_or_default();
        let filter = format!("{own}id ne {}", Value::from(id));
        Ok(self.sample(Some(&filter), start, self.size).await?.map(|sample| sample.ids))
    }

    /// Returns `None` unless the reply is a SCIM list, so that an error never counts as an empty one.
    async fn sample(&self, filter: Option<&str>, start: usize, count: usize) -> Result<Option<Sample>> {
        let mut parameters = self.query.parameters.to_vec();
        parameters.retain(|(name, _)| *name != "filter");
        parameters.extend(filter.map(|filter| ("filter", filter)));
        let query = Query { parameters: &parameters, ..self.query };
        let reply = self.server.page(query, ("startIndex", &start.to_string()), count).await?;
        if is_unsupported(&reply) {
            return Ok(None);
        }
        let page = reply.into_json()?;
        let ids: Option<BTreeSet<_>> =
            items(&page, "Resources").iter().map(|resource| text(resource, "id")).collect();
        Ok(ids.zip(total_results(&page).ok()).map(|(ids, total)| Sample { ids, total }))
    }
}
