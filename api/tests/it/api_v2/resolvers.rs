//! `/api/v2/resolvers/`, including user lists and single-user lookups.

use serde_json::{Value, json};

use super::{restrict, tokens};
use crate::server::Server;

pub(crate) async fn resolvers_are_listed(server: &Server) {
    let admin = tokens(server).await;
    let resolvers = admin.get("/api/v2/resolvers/").await.value();
    let resolver = resolvers.as_array().unwrap().iter().find(|found| found["name"] == "pwres").unwrap();
    assert_eq!(
        *resolver,
        json!({"name": "pwres", "type": "passwdresolver", "admin": false, "readonly": null, "realms": ["myrealm"],
            "spec": "useridresolver.PasswdIdResolver.IdResolver.pwres"})
    );
    restrict(&admin, "system", "write", "*").await;
    assert_eq!(admin.get("/api/v2/resolvers/").await.status, 403);
}

pub(crate) async fn users_of_a_resolver_are_listed(server: &Server) {
    let admin = tokens(server).await;
    let names = |value: &Value| -> Vec<String> {
        let users = value["pageRecords"].as_array().unwrap().iter();
        users.map(|user| user["username"].as_str().unwrap().to_owned()).collect()
    };
    let all = admin.get("/api/v2/resolvers/pwres/users").await.value();
    assert_eq!(names(&all), ["alice", "bob"]);
    assert_eq!(
        (&all["page"], &all["pageSize"], &all["totalPages"], &all["totalRecords"]),
        (&json!(0), &json!(2), &json!(1), &json!(2))
    );
    for (query, expected) in [
        ("sortBy=userId&sortOrder=desc", vec!["bob", "alice"]),
        ("pageSize=1&page=1", vec!["bob"]),
        ("pageSize=0", vec!["alice", "bob"]),
        ("username=b*", vec!["bob"]),
        ("searchTerm=*Adams*", vec!["alice"]),
    ] {
        let found = admin.get(&format!("/api/v2/resolvers/pwres/users?{query}")).await.value();
        assert_eq!(names(&found), expected, "{query}");
    }
    assert_eq!(admin.get("/api/v2/resolvers/pwres/users?sortBy=shoe").await.error().0, -311);
    assert_eq!(admin.get("/api/v2/resolvers/nope/users").await.status, 404);
}

pub(crate) async fn one_user_is_shown(server: &Server) {
    let admin = tokens(server).await;
    let bob = admin.get("/api/v2/resolvers/pwres/users/1002").await.value();
    assert_eq!((&bob["username"], &bob["email"]), (&json!("bob"), &json!("bob@example.com")));
    let not_found = admin.get("/api/v2/resolvers/pwres/users/4711").await;
    assert_eq!((not_found.status.as_u16(), &not_found.json()["result"]["status"]), (404, &json!(false)));
    assert_eq!(admin.get("/api/v2/resolvers/nope/users/1").await.status, 404);
    restrict(&admin, "admin", "userlist", "other").await;
    assert_eq!(admin.get("/api/v2/resolvers/pwres/users/1002").await.status, 403);
}
