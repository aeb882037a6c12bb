//! Tests the Entra ID resolver against a stand-in for Microsoft Graph.

use std::time::Duration;

use serde_json::json;
use tessera_core::decision::facts::{Answer, Question, ResolverTest};
use tessera_core::record::ResolverKind;
use tessera_core::resolver::roster::Freshness;
use tokio::time::{Instant, advance};

use super::clock::Clock;
use super::json_server::{JsonServer, OK, Quota, Response};
use super::mock_graph::{CLIENT_SECRET, Graph, Passwords, User};
use super::support::{TestResolver, assert_fails, resolver_with_groups, uuids};

const VPN: &str = "11111111-2222-3333-4444-555555555555";

pub(super) fn entra(server: &JsonServer, changes: &[(&str, &str)]) -> TestResolver {
    let names = json!({ "vpn": VPN }).to_string();
    let parameters = [
        ("GRAPH_URL", server.url.as_str()),
        ("LOGIN_URL", server.url.as_str()),
        ("TENANT", "example.com"),
        ("DOMAIN", "example.com"),
        ("CLIENT_ID", "app"),
        ("CLIENT_SECRET", CLIENT_SECRET),
        ("GROUP_NAMES", names.as_str()),
    ];
    resolver_with_groups(ResolverKind::Entra, &[&parameters, changes].concat())
}

fn tenant() -> Graph {
    Graph::new(vec![
        User { groups: vec![VPN.to_owned()], ..User::new("u1", "Adele@example.com") },
        User { groups: vec!["imitation".to_owned()], ..User::new("u2", "o'neil#EXT#@example.com") },
        User { is_enabled: false, ..User::new("u3", "left@example.com") },
    ])
}

fn vpn_members(count: usize) -> Graph {
    let member =
        |id: &String| User { groups: vec![VPN.to_owned()], ..User::new(id, &format!("{id}@example.com")) };
    Graph::new(uuids(1, count).iter().map(member).collect())
}

async fn start(mut graph: Graph) -> JsonServer {
    JsonServer::start(move |request| graph.respond(request)).await
}

/// Starts a stand-in that gives `response` to the first request whose path ends with `suffix`.
async fn overriding_once(suffix: &'static str, response: Response) -> JsonServer {
    let (mut response, mut graph) = (Some(response), tenant());
    JsonServer::start(move |request| {
        response.take_if(|_| request.url.path().ends_with(suffix)).unwrap_or_else(|| graph.respond(request))
    })
    .await
}

#[tokio::test]
async fn users_have_their_status_and_groups_but_no_display_names() {
    let (_clock, server) = (Clock::stop(), start(tenant()).await);
    let users = entra(&server, &[]);
    let adele = users.by_login("ADELE").await.unwrap().unwrap();
    assert_eq!((adele.login.as_str(), adele.account.is_disabled), ("Adele@example.com", false));
    assert_eq!(adele.attributes["phone"], "+1 425 555 0109");
    assert_eq!(adele.values("memberOf").unwrap(), ["vpn", VPN]);
    let guest =
        entra(&server, &[("GROUP_NAMES", "")]).by_login("o'neil#EXT#@example.com").await.unwrap().unwrap();
    assert_eq!(guest.values("memberOf").unwrap(), ["imitation"]);
    assert!(users.find_by_id("u3").await.unwrap().unwrap().account.is_disabled);
    assert_eq!(users.by_login("unknown").await, Ok(None));
    assert_eq!(users.find_by_id("u9").await, Ok(None));
}

#[tokio::test]
async fn rosters_and_tests_read_all_pages() {
    let (_clock, server) = (Clock::stop(), start(vpn_members(1200)).await);
    let users = entra(&server, &[]);
    let answer = users
        .ask(&Question::Roster { resolver: users.resolver.clone(), freshness: Freshness::Current })
        .await;
    let Answer::Roster(roster) = answer else { panic!("{answer:?}") };
    assert_eq!((roster.users().len(), roster.members("vpn").len()), (1200, 1200));
    assert_eq!(["/users", "Members"].map(|path| server.requests(path).len()), [2, 2]);
    let uids = uuids(1, 500);
    assert_eq!(
        users.test().await,
        Answer::ResolverTested(ResolverTest::Users {
            uids,
            size_limit_exceeded: true,
            problem: String::new()
        })
    );
    let mistyped = json!({ "vpn": VPN.replace('1', "0") }).to_string();
    let failure = entra(&server, &[("GROUP_NAMES", &mistyped)]).test().await.resolver_failure().unwrap();
    assert!(failure.message.contains("does not exist"), "{failure}");
}

