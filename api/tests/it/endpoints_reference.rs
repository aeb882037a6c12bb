//! Generates `docs/reference/endpoints.md` from `/openapi.json`.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use serde_json::Value;

use crate::markdown::{escape, table_row};
use crate::openapi::resolve;
use crate::server::Server;

const INTRODUCTION: &str = "\
<!-- Generated from api/src/openapi.rs. Do not edit; see CONTRIBUTING.md. -->
# Endpoints

This page lists the HTTP endpoints with their parameters and their differences from LinOTP. The [HTTP API](http-api.md) page
explains authentication, errors and retries. For the schema of each reply, read `/openapi.json` on any node.

In a form or query string, send an array as `serial[]=A&serial[]=B`, or a single value as `serial=A`. Parameters that several
endpoints share are described at one of them, and the others link there.

";

/// Shared parameters that take fewer characters than this are repeated, because a link would be no shorter.
const SHARED_CHARS_MIN: usize = 100;

/// The endpoint at which each parameter's row first appears.
type Described = BTreeMap<String, String>;

fn text(value: &Value) -> &str {
    value.as_str().unwrap()
}

/// Describes who may call the endpoint.
fn access(path: &str, operation: &Value) -> &'static str {
    let security = &operation["security"][0];
    if path == "/metrics" {
        "allowed address or API key"
    } else if security.is_null() || security.get("basic").is_some() {
        "no session required"
    } else if security.get("user").is_some() {
        "self-service session"
    } else if operation["security"][1].is_null() {
        "administrator session (no API key)"
    } else {
        "administrator"
    }
}

fn parameter_row(name: &str, schema: &Value, is_required: bool, description: &Value) -> String {
    let kind = match schema["enum"].as_array() {
        Some(values) => {
            values.iter().map(|value| format!("`{}`", text(value))).collect::<Vec<_>>().join(", ")
        }
        None if schema["format"] == "binary" => "file".to_owned(),
        None => text(&schema["type"]).to_owned(),
    };
    let name = format!("`{name}`{}", if is_required { " (required)" } else { "" });
    table_row(&[&name, &kind, text(description)])
}

fn parameter_rows(document: &Value, operation: &Value) -> String {
    let mut rows = String::new();
    for parameter in operation["parameters"].as_array().unwrap() {
        let (name, description) = (text(&parameter["name"]), &parameter["description"]);
        if parameter["in"] == "header" {
            rows.push_str(&table_row(&[&format!("`{name}`"), "header", text(description)]));
        } else {
            let is_required = parameter["required"].as_bool().unwrap();
            rows.push_str(&parameter_row(name, &parameter["schema"], is_required, description));
        }
    }
    // All media types of a request body have the same parameters.
    if let Some(content) = operation["requestBody"]["content"].as_object() {
        let body = resolve(document, &content.values().next().unwrap()["schema"]);
        let required: Vec<&str> = body["required"].as_array().unwrap().iter().map(text).collect();
        for (name, schema) in body["properties"].as_object().unwrap() {
            let is_required = required.contains(&name.as_str());
            rows.push_str(&parameter_row(name, schema, is_required, &schema["description"]));
        }
    }
    if let Some(description) = operation["x-other-parameters"].as_str() {
        rows.push_str(&table_row(&["Other names", "string", description]));
    }
    rows
}

/// Replaces the rows that another endpoint already has with one link to that endpoint.
fn link_shared_rows(rows: &str, path: &str, described: &mut Described) -> String {
    let mut by_source = BTreeMap::<String, Vec<&str>>::new();
    for row in rows.split_inclusive('\n') {
        let source = described.entry(row.to_owned()).or_insert_with(|| path.to_owned());
        by_source.entry(source.clone()).or_default().push(row);
    }
    by_source.retain(|source, shared| source != path && shared.concat().len() >= SHARED_CHARS_MIN);
    let own =
        rows.split_inclusive('\n').filter(|row| !by_source.values().flatten().any(|shared| shared == row));
    let links = by_source.iter().map(|(source, shared)| {
        let names: Vec<&str> = shared.iter().map(|row| row.split('|').nth(1).unwrap().trim()).collect();
        let anchor = source.replace(['/', '.', '{', '}'], "").to_lowercase();
        format!("| {} | | see [`{source}`](#{anchor}) |\n", names.join(", "))
    });
    own.map(str::to_owned).chain(links).collect()
}

fn endpoint(
    document: &Value,
    path: &str,
    methods: &[String],
    operation: &Value,
    described: &mut Described,
) -> String {
    let mut section = format!("\n### `{path}`\n\n{}\n", escape(text(&operation["summary"])));
    writeln!(section, "\n**Methods:** {}. **Access:** {}.", methods.join(", "), access(path, operation))
        .unwrap();
    if let Some(description) = operation["description"].as_str() {
        writeln!(section, "\n{}", escape(description)).unwrap();
    }
    let rows = link_shared_rows(&parameter_rows(document, operation), path, described);
    if !rows.is_empty() {
        write!(section, "\n| Parameter | Type | Description |\n|---|---|---|\n{rows}").unwrap();
    }
    section
}

#[tokio::test(flavor = "multi_thread")]
async fn endpoints_reference_is_current() {
    let server = Server::with_all_endpoints().await;
    let document = server.get("/openapi.json").await.json();
    let (mut groups, mut described) = (BTreeMap::<&str, String>::new(), Described::new());
    for (path, operations) in document["paths"].as_object().unwrap() {
        let methods: Vec<String> =
            operations.as_object().unwrap().keys().map(|name| name.to_uppercase()).collect();
        // GET keeps the parameters in their declared order.
        let operation = operations.get("get").or_else(|| operations.get("post")).unwrap();
        let is_top_level = path.matches('/').count() == 1 || path.starts_with("/.");
        let group = if is_top_level { "node" } else { text(&operation["tags"][0]) };
        groups.entry(group).or_default().push_str(&endpoint(
            &document,
            path,
            &methods,
            operation,
            &mut described,
        ));
    }
    let mut page = INTRODUCTION.to_owned();
    for group in groups.keys() {
        writeln!(page, "* [{group}](#{})", group.replace('/', "")).unwrap();
    }
    for (group, sections) in &groups {
        write!(page, "\n## {group}\n{sections}").unwrap();
    }
    expect_test::expect_file![concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/reference/endpoints.md")]
        .assert_eq(&page);
}
