//! An operation's replies and errors.
//!
//! Generated clients often parse a status by its first media type, which is `application/json`, whatever the reply's
//! `Content-Type` says. That schema must therefore not reject the other usual replies with the same status.

use schemars::SchemaGenerator;
use serde_json::{Map, Value, json};
use tessera_api_http::endpoint::{Access, Methods};
use tessera_api_http::endpoint_doc::{Content, JsonObject};
use tessera_api_http::rate_limit;
use tessera_api_http::reply::{API_VERSION, ApiError, Problem, Warnings};
use tessera_api_http::router::RouteSpec;

use super::schemas::{Schemas, any_of, insert, name_for, reference};

const JSON: &str = "application/json";
const PROBLEM_JSON: &str = "application/problem+json";
const HTML: &str = "text/html";

/// Returns the error responses that operations share, and defines `Failure` and `Problem`.
pub(super) fn shared(schemas: &mut Schemas) -> Value {
    let error = schemas.of(SchemaGenerator::subschema_for::<ApiError>);
    let result = closed_object(&json!({ "status": { "const": false }, "error": error }), &[]);
    let failure = schemas.define("Failure", envelope(&result, None, false));
    let problem = schemas.of(SchemaGenerator::subschema_for::<Problem>);
    let either = json!({ "schema": { "anyOf": [failure, problem] } });
    let problem = json!({ "schema": problem });
    let only_problem = json!({ PROBLEM_JSON: problem });
    let page = json!({ PROBLEM_JSON: problem, HTML: text() });
    json!({
        "Invalid": response("The request is malformed or invalid.", &page),
        "Unauthenticated": response(
            "There is no valid session or API key.",
            &json!({ JSON: either, PROBLEM_JSON: problem }),
        ),
        "Denied": response(
            "The caller lacks the required permission or scope.",
            &json!({ JSON: either, PROBLEM_JSON: problem, HTML: text() }),
        ),
        "TooLarge": response("The request is too large.", &page),
        "KeyReused": response("The Idempotency-Key was already used for a different request.", &page),
        "RateLimited": response("Rate limit exceeded. `Retry-After` gives the number of seconds to wait.", &page),
        "Unavailable": response(
            "The cluster, this node or a dependency is unavailable or busy. `Tessera-Error-Cause` may name the cause. \
             The body is empty unless the caller accepts `application/problem+json`.",
            &only_problem,
        ),
        "OtherError": response("Any other error, for callers that accept `application/problem+json`.", &only_problem),
    })
}

/// Returns an operation's responses by status.
pub(super) fn all(route: &RouteSpec, schemas: &mut Schemas) -> Map<String, Value> {
    let allows_anonymous_writes =
        matches!(route.access, Access::Open | Access::User) && route.methods != Methods::Get;
    let errors = [
        ("400", "Invalid", true),
        ("401", "Unauthenticated", !matches!(route.access, Access::Open)),
        ("403", "Denied", !matches!(route.access, Access::Open | Access::User)),
        ("413", "TooLarge", true),
        ("422", "KeyReused", route.doc.idempotent),
        ("429", "RateLimited", rate_limit::is_brute_force_target(route.path) || allows_anonymous_writes),
        ("503", "Unavailable", true),
        ("default", "OtherError", true),
    ];
    let mut responses = Map::new();
    for (status, name, _) in errors.into_iter().filter(|(.., applies)| *applies) {
        responses.insert(status.to_owned(), json!({ "$ref": format!("#/components/responses/{name}") }));
    }
    responses.insert("200".to_owned(), response("The result or an error.", &content(route, 200, schemas)));
    for &(status, description) in route.doc.statuses {
        // An endpoint that describes only its errors answers with the status alone.
        let is_empty = (300..400).contains(&status) || matches!(route.doc.replies, [Content::Failure]);
        let described = if is_empty {
            json!({ "description": description })
        } else {
            response(description, &content(route, status, schemas))
        };
        responses.insert(status.to_string(), described);
    }
    responses
}

