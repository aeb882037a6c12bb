//! Tests that a SCIM server with false totals yields all of a user's groups or a failure.

use serde_json::json;

use super::clock::Clock;
use super::json_server::{JsonServer, OK, Request, Response};
use super::scim::scim;
use super::support::uuids;

#[derive(Clone, Copy, Debug)]
enum Index {
    Applied,
    Ignored,
    /// Any index but the first fails.
    Rejected,
    /// Any index but the first finds nothing.
    Empty,
}

/// What becomes of a filter with `id ne`.
#[derive(Clone, Copy, Debug)]
enum Exclusion {
    Applied,
    Rejected,
    MatchesAll,
    MatchesNothing,
    NoList,
}

const FAULTY: [Exclusion; 4] =
    [Exclusion::Rejected, Exclusion::MatchesAll, Exclusion::MatchesNothing, Exclusion::NoList];

/// Reports the position at which each page ends as the total.
#[derive(Clone, Copy, Debug)]
struct Server {
    memberships: usize,
    other_groups: usize,
    /// The page size at each offset.
    page_size: fn(usize) -> usize,
    search_limit: usize,
    /// Whether the total of an unfiltered list is correct.
    counts_lists: bool,
    index: Index,
    exclusion: Exclusion,
}

const SERVER: Server = Server {
    memberships: 7,
    other_groups: 3,
    page_size: |_| 100,
    search_limit: 100,
    counts_lists: false,
    index: Index::Applied,
    exclusion: Exclusion::Applied,
};

impl Server {
    fn respond(self, request: &Request) -> Response {
        let anna = json!({ "id": "anna", "userName": "anna" });
        match request.url.path() {
            "/Users" => return (OK, json!({ "totalResults": 1, "Resources": [anna] })),
            "/Users/anna" => return (OK, anna),
            _ => {}
        }
        let mut filter = request.param("filter");
        match if filter.contains("id ne") { self.exclusion } else { Exclusion::Applied } {
            Exclusion::Applied => {}
            Exclusion::Rejected => return ("400 Bad Request", json!({})),
            Exclusion::MatchesAll => filter.clear(),
            Exclusion::MatchesNothing => return (OK, json!({ "totalResults": 0 })),
            Exclusion::NoList => return (OK, json!({})),
        }
        let mut ids = uuids(1, self.memberships);
        if filter.is_empty() {
            ids = [uuids(2, self.other_groups), ids].concat();
        } else {
            ids.retain(|id| filter.contains("anna") && !filter.contains(id.as_str()));
            ids.truncate(self.search_limit);
        }
        let offset = match (request.param("startIndex").parse().unwrap_or(1_usize), self.index) {
            (1, _) | (_, Index::Ignored) => 0,
            (start, Index::Applied) => start - 1,
            (_, Index::Rejected) => return ("400 Bad Request", json!({})),
            (_, Index::Empty) => return (OK, json!({ "totalResults": 0 })),
        };
        let size = (self.page_size)(offset).min(request.param("count").parse().unwrap());
        let page: Vec<_> =
            ids.iter().skip(offset).take(size).map(|id| json!({ "id": id, "displayName": id })).collect();
        let total = if self.counts_lists && filter.is_empty() { ids.len() } else { offset + page.len() };
        (OK, json!({ "totalResults": total, "Resources": page }))
    }

    /// Returns whether the lookup succeeds, which it may only with all groups.
    async fn is_readable(self, pages: usize) -> bool {
        let server = JsonServer::start(move |request| self.respond(request)).await;
        let result = scim(&server.url, &[("GROUP_LOOKUP", "direct")]).by_login("anna").await;
        // The documented limit of a search, the user by name and by ID, and the control.
        assert!(server.requests("").len() <= pages + 7 + 3, "{self:?}");
        match &result {
            Ok(user) => assert_eq!(user.as_ref().unwrap().groups.list.len(), self.memberships, "{self:?}"),
            Err(error) => assert!(error.contains("incomplete"), "{self:?}: {error}"),
        }
        result.is_ok()
    }
}

#[tokio::test]
async fn no_page_length_ends_a_list() {
    let _clock = Clock::stop();
    for exclusion in FAULTY.into_iter().chain([Exclusion::Applied]) {
        assert!(Server { exclusion, page_size: |_| 1, ..SERVER }.is_readable(7).await);
        let uneven = Server { exclusion, page_size: |offset| if offset == 3 { 2 } else { 3 }, ..SERVER };
        assert!(uneven.is_readable(3).await);
    }
}

#[tokio::test]
async fn a_limit_on_searches_fails_only_if_it_cuts_the_list() {
    let _clock = Clock::stop();
    for search_limit in [1, 2, 6, 7] {
        for index in [Index::Applied, Index::Ignored, Index::Rejected, Index::Empty] {
            assert_eq!(Server { search_limit, index, ..SERVER }.is_readable(1).await, search_limit == 7);
        }
        let paged = Server { search_limit, page_size: |_| 4, ..SERVER };
        assert_eq!(paged.is_readable(2).await, search_limit == 7);
    }
}

#[tokio::test]
async fn a_single_group_needs_evidence_too() {
    let _clock = Clock::stop();
    for index in [Index::Ignored, Index::Rejected, Index::Empty] {
        for exclusion in FAULTY.into_iter().chain([Exclusion::Applied]) {
            assert!(!Server { index, exclusion, page_size: |_| 1, ..SERVER }.is_readable(1).await);
            assert!(Server { index, exclusion, memberships: 1, ..SERVER }.is_readable(1).await);
        }
        assert!(Server { index, memberships: 1, other_groups: 0, ..SERVER }.is_readable(1).await);
    }
}

#[tokio::test]
async fn an_empty_second_page_does_not_prove_the_first() {
    let _clock = Clock::stop();
    for exclusion in FAULTY.into_iter().chain([Exclusion::Applied]) {
        let server = Server { index: Index::Empty, exclusion, search_limit: 1000, ..SERVER };
        assert!(server.is_readable(1).await);
        assert!(!Server { page_size: |_| 4, ..server }.is_readable(1).await);
        assert!(!Server { memberships: 105, ..server }.is_readable(1).await);
    }
}

#[tokio::test]
async fn a_correct_list_does_not_vouch_for_a_search_with_a_false_total() {
    let _clock = Clock::stop();
    for index in [Index::Ignored, Index::Rejected, Index::Empty] {
        let server =
            Server { index, exclusion: Exclusion::Rejected, counts_lists: true, search_limit: 4, ..SERVER };
        assert!(!server.is_readable(1).await);
    }
}
