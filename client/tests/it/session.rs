//! Login, cookies, CSRF.

use tessera_client::{CheckRequest, ClientError, Session, TokenSelector};

use crate::server::{MockResponse, RecordedRequest, Server, builder, error, ok, status, value, with_client};

const EXPIRED_COOKIE_ATTRIBUTES: &str = "Expires=Thu, 01 Jan 1970 00:00:00 GMT; Max-Age=0; Path=/";

fn response_with_cookies(body: &str, generation: u32) -> MockResponse {
    MockResponse::Reply {
        status: 200,
        headers: vec![
            (
                "Set-Cookie",
                format!("access_token_cookie=jwt-{generation}; HttpOnly; Path=/; Max-Age=31540000"),
            ),
            ("Set-Cookie", format!("csrf_access_token=csrf-{generation}; Path=/; Max-Age=31540000")),
        ],
        body: body.to_owned(),
    }
}

const LOGIN_OK_BODY: &str = r#"{"jsonrpc": "2.0802", "result": {"status": true, "value": true}, "version": "LinOTP 4.0.0.dev0", "versionNumber": "4.0.0.dev0", "id": 1, "detail": {"message": "Login successful for user admin"}}"#;
const LOGIN_FAILED_BODY: &str = r#"{"jsonrpc": "2.0802", "result": {"status": true, "value": false}, "version": "LinOTP 4.0.0.dev0", "versionNumber": "4.0.0.dev0", "id": 1, "detail": {"message": "Bad username or password"}}"#;

/// Every reply to `admin/show` carries renewed cookies (generation 2), as when a session is about to expire.
fn server(request: &RecordedRequest) -> MockResponse {
    match request.path() {
        "/admin/login" if request.body == "username=admin&password=geheim+%26+mehr" => {
            response_with_cookies(LOGIN_OK_BODY, 1)
        }
        "/admin/login" => status(401, LOGIN_FAILED_BODY),
        "/admin/show" => response_with_cookies(
            r#"{"result": {"status": true, "value": {"data": [], "resultset": {"pages": 1, "page": 1}}}, "id": 1}"#,
            2,
        ),
        "/admin/logout" => MockResponse::Reply {
            status: 200,
            headers: vec![
                ("Set-Cookie", format!("access_token_cookie=; {EXPIRED_COOKIE_ATTRIBUTES}")),
                ("Set-Cookie", format!("csrf_access_token=; {EXPIRED_COOKIE_ATTRIBUTES}")),
            ],
            body: LOGIN_OK_BODY.to_owned(),
        },
        _ => value("1"),
    }
}

fn auth_headers(request: &RecordedRequest) -> (Option<&str>, Option<&str>) {
    (request.header("cookie"), request.header("x-csrf-token"))
}

const INITIAL_COOKIES: &str = "access_token_cookie=jwt-1; csrf_access_token=csrf-1";
const RENEWED_COOKIES: &str = "access_token_cookie=jwt-2; csrf_access_token=csrf-2";

#[tokio::test]
async fn csrf_token_is_sent_only_on_post_and_any_reply_renews_the_session() {
    let (server, client) = with_client(server).await;
    client.login("admin", "geheim & mehr").await.unwrap();
    client.disable_tokens(&TokenSelector::serial("A1")).await.unwrap();
    client.show_tokens(&tessera_client::ShowRequest::default()).await.unwrap();
    client.disable_tokens(&TokenSelector::serial("A1")).await.unwrap();
    let received = server.received();
    let [login, post, get, after] = received.as_slice() else { panic!("{received:?}") };
    assert_eq!(auth_headers(login), (None, None));
    assert_eq!((post.method.as_str(), auth_headers(post)), ("POST", (Some(INITIAL_COOKIES), Some("csrf-1"))));
    assert_eq!((get.method.as_str(), auth_headers(get)), ("GET", (Some(INITIAL_COOKIES), None)));
    assert_eq!(auth_headers(after), (Some(RENEWED_COOKIES), Some("csrf-2")));
}

#[tokio::test]
async fn login_error_does_not_contain_the_password() {
    let (_server, client) = with_client(server).await;
    let error = client.login("admin", "falsch").await.unwrap_err();
    assert!(
        matches!(&error, ClientError::NotAuthenticated { message } if message == "Bad username or password")
    );
    assert!(!format!("{error:?}").contains("falsch"));
    assert!(client.session().is_none());
}

#[tokio::test]
async fn a_session_can_be_resumed_by_another_client_on_another_node() {
    let (first, second) = (Server::start(server).await, Server::start(server).await);
    let session = builder().url(&first.url).build().unwrap().login("admin", "geheim & mehr").await.unwrap();
    let stored = serde_json::to_string(&session).unwrap();
    let session: Session = serde_json::from_str(&stored).unwrap();
    let client = builder().url(&second.url).session(session).build().unwrap();
    client.disable_tokens(&TokenSelector::serial("A1")).await.unwrap();
    assert_eq!(auth_headers(&second.received()[0]), (Some(INITIAL_COOKIES), Some("csrf-1")));
}

#[tokio::test]
async fn session_is_not_sent_to_validate_endpoints() {
    let (server, client) = with_client(|request| match request.path() {
        "/validate/check" => ok(LOGIN_OK_BODY),
        _ => server(request),
    })
    .await;
    client.login("admin", "geheim & mehr").await.unwrap();
    client.check(&CheckRequest::user("alice", "755224")).await.unwrap();
    assert_eq!(auth_headers(&server.received()[1]), (None, None));
}

#[tokio::test]
async fn logout_discards_the_session() {
    let (server, client) = with_client(server).await;
    client.login("admin", "geheim & mehr").await.unwrap();
    client.logout().await.unwrap();
    assert!(client.session().is_none());
    client.disable_tokens(&TokenSelector::serial("A1")).await.unwrap();
    let received = server.received();
    assert_eq!(auth_headers(&received[1]), (Some(INITIAL_COOKIES), Some("csrf-1")));
    assert_eq!(auth_headers(&received[2]), (None, None));
}

#[tokio::test]
async fn an_expired_session_is_reported_as_not_authenticated() {
    let (_server, client) = with_client(|_| status(401, &error(-311, "Not authenticated"))).await;
    let error = client.list_realms().await.unwrap_err();
    assert!(matches!(error, ClientError::NotAuthenticated { message } if message == "Not authenticated"));
}