#[tokio::test]
async fn a_token_is_reused_until_it_is_rejected_or_expires() {
    let (_clock, server) = (Clock::stop(), overriding_once("/u2", ("401 Unauthorized", json!({}))).await);
    let users = entra(&server, &[]);
    for (seconds, id, tokens) in [(0, "u1", 1), (3000, "u1", 1), (0, "u2", 2), (3590, "u1", 3)] {
        advance(Duration::from_secs(seconds)).await;
        assert!(users.find_by_id(id).await.unwrap().is_some());
        assert_eq!(server.requests("/token").len(), tokens);
    }
    let error = entra(&server, &[("CLIENT_SECRET", "outdated")]).by_login("adele").await.unwrap_err();
    assert!(error.contains("AADSTS7000215") && !error.contains("outdated"), "{error}");
}

#[tokio::test]
async fn a_short_retry_after_is_awaited() {
    let (clock, started) = (Clock::stop(), Instant::now());
    let server = overriding_once("/users", ("429 Too Many Requests\r\nRetry-After: 2.128", json!({}))).await;
    let users = entra(&server, &[]);
    let found = clock.skip_time_while(|| server.requests("/users").len() == 1, users.search(&[])).await;
    assert_eq!(found.unwrap().len(), 3);
    assert!(started.elapsed() >= Duration::from_millis(2128));
}

#[tokio::test]
async fn a_long_retry_after_pauses_all_lookups() {
    let _clock = Clock::stop();
    let server = overriding_once("/users", ("429 Too Many Requests\r\nRetry-After: 30", json!({}))).await;
    let users = entra(&server, &[]);
    assert_fails(users.by_login("adele").await, "429");
    assert_fails(users.by_login("left").await, "throttling");
    assert_eq!(server.requests("/users").len(), 1);
    advance(Duration::from_secs(30)).await;
    assert!(users.by_login("adele").await.unwrap().is_some());
}

#[tokio::test]
async fn incomplete_replies_and_foreign_links_are_failures() {
    let (_clock, other) = (Clock::stop(), start(tenant()).await);
    let too_many = vec![json!({ "@odata.type": "#microsoft.graph.group", "id": "g" }); 5001];
    for (suffix, response, expected) in [
        ("/u1", ("404 Not Found", json!({})), "check the URL"),
        ("/u1", (OK, json!({ "id": "u1", "userPrincipalName": "a" })), "User.Read.All"),
        ("MemberOf", ("500 Error", json!({})), "500"),
        ("MemberOf", (OK, json!({})), "no list"),
        ("MemberOf", (OK, json!({ "value": too_many })), "more than 5000"),
        ("MemberOf", (OK, json!({ "value": [], "@odata.nextLink": other.url })), "nextLink"),
    ] {
        assert_fails(entra(&overriding_once(suffix, response).await, &[]).find_by_id("u1").await, expected);
    }
    assert_fails(entra(&other, &[("TENANT", "organizations")]).by_login("adele").await, "TENANT");
    assert!(other.requests("").is_empty());
}

#[tokio::test]
async fn only_an_issued_token_proves_a_password() {
    let (_clock, server) = (Clock::stop(), start(tenant()).await);
    assert_eq!(entra(&server, &[]).accepts_id("u1", "correct").await, Ok(false));
    let users = entra(&server, &[("CHECK_PASSWORDS", "True")]);
    for (id, password, expected) in
        [("u1", "correct", true), ("u1", "wrong", false), ("u3", "correct", false)]
    {
        assert_eq!(users.accepts_id(id, password).await, Ok(expected), "{id} {password}");
    }
    let sent = server.requests("/token");
    assert_eq!(sent.iter().filter(|request| request.param("grant_type") == "password").count(), 2);
}