/// Returns the reply schemas by media type.
fn content(route: &RouteSpec, status: u16, schemas: &mut Schemas) -> Value {
    let mut content = json!({});
    let mut replies = Vec::from_iter(success_envelope(route, schemas));
    let mut can_fail = route.access.needs_session();
    for form in route.doc.replies {
        match *form {
            Content::Other(media) => insert(&mut content, media, text()),
            Content::BareWithMediaType(media, schema) => {
                insert(&mut content, media, json!({ "schema": schemas.of(schema) }));
            }
            Content::BareJson(schema) => replies.push(schemas.of(schema)),
            Content::FalseStatus => {
                let result = json!({ "status": { "const": false }, "value": { "const": false } });
                replies.push(
                    schemas.define("FalseStatusReply", envelope(&closed_object(&result, &[]), None, false)),
                );
            }
            Content::Failure => can_fail = true,
            Content::Envelope { .. } | Content::Streamed(_) => {}
        }
    }
    let is_json = !replies.is_empty();
    replies.extend(can_fail.then(|| reference("Failure")));
    if status >= 400 {
        replies.extend(is_json.then(|| reference("Problem")));
        insert(&mut content, PROBLEM_JSON, json!({ "schema": reference("Problem") }));
    }
    if status == 400 {
        insert(&mut content, HTML, text());
    }
    if let Some(schema) = any_of(replies) {
        // If only errors are JSON, a schema would make clients parse a download as one.
        insert(&mut content, JSON, if is_json { json!({ "schema": schema }) } else { json!({}) });
    }
    content
}

/// Defines one envelope for all of the endpoint's successful replies. Returns `None` if it uses no envelope.
fn success_envelope(route: &RouteSpec, schemas: &mut Schemas) -> Option<Value> {
    let (mut values, mut details) = (Vec::new(), Vec::new());
    let mut always_has_detail = false;
    let mut result = json!({ "status": { "const": true } });
    for form in route.doc.replies {
        if let Content::Envelope { value, detail, is_detail_required } = *form {
            always_has_detail |= is_detail_required;
            values.push(schemas.of(value));
            details.extend(detail.map(|detail| schemas.of(detail)));
        } else if let Content::Streamed(row) = *form {
            values.push(json!({ "type": "array", "items": schemas.of(row) }));
            details.push(schemas.of(SchemaGenerator::subschema_for::<JsonObject>));
            insert(&mut result, "queried", json!({ "type": "integer" }));
            insert(&mut result, "page", json!({ "type": "integer" }));
        }
    }
    let value = any_of(values)?;
    // The pipeline adds warnings about misspelled parameters, and a `detail` for them if there is none.
    if route.access.is_administrative() && !always_has_detail {
        details.push(schemas.of(SchemaGenerator::subschema_for::<Warnings>));
    }
    let is_boolean = value == json!({ "type": "boolean" });
    insert(&mut result, "value", value);
    let result = closed_object(&result, &["page"]);
    let result = if is_boolean { schemas.define("BooleanResult", result) } else { result };
    Some(
        schemas.define(&name_for(route.path, "Reply"), envelope(&result, any_of(details), always_has_detail)),
    )
}

fn envelope(result: &Value, detail: Option<Value>, is_detail_required: bool) -> Value {
    let mut properties = json!({
        "jsonrpc": { "type": "string", "const": API_VERSION },
        "result": result,
        "version": { "type": "string" },
        "versionNumber": { "type": "string" },
        "id": { "type": "integer" },
    });
    if let Some(detail) = detail {
        insert(&mut properties, "detail", detail);
    }
    closed_object(
        &properties,
        if is_detail_required { &["versionNumber"] } else { &["detail", "versionNumber"] },
    )
}

/// Describes an object that allows no additional properties. Properties are required unless listed in `optional`.
fn closed_object(properties: &Value, optional: &[&str]) -> Value {
    let names = properties.as_object().into_iter().flat_map(Map::keys);
    let required: Vec<&String> = names.filter(|name| !optional.contains(&name.as_str())).collect();
    json!({ "type": "object", "required": required, "additionalProperties": false, "properties": properties })
}

fn response(description: &str, content: &Value) -> Value {
    json!({ "description": description, "content": content })
}

fn text() -> Value {
    json!({ "schema": { "type": "string" } })
}
