//! Tests the SCIM resolver's paging and its number of requests.

use std::time::Duration;

use serde_json::json;
use tessera_core::decision::facts::{Answer, Question, ResolverTest};
use tessera_core::resolver::roster::Freshness;

use super::clock::Clock;
use super::json_server::{JsonServer, OK, Quota};
use super::mock_scim::{Dialect, Or, Scim};
use super::scim::scim;
use super::support::{TestResolver, assert_fails, uuids};

const FAULTY_OR: [Or; 5] = [Or::Rejected, Or::MatchesAll, Or::MatchesNothing, Or::FirstTenOnly, Or::LastOnly];

async fn start(mut mock: Scim, lookup: &str) -> (JsonServer, TestResolver) {
    let server = JsonServer::start(move |request| mock.respond(request)).await;
    let users = scim(&server.url, &[("GROUP_LOOKUP", lookup)]);
    (server, users)
}

/// Returns a directory in which `anna` has this many groups, and `ben` 300 others.
fn with_groups(count: usize) -> Scim {
    let groups = |series, count, member: &'static str| {
        uuids(series, count).into_iter().map(move |id| (id, member.to_owned()))
    };
    let groups = groups(1, count, "anna").chain(groups(3, 300, "ben")).collect();
    Scim { groups, ..Scim::new(vec!["anna".to_owned(), "ben".to_owned()]) }
}

async fn groups_of_anna(users: &TestResolver) -> Result<Vec<String>, String> {
    Ok(users.by_login("anna").await?.unwrap().groups.list.iter().map(|group| group.id.to_string()).collect())
}

#[tokio::test]
async fn lists_are_read_to_the_end_whatever_the_total_says() {
    let _clock = Clock::stop();
    for (dialect, page_size) in [
        (Dialect::Standard, 100),
        (Dialect::PageAsTotal, 100),
        (Dialect::PageAsTotal, 37),
        (Dialect::Aws, 100),
    ] {
        for count in [0, 1, 2, 99, 100, 101, 105, 200, 450] {
            let (_, users) = start(Scim { dialect, page_size, ..Scim::new(uuids(1, count)) }, "direct").await;
            if (dialect, count) == (Dialect::PageAsTotal, 1) {
                // The total is false, and one user cannot show that the server pages.
                assert_eq!(listed(&users).await, Some((1, false)));
            } else {
                assert_eq!(users.search(&[]).await, Ok(uuids(1, count)), "{dialect:?}");
            }
            let (_, users) = start(Scim { dialect, page_size, ..with_groups(count) }, "direct").await;
            assert_eq!(groups_of_anna(&users).await, Ok(uuids(1, count)), "{dialect:?}");
        }
    }
}

/// Returns a directory in which `anna` is the last user and a member of every group.
fn sized(dialect: Dialect, page_size: usize, users: usize, groups: usize) -> Scim {
    let mut mock = Scim { dialect, page_size, users: uuids(2, users - 1), ..with_groups(groups) };
    mock.users.push("anna".to_owned());
    mock.groups.truncate(groups);
    mock
}

async fn warning(users: &TestResolver) -> String {
    let answer = users.test().await;
    let Answer::ResolverTested(ResolverTest::Users { problem, .. }) = answer else { panic!("{answer:?}") };
    problem
}

#[tokio::test]
async fn truncated_groups_fail_at_any_page_size() {
    let _clock = Clock::stop();
    for dialect in [Dialect::FirstPageOnly, Dialect::Unpaged, Dialect::CountOnly] {
        for (page_size, user_count) in [(2, 450), (24, 2), (24, 450), (99, 450), (100, 450), (103, 450)] {
            let (_, users) = start(sized(dialect, page_size, user_count, 105), "direct").await;
            assert_fails(groups_of_anna(&users).await, "incomplete");
        }
    }
}

/// Returns the number of listed users, and whether they are said to be all.
async fn listed(users: &TestResolver) -> Option<(usize, bool)> {
    match users.ask(&Question::SearchUsers { resolver: users.resolver.clone(), terms: Vec::new() }).await {
        Answer::Users(all) => Some((all.len(), true)),
        Answer::TruncatedUsers(some) => Some((some.len(), false)),
        Answer::ResolverFailed(_) => None,
        other => panic!("{other:?}"),
    }
}

/// Returns whether the roster lacks users, and whether it lacks groups.
async fn roster_gaps(users: &TestResolver) -> (bool, bool) {
    let question = Question::Roster { resolver: users.resolver.clone(), freshness: Freshness::Current };
    let Answer::Roster(roster) = users.ask(&question).await else { panic!("no roster") };
    (roster.is_truncated, roster.lacks_groups)
}

/// Serves one endpoint from `faulty`, and the other from a conforming server.
async fn start_mixed(endpoint: &'static str, mut faulty: Scim, fails_page_two: bool) -> TestResolver {
    let mut conforming = sized(Dialect::Standard, 100, 450, 105);
    for mock in [&mut conforming, &mut faulty] {
        mock.quota = Quota::new(200, Duration::from_secs(1));
    }
    let server = JsonServer::start(move |request| {
        if request.url.path() != endpoint {
            conforming.respond(request)
        } else if fails_page_two && request.param("startIndex") != "1" {
            ("500 Internal Server Error", json!({}))
        } else {
            faulty.respond(request)
        }
    })
    .await;
    scim(&server.url, &[("GROUP_LOOKUP", "direct")])
}

