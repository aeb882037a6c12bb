//! Listing tokens by owner: `realm` says where to look up `user`, while `viewrealm` filters the tokens.

use tessera_client::{Client, ShowRequest, TokenSelector, UserRef};

use crate::server::{MockResponse, RecordedRequest, Server, error, ok, value, with_client};

fn request_for(user: &str, realm: &str) -> ShowRequest {
    ShowRequest { user: Some(user.to_owned()), realm: Some(realm.to_owned()), ..ShowRequest::default() }
}

fn page(serials: &[&str]) -> MockResponse {
    let rows: Vec<String> =
        serials.iter().map(|serial| format!(r#"{{"LinOtp.TokenSerialnumber": "{serial}"}}"#)).collect();
    value(&format!(r#"{{"data": [{}], "resultset": {{}}}}"#, rows.join(", ")))
}

async fn mock_server(
    answer: impl Fn(&RecordedRequest) -> MockResponse + Send + Sync + 'static,
) -> (Server, Client) {
    let (server, client) = with_client(answer).await;
    (server, client)
}

fn request_targets(server: &Server) -> Vec<String> {
    server.received().into_iter().map(|request| request.target).collect()
}

#[tokio::test]
async fn a_literal_login_is_looked_up_in_the_given_realm() {
    for (user, realm, expected) in [
        ("alice", "shop", "user=alice&realm=shop&viewrealm=*"),
        ("alice", "*", "user=alice&realm=*&viewrealm=*"),
        ("al*", "shop", "user=al*&viewrealm=shop"),
        ("/:no user:/", "shop", "user=%2F%3Ano+user%3A%2F&viewrealm=shop"),
        // The server interprets these values as "no owner" or "any owner".
        ("''", "shop", "user=%27%27&viewrealm=shop"),
        (" \"\" ", "shop", "user=+%22%22+&viewrealm=shop"),
        ("", "shop", "user=&viewrealm=shop"),
        (" ", "shop", "user=+&viewrealm=shop"),
        // Tokens that are in no realm.
        ("alice", "''", "user=alice&viewrealm=%27%27"),
    ] {
        let (server, client) = mock_server(|_| page(&["A1"])).await;
        client.show_tokens(&request_for(user, realm)).await.unwrap();
        assert_eq!(request_targets(&server), [format!("/admin/show?{expected}")]);
    }
}

/// Covers `alice@shop` in realm `shop`, and a user in the default realm whose token is in `vpn`.
#[tokio::test]
async fn lookup_falls_back_to_the_bare_login_if_no_tokens_are_found() {
    let (_server, client) = mock_server(|request| match request.target.contains("&realm=") {
        true => page(&[]),
        false => page(&["A1"]),
    })
    .await;
    for (user, realm) in [("alice@shop", "shop"), ("alice", "vpn")] {
        assert_eq!(client.show_tokens(&request_for(user, realm)).await.unwrap().rows[0].serial, "A1");
    }
}

#[tokio::test]
async fn lookup_does_not_fall_back_if_the_owner_has_other_tokens() {
    let (server, client) = mock_server(|request| {
        let has_match = !request.target.contains("&realm=") || !request.target.contains("serial=");
        page(if has_match { &["A1"] } else { &[] })
    })
    .await;
    let request = ShowRequest { serial: Some("B*".to_owned()), ..request_for("alice", "shop") };
    assert!(client.show_tokens(&request).await.unwrap().rows.is_empty());
    assert_eq!(request_targets(&server).len(), 2);
}

#[tokio::test]
async fn a_page_past_the_end_is_an_error() {
    let refusal = || ok(&error(-311, "page 3 is out of range; the last page is 1"));
    let (_server, client) = mock_server(move |request| match request.target.contains("page=3") {
        true => refusal(),
        false => page(&["A1"]),
    })
    .await;
    let request = ShowRequest { page: Some(3), ..request_for("alice", "shop") };
    assert!(client.show_tokens(&request).await.is_err());
}

/// The owner is resolved the same way as in `/admin/remove` and similar calls, without a fallback.
#[tokio::test]
async fn selected_tokens_resolves_the_owner_like_a_write_call() {
    let (server, client) = mock_server(|_| page(&[])).await;
    let alice = TokenSelector::user(UserRef::in_realm("alice", "vpn"));
    assert!(client.selected_tokens(&alice).await.unwrap().is_empty());
    let expected = "/admin/show?user=alice&realm=vpn&viewrealm=*&sortby=TokenSerialnumber";
    assert_eq!(request_targets(&server), [expected]);
}

fn as_json(mut response: MockResponse) -> MockResponse {
    if let MockResponse::Reply { headers, .. } = &mut response {
        headers.push(("Content-Type", "application/json".to_owned()));
    }
    response
}

/// Each further page would make the server list the directory again.
#[tokio::test]
async fn a_long_list_is_fetched_whole_with_the_realm_that_found_its_first_page() {
    let (server, client) = mock_server(|request| match &request.target {
        target if target.contains("&realm=") => page(&[]),
        target if target.contains("page=") => value(r#"{"data": [{}], "resultset": {"pages": 70}}"#),
        _ => as_json(page(&["A1", "A2"])),
    })
    .await;
    let mut serials = Vec::new();
    client
        .for_each_token(&request_for("alice", "vpn"), &mut |token| serials.push(token.serial))
        .await
        .unwrap();
    assert_eq!(serials, ["A1", "A2"]);
    assert_eq!(request_targets(&server)[3..], ["/admin/show?user=alice&viewrealm=vpn"]);
}

#[tokio::test]
async fn a_long_list_that_ends_early_is_an_error() {
    let (_server, client) = mock_server(|request| match request.target.contains("page=") {
        true => value(r#"{"data": [{}], "resultset": {"pages": 2}}"#),
        false => as_json(ok(r#"{"result": {"status": true, "value": {"data": [{}"#)),
    })
    .await;
    let error = client.for_each_token(&ShowRequest::default(), &mut drop).await.unwrap_err();
    assert!(error.to_string().contains("JSON envelope"), "{error}");
}
