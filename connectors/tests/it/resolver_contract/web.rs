//! The mocks of SCIM and Entra ID.

use serde_json::json;

use super::{Contract, LEAVER, PEOPLE, Person, SHARING, Subject};
use crate::clock::Clock;
use crate::entra::entra;
use crate::json_server::{JsonServer, OK, Quota, Request, Response};
use crate::mock_graph::{Graph, User};
use crate::mock_scim::Scim;
use crate::scim::scim;

const GROUPS: [(&str, &str); 2] =
    [("staff", "11111111-2222-3333-4444-000000000001"), ("vpn", "11111111-2222-3333-4444-000000000002")];
/// Each person has the attribute `locked`.
const STATUS_MAP: (&str, &str) = ("ATTRIBUTES", r#"{"account_disabled": "locked"}"#);

/// What may come back instead of the service's answer.
fn failures() -> [(&'static str, Response); 5] {
    [
        ("a proxy's 404", ("404 Not Found", json!("<html>"))),
        ("a proxy's 404 in JSON", ("404 Not Found", json!({ "message": "no route" }))),
        ("a sign-in page", (OK, json!("<html>"))),
        ("a redirect", ("307 Temporary Redirect\r\nlocation: /elsewhere", json!({}))),
        ("unavailable", ("503 Service Unavailable\r\nretry-after: 300", json!({}))),
    ]
}

/// Serves a mock, and adds `locked` to the users in its replies.
async fn serve(mut respond: impl FnMut(&Request) -> Response + Send + 'static) -> JsonServer {
    let leaver = PEOPLE.iter().find(|person| person.login == LEAVER).unwrap().uuid;
    JsonServer::start(move |request| {
        let (status, body) = respond(request);
        let id = format!(r#""id":"{leaver}""#);
        (status, body.to_string().replace(&id, &format!(r#"{id},"locked":true"#)).into())
    })
    .await
}

async fn scim_server(users: &[(&str, &str)]) -> JsonServer {
    let members = |group| {
        let members = PEOPLE.iter().filter(|person| person.groups.contains(&group));
        members.map(|person| person.uuid).collect::<Vec<_>>().join(",")
    };
    let (logins, ids) = users.iter().map(|&(login, id)| (login.to_owned(), id.to_owned())).unzip();
    let groups = GROUPS.map(|(name, _)| (name.to_owned(), members(name))).into();
    let mut mock = Scim { logins, groups, quota: Quota::unlimited(), ..Scim::new(ids) };
    serve(move |request| mock.respond(request)).await
}

#[tokio::test]
async fn scim_mock() {
    let (_clock, mut contract) = (Clock::stop(), Contract::default());
    let server = scim_server(&PEOPLE.map(|person| (person.login, person.uuid))).await;
    contract.holds_for(&Subject::new("SCIM", scim(&server.url, &[]))).await;
    contract.disables_the_leaver(&Subject::new("SCIM", scim(&server.url, &[STATUS_MAP]))).await;
    contract.fails("wrong path", &scim(&format!("{}/v1", server.url), &[]), PEOPLE[0].uuid).await;
    let shared = scim_server(&SHARING.map(|login| (login, "1001"))).await;
    contract.rejects_a_shared_id("SCIM", &scim(&shared.url, &[])).await;
    for (name, response) in failures() {
        let server = JsonServer::start(move |_| response.clone()).await;
        contract.fails(name, &scim(&server.url, &[]), PEOPLE[0].uuid).await;
    }
    contract.finish();
}

fn graph(users: Vec<User>) -> Graph {
    let mut mock = Graph::new(users);
    mock.quota = Quota::unlimited();
    mock
}

#[tokio::test]
async fn entra_mock() {
    let (_clock, mut contract) = (Clock::stop(), Contract::default());
    let user = |person: Person| {
        let groups = GROUPS.iter().filter(|(name, _)| person.groups.contains(name));
        let groups = groups.map(|(_, id)| (*id).to_owned()).collect();
        User { groups, ..User::new(person.uuid, &format!("{}@example.com", person.login)) }
    };
    let mut mock = graph(PEOPLE.map(user).into());
    let server = serve(move |request| mock.respond(request)).await;
    let names = json!(std::collections::BTreeMap::from(GROUPS)).to_string();
    let subject = |changes: &[(&str, &str)]| Subject {
        domain: "@example.com",
        ..Subject::new("Entra ID", entra(&server, &[changes, &[("GROUP_NAMES", &names)]].concat()))
    };
    contract.holds_for(&subject(&[])).await;
    contract.disables_the_leaver(&subject(&[STATUS_MAP])).await;
    // Object IDs are the service's own keys, so only the test looks for duplicates.
    let mut mock = graph(SHARING.map(|login| User::new("1001", &format!("{login}@example.com"))).into());
    let shared = serve(move |request| mock.respond(request)).await;
    contract.names_a_shared_id("Entra ID", &entra(&shared, &[("GROUP_NAMES", "")])).await;
    for (name, response) in failures() {
        let mut mock = graph(Vec::new());
        let respond = move |request: &Request| {
            if request.url.path().ends_with("/token") { mock.respond(request) } else { response.clone() }
        };
        contract.fails(name, &entra(&JsonServer::start(respond).await, &[]), PEOPLE[0].uuid).await;
    }
    contract.finish();
}