#[tokio::test]
async fn a_longer_page_of_users_does_not_prove_the_groups() {
    let _clock = Clock::stop();
    for (dialect, fails) in
        [(Dialect::FirstPageOnly, false), (Dialect::Unpaged, false), (Dialect::PageAsTotal, true)]
    {
        for (page_size, count) in [(24, 23), (24, 105), (50, 49), (50, 105)] {
            let users =
                start_mixed("/Groups", Scim { dialect, page_size, ..with_groups(count) }, fails).await;
            let expected = (count < page_size).then(|| uuids(1, count));
            assert_eq!(groups_of_anna(&users).await.ok(), expected, "{dialect:?}");
            assert!(format!("{:?}", users.test().await).contains("/Groups"));
            if !fails {
                assert_eq!(roster_gaps(&users).await, (false, true));
            }
        }
    }
}

#[tokio::test]
async fn a_longer_page_of_groups_does_not_prove_the_users() {
    let _clock = Clock::stop();
    for dialect in [Dialect::FirstPageOnly, Dialect::Unpaged] {
        for page_size in [24, 99, 100] {
            let users = start_mixed("/Users", sized(dialect, page_size, 450, 105), false).await;
            assert_eq!(listed(&users).await, Some((page_size, false)));
            assert_eq!(roster_gaps(&users).await, (true, false));
            assert!(warning(&users).await.contains("/Users may be incomplete"));
            assert_eq!(groups_of_anna(&users).await, Ok(uuids(1, 105)));
        }
    }
}

#[tokio::test]
async fn users_cut_short_of_the_total_or_by_count_fail() {
    let _clock = Clock::stop();
    for (dialect, page_size) in
        [(Dialect::CountOnly, 24), (Dialect::CountOnly, 300), (Dialect::FirstPageOnly, 300)]
    {
        let (_, users) = start(sized(dialect, page_size, 450, 105), "direct").await;
        assert_fails(users.search(&[]).await, "incomplete list of /Users");
        assert!(users.test().await.resolver_failure().unwrap().message.contains("incomplete"));
    }
}

#[tokio::test]
async fn complete_lists_need_evidence_but_no_paging() {
    let _clock = Clock::stop();
    for (dialect, user_count, count, is_proven) in [
        (Dialect::Unpaged, 450, 10, false),
        (Dialect::Unpaged, 200, 100, false),
        (Dialect::FirstPageOnly, 50, 10, false),
        (Dialect::CountOnly, 10, 10, true),
    ] {
        let (_, users) = start(sized(dialect, 1000, user_count, count), "direct").await;
        assert_eq!(listed(&users).await, Some((user_count, is_proven)));
        assert_eq!(groups_of_anna(&users).await.ok(), is_proven.then(|| uuids(1, count)), "{dialect:?}");

        let (server, users) = start(Scim { dialect, ..with_groups(20) }, "direct").await;
        assert_eq!(groups_of_anna(&users).await, Ok(uuids(1, 20)));
        // The user twice, two pages, the cursor, `id ne`, a lower count and the control; perhaps the unfiltered page.
        assert_eq!(server.requests("").len(), if is_proven { 8 } else { 9 });
    }
}

#[tokio::test]
async fn the_test_names_a_list_that_may_be_incomplete() {
    let _clock = Clock::stop();
    for (mut mock, expected) in [
        (sized(Dialect::Unpaged, 1000, 1200, 1), "the list of /Users may be incomplete"),
        (sized(Dialect::FirstPageOnly, 24, 450, 1), "the list of /Users may be incomplete"),
        (sized(Dialect::CountOnly, 100, 50, 1), ""),
        (sized(Dialect::Aws, 100, 50, 1), ""),
        (sized(Dialect::Standard, 100, 450, 10), ""),
    ] {
        mock.groups.push(("other".to_owned(), "ben".to_owned()));
        let (_, users) = start(Scim { quota: Quota::unlimited(), ..mock }, "direct").await;
        assert_eq!(warning(&users).await.split(':').next(), Some(expected));
    }
    let (_, users) = start(
        Scim {
            dialect: Dialect::Unpaged,
            quota: Quota::unlimited(),
            users: vec!["anna".to_owned(), "cleo".to_owned()],
            ..with_groups(1)
        },
        "direct",
    )
    .await;
    let warning = warning(&users).await;
    assert!(warning.contains("/Users may be") && warning.contains("/Groups may be"), "{warning}");
}

