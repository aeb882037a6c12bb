//! `/api/v2/tokens/` and `/api/v2/tokens/<serial>`.

use http::header::LOCATION;
use serde_json::{Value, json};

use super::{restrict, tokens};
use crate::server::Server;

fn serials(value: &Value) -> Vec<&str> {
    value["pageRecords"].as_array().unwrap().iter().map(|token| token["serial"].as_str().unwrap()).collect()
}

pub(crate) async fn tokens_are_listed(server: &Server) {
    let admin = tokens(server).await;
    let all = admin.get("/api/v2/tokens/").await.value();
    assert_eq!(serials(&all), ["H1", "H2", "H3"]);
    assert_eq!(
        (&all["page"], &all["pageSize"], &all["totalPages"], &all["totalRecords"]),
        (&json!(0), &json!(50), &json!(1), &json!(3))
    );
    for (query, expected) in [
        ("sortOrder=desc&pageSize=2", vec!["H3", "H2"]),
        ("page=1&pageSize=2", vec!["H3"]),
        ("pageSize=0", vec!["H1", "H2", "H3"]),
        ("searchTerm=spare", vec!["H1"]),
        ("userId=1001", vec!["H1", "H2"]),
        ("resolverName=pwres&sortBy=id&sortOrder=desc", vec!["H2", "H1"]),
        ("username=al*", vec!["H1", "H2"]),
        ("realm=my*", vec!["H1", "H2"]),
        ("username=alice&realm=myrealm", vec!["H1", "H2"]),
        ("username=alice", vec!["H1", "H2"]),
        ("username=alice&realm=other", vec![]),
    ] {
        let found = admin.get(&format!("/api/v2/tokens/?{query}")).await.value();
        assert_eq!(serials(&found), expected, "{query}");
    }
    for query in ["sortBy=shoe", "page=9", "pageSize=many"] {
        assert_eq!(admin.get(&format!("/api/v2/tokens/?{query}")).await.error().0, -311, "{query}");
    }
    let redirect = admin.get("/api/v2/tokens?page=0").await;
    assert_eq!(
        (redirect.status.as_u16(), &redirect.headers[LOCATION]),
        (308, &"/api/v2/tokens/?page=0".parse().unwrap())
    );
    assert_eq!(admin.post("/api/v2/tokens/", "").await.status, 405);
}

pub(crate) async fn get_by_serial(server: &Server) {
    let admin = tokens(server).await;
    let token = admin.get("/api/v2/tokens/H1").await.value();
    assert_eq!(
        (&token["type"], &token["description"], &token["isActive"], &token["realms"]),
        (&json!("hmac"), &json!("spare"), &json!(true), &json!(["myrealm"]))
    );
    assert!(token["creationDate"].as_str().unwrap().ends_with("+00:00"), "{token}");
    assert_eq!(
        token["tokenConfiguration"],
        json!({"hashLib": "sha1", "timeWindow": null, "timeShift": null, "timeStep": null, "countWindow": 10,
            "syncWindow": 1000, "otpLength": 6, "otpCounter": 0})
    );
    let owner = &token["userInfo"];
    assert_eq!((&owner["userId"], &owner["username"]), (&json!("1001"), &json!("alice")));
    assert_eq!(
        owner["idResolverInfo"],
        json!({"resolverName": "pwres", "resolverClass": "PasswdIdResolver"})
    );
    assert_eq!(
        token["usageData"],
        json!({"loginAttempts": null, "maxLoginAttempts": null, "successfulLoginAttempts": null,
            "maxSuccessfulLoginAttempts": null, "lastSuccessfulLoginAttempt": null, "failedLoginAttempts": 0,
            "maxFailedLoginAttempts": 10, "lastAuthenticationMatch": null})
    );
    assert_eq!(token["validityPeriod"], json!({"validityStart": null, "validityEnd": null}));
    assert_eq!(admin.get("/api/v2/tokens/H3").await.value()["userInfo"], Value::Null);
    assert_eq!(admin.get("/api/v2/tokens/NOPE").await.value(), json!({}));
    assert_eq!(admin.get("/api/v2/tokens/H*").await.error().0, -311);
}

/// An inaccessible realm returns 403; an inaccessible token is treated as unknown.
pub(crate) async fn permissions_are_enforced(server: &Server) {
    let admin = tokens(server).await;
    let other = "realm=other&resolvers=useridresolver.PasswdIdResolver.IdResolver.pwres";
    admin.post("/system/setRealm", other).await.value();
    restrict(&admin, "admin", "enable", "other").await;
    for realm in ["myrealm", "nowhere"] {
        let refused = admin.get(&format!("/api/v2/tokens/?realm={realm}")).await;
        let code = &refused.json()["result"]["error"]["code"];
        assert_eq!((refused.status.as_u16(), code), (403, &json!(410)), "{realm}");
    }
    assert_eq!(serials(&admin.get("/api/v2/tokens/").await.value()), Vec::<&str>::new());
    assert_eq!(admin.get("/api/v2/tokens/H1").await.value(), json!({}));
}
