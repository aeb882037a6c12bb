//! Whose tokens are listed: `realm` completes `user`, `viewrealm` filters.

use tessera_client::{Client, ShowRequest, TokenSelector, UserRef};

use crate::server::{Answer, Received, Server, builder, error, ok, value};

fn of(user: &str, realm: &str) -> ShowRequest {
    ShowRequest { user: Some(user.to_owned()), realm: Some(realm.to_owned()), ..ShowRequest::default() }
}

fn page(serials: &[&str]) -> Answer {
    let rows: Vec<String> =
        serials.iter().map(|serial| format!(r#"{{"LinOtp.TokenSerialnumber": "{serial}"}}"#)).collect();
    value(&format!(r#"{{"data": [{}], "resultset": {{}}}}"#, rows.join(", ")))
}

async fn asked(answer: impl Fn(&Received) -> Answer + Send + Sync + 'static) -> (Server, Client) {
    let server = Server::start(answer).await;
    let client = builder().url(&server.url).build().unwrap();
    (server, client)
}

fn sent(server: &Server) -> Vec<String> {
    server.received().into_iter().map(|request| request.target).collect()
}

#[tokio::test]
async fn an_owner_is_looked_for_in_his_realm_unless_he_is_no_login() {
    for (user, realm, expected) in [
        ("alice", "shop", "user=alice&realm=shop&viewrealm=*"),
        ("alice", "*", "user=alice&realm=*&viewrealm=*"),
        ("al*", "shop", "user=al*&viewrealm=shop"),
        ("/:no user:/", "shop", "user=%2F%3Ano+user%3A%2F&viewrealm=shop"),
        // Nobody and anybody, as the server reads them.
        ("''", "shop", "user=%27%27&viewrealm=shop"),
        (" \"\" ", "shop", "user=+%22%22+&viewrealm=shop"),
        ("", "shop", "user=&viewrealm=shop"),
        (" ", "shop", "user=+&viewrealm=shop"),
        // In no realm.
        ("alice", "''", "user=alice&viewrealm=%27%27"),
    ] {
        let (server, client) = asked(|_| page(&["A1"])).await;
        client.show_tokens(&of(user, realm)).await.unwrap();
        assert_eq!(sent(&server), [format!("/admin/show?{expected}")]);
    }
}

/// `alice@shop` in `shop`, and a user of the default realm whose token is in `vpn`.
#[tokio::test]
async fn an_owner_without_tokens_there_is_looked_for_by_his_login_alone() {
    let (_server, client) = asked(|request| match request.target.contains("&realm=") {
        true => page(&[]),
        false => page(&["A1"]),
    })
    .await;
    for (user, realm) in [("alice@shop", "shop"), ("alice", "vpn")] {
        assert_eq!(client.show_tokens(&of(user, realm)).await.unwrap().rows[0].serial, "A1");
    }
}

#[tokio::test]
async fn who_has_other_tokens_there_is_not_taken_for_somebody_else() {
    let (server, client) = asked(|request| {
        let is_found = !request.target.contains("&realm=") || !request.target.contains("serial=");
        page(if is_found { &["A1"] } else { &[] })
    })
    .await;
    let request = ShowRequest { serial: Some("B*".to_owned()), ..of("alice", "shop") };
    assert!(client.show_tokens(&request).await.unwrap().rows.is_empty());
    assert_eq!(sent(&server).len(), 2);
}

#[tokio::test]
async fn a_page_behind_the_last_one_stays_an_error() {
    let refusal = || ok(&error(-311, "there is no page 3, the list has 1 pages"));
    let (_server, client) = asked(move |request| match request.target.contains("page=3") {
        true => refusal(),
        false => page(&["A1"]),
    })
    .await;
    let request = ShowRequest { page: Some(3), ..of("alice", "shop") };
    assert!(client.show_tokens(&request).await.is_err());
}

/// As `/admin/remove` and the others find them, without a second look-up.
#[tokio::test]
async fn the_tokens_of_a_change_are_those_the_change_finds() {
    let (server, client) = asked(|_| page(&[])).await;
    let alice = TokenSelector::user(UserRef::in_realm("alice", "vpn"));
    assert!(client.selected_tokens(&alice).await.unwrap().is_empty());
    let expected = "/admin/show?user=alice&realm=vpn&viewrealm=*&sortby=TokenSerialnumber";
    assert_eq!(sent(&server), [expected]);
}