#[tokio::test]
async fn an_error_is_tolerated_only_past_the_end() {
    let _clock = Clock::stop();
    for dialect in [Dialect::Standard, Dialect::PageAsTotal] {
        for (count, readable) in [(3, 3), (10, 10), (48, 48), (30, 24), (60, 48)] {
            let mut mock = sized(dialect, 24, count, count);
            let server = JsonServer::start(move |request| {
                let fails = request.param("startIndex").parse().is_ok_and(|start: usize| start > readable);
                if fails { ("500 Internal Server Error", json!({})) } else { mock.respond(request) }
            })
            .await;
            let users = scim(&server.url, &[("GROUP_LOOKUP", "direct")]);
            let expected = (count == readable).then_some(count);
            assert_eq!(groups_of_anna(&users).await.ok().as_ref().map(Vec::len), expected);
            assert_eq!(users.search(&[]).await.ok().as_ref().map(Vec::len), expected);
        }
    }
}

#[tokio::test]
async fn excluding_a_resource_tells_a_full_page_from_a_truncated_one() {
    let _clock = Clock::stop();
    for (count, expected) in [(24, Some(uuids(1, 24))), (25, None)] {
        let server = JsonServer::start(move |request| {
            let ids = uuids(1, count)
                .into_iter()
                .filter(|id| request.param("filter") != format!(r#"id ne "{id}""#));
            let page: Vec<_> = ids.take(24).map(|id| json!({ "id": id, "userName": id })).collect();
            (OK, json!({ "totalResults": page.len(), "Resources": page }))
        })
        .await;
        assert_eq!(scim(&server.url, &[]).search(&[]).await.ok(), expected);
    }
}

#[tokio::test]
async fn a_roster_says_if_the_server_hides_the_members() {
    let _clock = Clock::stop();
    for (dialect, lacks_groups) in [(Dialect::Standard, false), (Dialect::Aws, true)] {
        let (_, users) = start(Scim { dialect, ..with_groups(3) }, "direct").await;
        assert_eq!(roster_gaps(&users).await, (false, lacks_groups));
    }
}

#[tokio::test]
async fn a_login_with_forty_groups_costs_thirteen_requests() {
    let _clock = Clock::stop();
    // The user twice, two pages of groups, `id ne`, the last group and the control; then four that test `or`, and two batches.
    for (lookup, requests) in [("direct", 7), ("nested", 13)] {
        let (server, users) = start(with_groups(40), lookup).await;
        assert_eq!(groups_of_anna(&users).await, Ok(uuids(1, 40)));
        assert_eq!(server.requests("").len(), requests);
        assert!(
            server.requests("").iter().all(|request| request.url.query().unwrap_or_default().len() <= 2048)
        );
    }
}

#[tokio::test]
async fn a_misread_or_neither_loses_nor_invents_groups_or_owners() {
    let _clock = Clock::stop();
    for or in FAULTY_OR.into_iter().chain([Or::Applied]) {
        let mut mock = Scim { or, quota: Quota::new(80, Duration::from_secs(1)), ..with_groups(12) };
        mock.groups.extend(uuids(2, 12).into_iter().zip(uuids(1, 12)));
        let (_, users) = start(mock, "nested").await;
        assert_eq!(groups_of_anna(&users).await, Ok([uuids(1, 12), uuids(2, 12)].concat()), "{or:?}");

        let (_, users) =
            start(Scim { or, ..Scim::new([uuids(2, 5), uuids(1, 20)].concat()) }, "nested").await;
        assert_eq!(users.existing_ids(&uuids(1, 24)).await, Ok(uuids(1, 20)), "{or:?}");
    }
}

#[tokio::test]
async fn a_hundred_owners_cost_four_requests_and_each_orphan_one() {
    let _clock = Clock::stop();
    // Two further requests show that a 404 is not due to the URL.
    for (existing, requests) in [(450, 4), (80, 4 + 20 + 2)] {
        let (server, users) = start(Scim::new(uuids(1, existing)), "nested").await;
        assert_eq!(users.existing_ids(&uuids(1, 100)).await, Ok(uuids(1, existing.min(100))));
        assert_eq!(server.requests("").len(), requests);
    }
}

#[tokio::test]
async fn single_lookups_outlast_the_quota() {
    let clock = Clock::stop();
    let (_, users) = start(Scim { or: Or::Rejected, ..Scim::new(uuids(1, 100)) }, "nested").await;
    // Opening the resolver takes real time.
    assert_eq!(users.by_login("nobody").await, Ok(None));
    assert_eq!(clock.fast_forward_through(users.existing_ids(&uuids(1, 100))).await, Ok(uuids(1, 100)));
}

#[tokio::test]
async fn the_paging_test_reads_the_first_page_once_and_reports_its_error() {
    let _clock = Clock::stop();
    for fails in [false, true] {
        let mut mock = Scim { quota: Quota::unlimited(), ..with_groups(1) };
        let server = JsonServer::start(move |request| {
            let is_paging_test = request.url.query().is_some_and(|query| query.starts_with("excluded"))
                && request.param("filter").is_empty();
            if fails && is_paging_test { ("403 Forbidden", json!({})) } else { mock.respond(request) }
        })
        .await;
        assert_eq!(warning(&scim(&server.url, &[])).await.contains("403"), fails);
        let requests = server.requests("");
        let first_pages = requests
            .iter()
            .filter(|request| request.url.as_str().contains("?excludedAttributes=members&startIndex=1&"));
        assert_eq!(first_pages.count(), 1);
    }
}
