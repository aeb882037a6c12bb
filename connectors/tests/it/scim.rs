//! Tests the SCIM resolver against scripted, faulty servers. `cli/tests/system/test_extensions.py` uses a real one.

use serde_json::{Value, json};
use tessera_core::decision::facts::Answer;
use tessera_core::record::ResolverKind;

use super::clock::Clock;
use super::json_server::{JsonServer, OK, Request, Response};
use super::mock_scim::{BEARER_TOKEN, Scim};
use super::support::{TestResolver, UnresponsiveServer, assert_fails, resolver_with_groups};
use super::tls_server::TlsServer;

pub(super) fn scim(url: &str, changes: &[(&str, &str)]) -> TestResolver {
    resolver_with_groups(ResolverKind::Scim, &[&[("URL", url), ("SECRET", BEARER_TOKEN)], changes].concat())
}

/// Based on RFC 7643, section 8.3.
fn barbara() -> Value {
    json!({
        "id": "u1",
        "USERNAME": "bjensen",
        "name": { "familyName": "Jensen" },
        "emails": [{ "value": "babs@jensen.org" }, { "value": "bjensen@example.com", "primary": true }],
        "phoneNumbers": [{ "value": "555-5555", "type": "work" }, { "value": "tel:555-4444", "type": "mobile" }],
        "groups": [{ "value": "g0", "display": "Employees" }],
        "urn:ietf:params:scim:schemas:extension:enterprise:2.0:User": { "department": "Tours" },
    })
}

fn list(total: usize, resources: &[Value]) -> Response {
    (OK, json!({ "totalResults": total, "Resources": resources }))
}

fn group(id: &str) -> Value {
    json!({ "id": id, "displayName": id.to_uppercase() })
}