#[tokio::test]
async fn a_refused_password_check_is_no_wrong_password() {
    let _clock = Clock::stop();
    for (passwords, expected) in [(Passwords::Refused(50076), "AADSTS50076"), (Passwords::Down, "500")] {
        let mut graph = tenant();
        graph.passwords = passwords;
        let users = entra(&start(graph).await, &[("CHECK_PASSWORDS", "True")]);
        let (resolver, user_id, password) = (users.resolver.clone(), "u1".into(), "correct".into());
        match users.ask(&Question::CheckPassword { resolver, user_id, password }).await {
            Answer::PasswordCheckRefused(code) => assert_eq!(code, expected),
            other => assert!(other.resolver_failure().unwrap().message.contains(expected)),
        }
    }
}

#[tokio::test]
async fn a_login_costs_one_request_and_one_per_page_of_groups() {
    let _clock = Clock::stop();
    for (groups, requests) in [(40, 2), (1200, 3)] {
        let anna = User { groups: uuids(1, groups), ..User::new("u1", "anna@example.com") };
        let server = start(Graph::new(vec![anna])).await;
        assert_eq!(entra(&server, &[]).by_login("anna").await.unwrap().unwrap().groups.list.len(), groups);
        assert_eq!(server.requests("").len() - server.requests("/token").len(), requests);
    }
}

#[tokio::test]
async fn a_hundred_owners_cost_seven_requests_and_each_orphan_one() {
    let _clock = Clock::stop();
    for (existing, requests) in [(450, 7), (80, 7 + 20)] {
        let server = start(vpn_members(existing)).await;
        assert_eq!(entra(&server, &[]).existing_ids(&uuids(1, 100)).await, Ok(uuids(1, existing.min(100))));
        assert_eq!(["/token", ""].map(|path| server.requests(path).len()), [1, 1 + requests]);
    }
}

#[tokio::test]
async fn an_exhausted_quota_does_not_make_owners_disappear() {
    let (clock, mut graph) = (Clock::stop(), vpn_members(100));
    graph.quota = Quota::new(3, Duration::from_secs(3600));
    let users = entra(&start(graph).await, &[]);
    assert!(clock.fast_forward_through(users.existing_ids(&uuids(1, 100))).await.is_err());
}

#[tokio::test]
async fn a_link_to_the_same_page_is_an_incomplete_list() {
    let (_clock, mut graph) = (Clock::stop(), tenant());
    let server = JsonServer::start(move |request| match request.url.path().ends_with("MemberOf") {
        true => (OK, json!({ "value": [], "@odata.nextLink": request.url.as_str() })),
        false => graph.respond(request),
    });
    assert_fails(entra(&server.await, &[]).by_login("adele").await, "incomplete");
}

#[tokio::test]
async fn guests_are_recognized_by_type_or_else_by_name() {
    let _clock = Clock::stop();
    for (kind, login, is_guest) in [
        (Some("Guest"), "a@example.com", true),
        (Some("Member"), "a#EXT#@example.com", false),
        (None, "a#EXT#@example.com", true),
        (None, "a@example.com", false),
    ] {
        let user = User { kind, groups: vec![VPN.to_owned()], ..User::new("u1", login) };
        let server = start(Graph::new(vec![user])).await;
        // Without the parameter, guests are included.
        for (changes, is_excluded) in [(&[("INCLUDE_GUESTS", "False")][..], is_guest), (&[], false)] {
            let users = entra(&server, changes);
            assert_eq!(users.by_login(login).await.unwrap().unwrap().account.is_excluded_guest, is_excluded);
            let question =
                Question::Roster { resolver: users.resolver.clone(), freshness: Freshness::Current };
            let Answer::Roster(roster) = users.ask(&question).await else { panic!("no roster") };
            assert_eq!([roster.users().is_empty(), roster.members("vpn").is_empty()], [is_excluded; 2]);
        }
    }
}
