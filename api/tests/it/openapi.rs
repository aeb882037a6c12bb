//! `/openapi.json`.

use std::collections::BTreeSet;

use schemars::Schema;
use schemars::transform::{RecursiveTransform, Transform as _};
use serde_json::{Value, json};

use crate::server::Server;

async fn full_document() -> Value {
    Server::with_all_endpoints().await.get("/openapi.json").await.json()
}

/// Returns the target of a `$ref`.
pub(crate) fn resolve<'a>(document: &'a Value, reference: &Value) -> &'a Value {
    document.pointer(reference["$ref"].as_str().unwrap().trim_start_matches('#')).unwrap()
}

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
    let calls = include_str!("../../../cli/tests/system/memory_calls.txt");
    let called: Vec<&str> = calls.lines().filter_map(|line| line.split_whitespace().nth(1)).collect();
    let document = Server::start().await.get("/openapi.json").await.json();
    let paths = document["paths"].as_object().unwrap().keys();
    let missing: Vec<_> = paths.filter(|path| !called.contains(&path.as_str())).collect();
    assert!(missing.is_empty(), "add these paths to cli/tests/system/memory_calls.txt: {missing:?}");
}

/// Generated clients name their classes after the schemas, so this list shows when one is renamed.
#[tokio::test(flavor = "multi_thread")]
async fn schema_names_are_unique_and_their_reference_is_current() {
    let document = full_document().await;
    let (mut seen, mut list) = (BTreeSet::new(), String::new());
    for name in document["components"]["schemas"].as_object().unwrap().keys() {
        // The second schema that asks for a name gets a digit appended.
        let is_unique = !name.ends_with(|c: char| c.is_ascii_digit()) && seen.insert(name.to_lowercase());
        assert!(is_unique, "{name} collides with another schema; use #[schemars(rename)] on the newer type");
        list.extend([name.as_str(), "\n"]);
    }
    expect_test::expect_file![concat!(env!("CARGO_MANIFEST_DIR"), "/tests/data/schema-names.txt")]
        .assert_eq(&list);
}

#[tokio::test(flavor = "multi_thread")]
async fn every_schema_has_a_type() {
    let document = full_document().await;
    let mut schemas = document["components"]["schemas"].as_object().unwrap().clone();
    schemas.remove("AnyJson");
    for (path, operations) in document["paths"].as_object().unwrap() {
        for (method, operation) in operations.as_object().unwrap() {
            for (media, content) in operation["responses"]["200"]["content"].as_object().unwrap() {
                schemas.extend(
                    content.get("schema").map(|schema| (format!("{method} {path} {media}"), schema.clone())),
                );
            }
        }
    }
    let mut untyped = Vec::new();
    for (name, schema) in schemas {
        RecursiveTransform(|part: &mut Schema| {
            let has_type =
                ["type", "$ref", "const", "anyOf", "oneOf"].iter().any(|key| part.get(*key).is_some());
            if !has_type && part.as_bool() != Some(false) {
                untyped.push(name.clone());
            }
        })
        .transform(&mut schema.try_into().unwrap());
    }
    assert!(untyped.is_empty(), "use #[schemars(with)] to describe the `Value` fields of {untyped:?}");
}

/// The `rights` tests compare that table with the server's behaviour.
#[tokio::test(flavor = "multi_thread")]
async fn api_keys_are_advertised_only_where_they_work() {
    let document = full_document().await;
    let mut compared = BTreeSet::new();
    for line in include_str!("rights/table.txt").lines() {
        let [method, path, scopes, ..] = line.split_whitespace().collect::<Vec<_>>()[..] else { continue };
        let Some(operation) = document["paths"][path].get(method.to_lowercase()) else { continue };
        let is_advertised =
            operation["security"].as_array().is_some_and(|all| all.contains(&json!({ "key": [] })));
        // A key has no password to change.
        assert_eq!(is_advertised, scopes != "-" && path != "/tools/setPassword", "{method} {path}");
        compared.insert(path);
    }
    assert_eq!(compared.len(), document["paths"].as_object().unwrap().len());
}

#[tokio::test(flavor = "multi_thread")]
async fn list_has_one_name_in_each_encoding() {
    let document = full_document().await;
    let content = &document["paths"]["/admin/assign"]["post"]["requestBody"]["content"];
    for (media, name, other) in [
        ("application/json", "serial", "serial[]"),
        ("application/x-www-form-urlencoded", "serial[]", "serial"),
    ] {
        let properties = &resolve(&document, &content[media]["schema"])["properties"];
        assert_eq!(properties[name]["type"], "array", "{media}");
        assert!(properties.get(other).is_none(), "{media}");
    }
}
