//! Tests for `/api/v2/realms/` and `/api/v2/realms/<realm>/users`.

use serde_json::json;

use super::{restrict, tokens};
use crate::server::Server;

pub(crate) async fn realms_are_listed(server: &Server) {
    let admin = tokens(server).await;
    let realms = admin.get("/api/v2/realms/").await.value();
    let realm = realms.as_array().unwrap().iter().find(|realm| realm["name"] == "myrealm").unwrap();
    assert_eq!(
        *realm,
        json!({"name": "myrealm", "entry": "linotp.useridresolver.group.myrealm", "default": true, "admin": false,
            "userIdResolvers": ["useridresolver.PasswdIdResolver.IdResolver.pwres"]})
    );
    restrict(&admin, "system", "write", "*").await;
    assert_eq!(admin.get("/api/v2/realms/").await.status, 403);
}

pub(crate) async fn users_of_a_realm_are_listed(server: &Server) {
    let admin = tokens(server).await;
    let found = admin.get("/api/v2/realms/myrealm/users?username=al*").await.json();
    assert_eq!(
        found["result"]["value"],
        json!([{"userId": "1001", "resolverClass": "passwdresolver", "resolverName": "pwres", "username": "alice",
            "surname": "Adams", "givenName": "Alice", "email": "alice@example.com", "mobile": "+49-1",
            "phone": "+49-2"}])
    );
    assert!(found.get("versionNumber").is_none());
    let first = admin.get("/api/v2/realms/myrealm/users?rp=1").await.json();
    assert_eq!(first["result"]["value"].as_array().unwrap().len(), 1);
    let not_found = admin.get("/api/v2/realms/nowhere/users").await.json();
    assert_eq!(not_found["result"]["value"], json!([]));
    restrict(&admin, "admin", "userlist", "other").await;
    assert_eq!(admin.get("/api/v2/realms/myrealm/users").await.status, 403);
}
