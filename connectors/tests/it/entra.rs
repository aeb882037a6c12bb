//! Tests the Entra ID resolver against a stand-in for Microsoft Graph.
//!
//! The stand-in follows Microsoft's pages "Get a user", "List a user's memberships (direct and transitive)", "Microsoft
//! Graph throttling guidance" and "Resource Owner Password Credentials".

use std::time::Duration;

use serde_json::{Value, json};
use tessera_core::facts::{Answer, Question, ResolverTest};
use tessera_core::record::ResolverKind;
use tessera_core::roster::Freshness;
use tokio::time::{Instant, advance};

use super::clock::Clock;
use super::json_server::{JsonServer, OK, Request, Response, assert_fails, resolver_with_groups};
use super::support::TestResolver;

const VPN: &str = "11111111-2222-3333-4444-555555555555";
/// Each user's ID, principal name, that name as a filter literal, and whether the account is enabled.
const USERS: [(&str, &str, &str, bool); 3] = [
    ("u1", "Adele@example.com", "'adele@example.com'", true),
    ("u2", "o'neil#EXT#@example.com", "'o''neil#ext#@example.com'", true),
    ("u3", "left@example.com", "'left@example.com'", false),
];

fn entra(server: &JsonServer, changes: &[(&str, &str)]) -> TestResolver {
    let names = json!({ "vpn": VPN }).to_string();
    let parameters = [
        ("GRAPH_URL", server.url.as_str()),
        ("LOGIN_URL", server.url.as_str()),
        ("TENANT", "example.com"),
        ("DOMAIN", "example.com"),
        ("CLIENT_ID", "app"),
        ("CLIENT_SECRET", "s&cret"),
        ("GROUP_NAMES", names.as_str()),
    ];
    resolver_with_groups(ResolverKind::Entra, &[&parameters, changes].concat())
}

fn token_endpoint(request: &Request) -> Response {
    let error = |error: &str, code: u32| {
        (
            "400 Bad Request",
            json!({ "error": error, "error_codes": [code], "error_description": request.body }),
        )
    };
    let grant = (OK, json!({ "token_type": "Bearer", "expires_in": 3599, "access_token": "token" }));
    if request.param("client_id") != "app" || request.param("client_secret") != "s&cret" {
        return error("invalid_client", 7_000_215);
    }
    match ["grant_type", "username", "password"]
        .map(|name| request.param(name))
        .each_ref()
        .map(String::as_str)
    {
        ["client_credentials", ..]
            if request.param("scope") == request.url.join("/.default").unwrap().as_str() =>
        {
            grant
        }
        ["password", "Adele@example.com", "right"] => grant,
        ["password", _, "right"] => error("interaction_required", 50076),
        _ => error("invalid_grant", 50126),
    }
}

/// Returns one entry per page.
fn page(request: &Request, entries: &[Value]) -> Response {
    let index: usize = request.param("$skiptoken").parse().unwrap_or(0);
    let value = Vec::from_iter(entries.get(index));
    let next =
        request.url.join(&format!("?$select={}&$skiptoken={}", request.param("$select"), index + 1)).unwrap();
    (
        OK,
        if index + 1 < entries.len() {
            json!({ "value": value, "@odata.nextLink": next.as_str() })
        } else {
            json!({ "value": value })
        },
    )
}

fn graph(request: &Request) -> Response {
    let user = |&(id, name, _, enabled): &(&str, &str, &str, bool)| {
        let mut user = json!({ "id": id, "userPrincipalName": name, "accountEnabled": enabled, "mail": null, "businessPhones": ["+1 425 555 0109"] });
        user.as_object_mut()
            .unwrap()
            .retain(|key, _| request.param("$select").split(',').any(|name| name == key));
        user
    };
    let object = |kind: &str, id: &str| json!({ "@odata.type": format!("#microsoft.graph.{kind}"), "id": id, "displayName": "vpn" });
    let missing = ("404 Not Found", json!({ "error": { "code": "Request_ResourceNotFound" } }));
    match request.url.path_segments().unwrap().collect::<Vec<_>>().as_slice() {
        ["example.com", "oauth2", "v2.0", "token"] => token_endpoint(request),
        _ if request.authorization != "Bearer token" => ("401 Unauthorized", json!({})),
        ["v1.0", "users"] => {
            let literal =
                request.param("$filter").strip_prefix("userPrincipalName eq ").map(str::to_lowercase);
            let found = USERS.iter().filter(|user| literal.as_ref().is_none_or(|literal| literal == user.2));
            page(request, &found.map(user).collect::<Vec<_>>())
        }
        ["v1.0", "users", id] => {
            USERS.iter().find(|user| user.0 == *id).map_or(missing, |found| (OK, user(found)))
        }
        ["v1.0", "users", "u1", "transitiveMemberOf"] => {
            page(request, &[object("directoryRole", "role"), object("group", VPN)])
        }
        ["v1.0", "users", _, "transitiveMemberOf"] => page(request, &[object("group", "imitation")]),
        ["v1.0", "groups", VPN] => (OK, object("group", VPN)),
        ["v1.0", "groups", VPN, "transitiveMembers"] => {
            page(request, &[object("group", "team"), object("user", "u1")])
        }
        _ => missing,
    }
}

/// Starts a stand-in that gives `response` to the first request whose path ends with `suffix`.
async fn overriding_once(suffix: &'static str, response: Response) -> JsonServer {
    let mut response = Some(response);
    JsonServer::start(move |request| {
        response.take_if(|_| request.url.path().ends_with(suffix)).unwrap_or_else(|| graph(request))
    })
    .await
}

#[tokio::test]
async fn users_have_their_status_and_groups_but_no_display_names() {
    let (_clock, server) = (Clock::stop(), JsonServer::start(graph).await);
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
    let (_clock, server) = (Clock::stop(), JsonServer::start(graph).await);
    let users = entra(&server, &[]);
    let answer = users
        .ask(&Question::Roster { resolver: users.resolver.clone(), freshness: Freshness::Current })
        .await;
    let Answer::Roster(roster) = answer else { panic!("{answer:?}") };
    assert_eq!((roster.users().len(), roster.members("vpn")), (3, &[0][..]));
    let uids = USERS.map(|user| user.0.to_owned()).into();
    assert_eq!(
        users.test().await,
        Answer::ResolverTested(ResolverTest::Users {
            uids,
            size_limit_exceeded: false,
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
    let (_clock, other) = (Clock::stop(), JsonServer::start(graph).await);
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
    let (_clock, server) = (Clock::stop(), JsonServer::start(graph).await);
    assert_eq!(entra(&server, &[]).accepts_id("u1", "right").await, Ok(false));
    let users = entra(&server, &[("CHECK_PASSWORDS", "True")]);
    for (id, password, expected) in [("u1", "right", true), ("u1", "wrong", false), ("u3", "right", false)] {
        assert_eq!(users.accepts_id(id, password).await, Ok(expected), "{id} {password}");
    }
    let question = Question::CheckPassword {
        resolver: users.resolver.clone(),
        user_id: "u2".into(),
        password: "right".into(),
    };
    assert_eq!(users.ask(&question).await, Answer::PasswordCheckRefused("AADSTS50076".to_owned()));
    let sent = server.requests("/token");
    assert_eq!(sent.iter().filter(|request| request.param("grant_type") == "password").count(), 3);
}
