//! `/openapi.json`.

use serde_json::Value;

use crate::server::Server;

/// The documented path parameters must match the `{name}` placeholders exactly (`OpenAPI` 3.1, "Path Templating").
#[tokio::test(flavor = "multi_thread")]
async fn every_endpoint_is_described() {
    let server = Server::start().await;
    let document = server.get("/openapi.json").await.json();
    assert_eq!(document["openapi"], "3.1.0");
    let paths = document["paths"].as_object().unwrap();
    for path in ["/validate/check", "/admin/init", "/system/getPolicy/{file}", "/openapi.json", "/"] {
        assert!(paths.contains_key(path), "{path}");
    }
    for (path, operations) in paths {
        let placeholders: Vec<&str> = path.split(['{', '}']).skip(1).step_by(2).collect();
        for (method, operation) in operations.as_object().unwrap() {
            assert!(!operation["summary"].as_str().unwrap().is_empty(), "{method} {path}");
            let params = operation["parameters"].as_array().unwrap().iter();
            let path_params: Vec<&Value> =
                params.filter(|param| param["in"] == "path").map(|param| &param["name"]).collect();
            assert_eq!(path_params, placeholders, "{method} {path}");
        }
    }
}

/// The memory test runs only in the soak tier, so check here that it covers new endpoints.
#[tokio::test(flavor = "multi_thread")]
async fn memory_test_calls_every_endpoint() {
    let calls = include_str!("../../../deploy/tests/memory_calls.txt");
    let called: Vec<&str> = calls.lines().filter_map(|line| line.split_whitespace().nth(1)).collect();
    let document = Server::start().await.get("/openapi.json").await.json();
    let paths = document["paths"].as_object().unwrap().keys();
    let missing: Vec<_> = paths.filter(|path| !called.contains(&path.as_str())).collect();
    assert!(missing.is_empty(), "add these paths to deploy/tests/memory_calls.txt: {missing:?}");
}