/// A server that returns its only user whatever the filter or ID. Its two groups contain each other.
fn careless(request: &Request) -> Response {
    match (request.url.path(), request.param("filter").as_str()) {
        ("/Groups", r#"members.value eq "u1""# | r#"members.value eq "g2""#) => list(1, &[group("g1")]),
        ("/Groups", r#"members.value eq "g1""#) => list(1, &[group("g2")]),
        ("/Groups", "") => list(2, &[group("g1"), group("g2")]),
        ("/Groups", _) => list(0, &[]),
        ("/Users" | "/Users/.search", _) => list(1, &[barbara()]),
        _ => (OK, barbara()),
    }
}

async fn overriding(prefix: &'static str, response: Response) -> JsonServer {
    JsonServer::start(move |request| {
        if request.url.path().starts_with(prefix) { response.clone() } else { careless(request) }
    })
    .await
}

#[tokio::test]
async fn attributes_and_groups_are_mapped() {
    let (_clock, server) = (Clock::stop(), JsonServer::start(careless).await);
    let map = r#"{"unit": "urn:ietf:params:scim:schemas:extension:enterprise:2.0:User:department"}"#;
    let user = scim(&server.url, &[("ATTRIBUTES", map), ("USERNAME", "Aladdin")])
        .by_login("BJensen")
        .await
        .unwrap()
        .unwrap();
    assert_eq!(
        ["surname", "email", "mobile", "unit"].map(|field| user.attributes[field].as_str()),
        ["Jensen", "bjensen@example.com", "555-4444", "Tours"]
    );
    // RFC 7617, section 2.
    assert_eq!(server.requests("")[0].authorization, "Basic QWxhZGRpbjpvcGVuIHNlc2FtZQ==");
    for (setting, groups) in [
        (("GROUP_LOOKUP", "nested"), "Employees G1 G2"),
        (("GROUP_LOOKUP", "direct"), "Employees G1"),
        (("GROUP_LOOKUP", "attribute"), "Employees"),
        (("GROUP_NAMES", r#"{"vpn": "g1"}"#), "g0 g2 vpn g1"),
    ] {
        let user = scim(&server.url, &[setting]).find_by_id("u1").await.unwrap().unwrap();
        assert_eq!(user.values("memberOf").unwrap().join(" "), groups);
    }
}

#[tokio::test]
async fn input_is_escaped_and_another_user_is_never_accepted() {
    let (_clock, server) = (Clock::stop(), JsonServer::start(careless).await);
    let users = scim(&server.url, &[]);
    assert_fails(users.by_login(r#"a\" or id pr&+#"#).await, "does not match the filter");
    assert_fails(users.find_by_id("../Me?x").await, "another ID");
    assert_eq!(users.find_by_id("..").await, Ok(None));
    let [search, lookup] = server.requests("").try_into().unwrap();
    assert_eq!(search.param("filter"), r#"userName eq "a\\\" or id pr&+#""#);
    assert_eq!(lookup.url.path(), "/Users/..%2FMe%3Fx");
}

#[tokio::test]
async fn an_ignored_password_filter_authenticates_no_one() {
    let (_clock, server) = (Clock::stop(), JsonServer::start(careless).await);
    assert_eq!(scim(&server.url, &[]).accepts_id("u1", "guess").await, Ok(false));
    assert!(server.requests("").is_empty());
    let users = scim(&server.url, &[("CHECK_PASSWORDS", "True")]);
    assert_fails(users.accepts_id("u1", "guess").await, "filter on password");
    assert!(server.requests("").iter().all(|request| !request.url.as_str().contains("guess")));
}

#[tokio::test]
async fn a_throttled_password_check_is_not_repeated_and_pauses_no_lookups() {
    let _clock = Clock::stop();
    let server = overriding("/Users/.search", ("429 Slow\r\nretry-after: 60", json!({}))).await;
    let users = scim(&server.url, &[("CHECK_PASSWORDS", "True")]);
    assert_fails(users.accepts_id("u1", "guess").await, "429");
    assert_eq!(server.requests(".search").len(), 1);
    assert!(users.by_login("bjensen").await.unwrap().is_some());
}

#[tokio::test]
async fn bad_replies_are_failures_rather_than_empty_results() {
    let _clock = Clock::stop();
    for (path, response, expected) in [
        ("/Users", ("404 Not Found", json!({})), "404"),
        ("/Users", ("302 Found\r\nlocation: /Me", json!({})), "redirects"),
        ("/Users", (OK, json!("<html>")), "no JSON"),
        ("/Users", (OK, json!({})), "no SCIM list"),
        ("/Users", (OK, json!(" ".repeat(17 << 20))), "16 MiB"),
        ("/Groups", ("404 Not Found", json!({})), "404"),
        ("/Groups", ("403 Forbidden", json!({})), "403"),
        ("/Groups", list(3, &[]), "only 0 of 3"),
        ("/Groups", list(2, &[group("g1")]), "incomplete"),
        ("/Groups", list(2, &[group("g1"), group("g1")]), "twice"),
        ("/Groups", (OK, json!({ "nextCursor": "a" })), "same cursor"),
        ("/Groups", list(1, &[group("g1")]), "may be incomplete"),
        ("/Groups", (OK, json!({ "Resources": [group("g1")] })), "no SCIM list"),
        ("/Groups", (OK, json!({ "totalResults": "many", "nextCursor": "a" })), "no SCIM list"),
    ] {
        let server = overriding(path, response).await;
        assert_fails(scim(&server.url, &[]).by_login("bjensen").await, expected);
    }
}

#[tokio::test]
async fn a_404_means_deleted_only_if_other_users_are_found() {
    let _clock = Clock::stop();
    for (missing, expected) in [("/Users/u2", Some(None)), ("/Users/", None), ("/", None)] {
        let server = overriding(missing, ("404 Not Found", json!({}))).await;
        assert_eq!(scim(&server.url, &[]).find_by_id("u2").await.ok(), expected, "{missing}");
        let owners = scim(&server.url, &[]).existing_ids(&["u20".to_owned(), "u21".to_owned()]).await;
        assert_eq!(owners.ok(), expected.map(|_| Vec::new()), "{missing}");
    }
}

#[tokio::test]
async fn a_user_whose_path_a_proxy_rejects_is_not_gone() {
    let (_clock, server) = (Clock::stop(), overriding("/Users/u1", ("404 Not Found", json!("<html>"))).await);
    assert_eq!(scim(&server.url, &[]).find_by_id("u1").await.unwrap().unwrap().login, "bjensen");
}

#[tokio::test]
async fn after_a_404_of_a_proxy_a_failed_search_is_no_absence() {
    let _clock = Clock::stop();
    for (id, status, is_gone) in [
        ("u2", "400 Bad Request", true),
        ("u2", "501 Not Implemented", true),
        ("u2/x", "400 Bad Request", false),
        ("u2", "403 Forbidden", false),
        ("u2", "500 Internal Server Error", false),
        ("u2", OK, false),
    ] {
        let server = JsonServer::start(move |request| match request.url.path() {
            path if path.starts_with("/Users/u2") => ("404 Not Found", json!("<html>")),
            _ if request.param("filter").contains("u2") => (status, json!({})),
            _ => careless(request),
        })
        .await;
        assert_eq!(
            scim(&server.url, &[]).find_by_id(id).await.ok(),
            is_gone.then_some(None),
            "{id} {status}"
        );
    }
}

#[tokio::test]
async fn an_id_that_would_be_rounded_is_rejected() {
    let page = r#"{"totalResults": 1, "Resources": [{"id": 123456789012345678901, "userName": "a"}]}"#;
    let (_clock, server) = (Clock::stop(), overriding("/Users", (OK, json!(page))).await);
    assert_fails(scim(&server.url, &[]).by_login("a").await, "without id");
}

#[tokio::test]
async fn the_test_says_if_password_changes_cannot_be_seen() {
    let mut mock = Scim::new(vec!["anna".to_owned()]);
    let respond =
        move |request: &Request| if request.body.is_empty() { mock.respond(request) } else { list(0, &[]) };
    let (_clock, server) = (Clock::stop(), JsonServer::start(respond).await);
    for (checks, warns) in [("True", true), ("False", false)] {
        let answer =
            scim(&server.url, &[("CHECK_PASSWORDS", checks), ("GROUP_LOOKUP", "attribute")]).test().await;
        assert_eq!(format!("{answer:?}").contains("a new password ends no session"), warns, "{answer:?}");
    }
}

#[tokio::test]
async fn short_pages_are_followed_to_the_end() {
    let _clock = Clock::stop();
    let server = JsonServer::start(|request| {
        let index = request.param("startIndex");
        let user = json!({ "id": index, "userName": format!("user{index}") });
        list(3, (index != "4").then_some(user).as_slice())
    })
    .await;
    let users = scim(&server.url, &[]);
    assert_eq!(users.search(&[]).await.unwrap(), ["user1", "user2", "user3"]);
    assert_eq!(users.search(&[("username", "*3")]).await.unwrap(), ["user3"]);
}

#[tokio::test]
async fn an_unresponsive_server_is_never_skipped() {
    let (clock, server) = (Clock::stop(), UnresponsiveServer::new());
    let users = scim(&format!("http://127.0.0.1:{}", server.port()), &[]);
    for _ in 0..2 {
        let results = clock
            .fast_forward_through(futures::future::join_all(
                ["a", "b", "c"].map(|login| users.by_login(login)),
            ))
            .await;
        assert_eq!(
            results.into_iter().map(Result::unwrap_err).filter(|error| error.contains("timed out")).count(),
            3
        );
    }
}

#[tokio::test]
async fn unsafe_definitions_are_rejected() {
    let server = JsonServer::start(careless).await;
    let with_password = server.url.replace("//", "//user:secret@");
    for (setting, expected) in [
        (("URL", "http://scim.invalid"), "must use https"),
        (("URL", with_password.as_str()), "credentials"),
        (("PROXY_URL", with_password.as_str()), "credentials"),
        (("ATTRIBUTES", r#"{"email": "password"}"#), "cannot map"),
        (("ATTRIBUTES", r#"{"memberOf": "title"}"#), "cannot map"),
    ] {
        // An empty login opens the resolver but sends no request.
        assert_fails(scim(&server.url, &[setting]).by_login("").await, expected);
    }
}

#[tokio::test]
#[ignore = "servers: needs openssl"]
async fn the_server_certificate_is_verified() {
    let (_clock, server) = (Clock::stop(), TlsServer::start());
    let url = format!("https://{}", server.address);
    let Answer::ResolverFailed(failure) = scim(&url, &[]).test().await else { panic!("accepted") };
    assert_eq!(failure.cause.code(), "unknown_certificate_authority", "{failure}");
    let ca = std::fs::read_to_string(server.ca_file()).unwrap();
    assert_fails(scim(&url, &[("CACERTIFICATE", &ca)]).by_login("a").await, "status 200");
}

#[tokio::test]
async fn an_ignored_member_filter_grants_no_groups() {
    let _clock = Clock::stop();
    let server = JsonServer::start(|request| match request.url.path() {
        "/Groups" => list(1, (request.param("startIndex") == "1").then(|| group("g1")).as_slice()),
        _ => careless(request),
    })
    .await;
    assert_fails(scim(&server.url, &[]).by_login("bjensen").await, "filter on members.value");
}
