//! `GET /openapi.json`: the `OpenAPI` 3.1 document, generated from the route table.

use std::collections::BTreeSet;

use schemars::SchemaGenerator;
use schemars::generate::SchemaSettings;
use serde_json::{Map, Value, json};
use tessera_api_http::call::Call;
use tessera_api_http::endpoint::{Access, Methods};
use tessera_api_http::endpoint_doc::{
    Content, Doc, Param, ParamLocation, ParamType, RequestClass, bare_json,
};
use tessera_api_http::error::Failure;
use tessera_api_http::rate_limit;
use tessera_api_http::reply::{self, Reply};
use tessera_api_http::router::RouteSpec;

pub(crate) const OPENAPI: Doc =
    Doc::new("Returns this OpenAPI document.", &[bare_json::<Map<String, Value>>()]);

const INTRODUCTION: &str = "The HTTP API of a Tessera node. Any node in a cluster can serve any call.\n\n\
    Parameters are sent in the query string, as a form or as a JSON object. Every call accepts: \
    `httperror`, the HTTP status to use for errors (200 by default); `client`, the address of the end \
    user's client, from callers listed in the `mayOverwriteClient` setting; `csrf_token`, instead of the header \
    `X-CSRF-TOKEN`; `session`, which only `/userservice` reads.\n\n\
    503 means that the cluster is unavailable and the outcome is unknown. Do not treat it as a rejection.";

/// The `OpenAPI` document, which is set once the route table is complete.
pub(crate) type Document = std::sync::OnceLock<Value>;

pub(crate) fn document(routes: &[RouteSpec]) -> Value {
    let mut generator = SchemaSettings::draft2020_12()
        .for_serialize()
        .with(|settings| settings.inline_subschemas = true)
        .into_generator();
    let mut paths = Map::new();
    for route in routes {
        paths.insert(route.path.to_owned(), Value::Object(operations(route, &mut generator)));
    }
    json!({
        "openapi": "3.1.0",
        "info": { "title": "Tessera", "version": env!("CARGO_PKG_VERSION"), "description": INTRODUCTION },
        "paths": paths,
        "components": {
            "schemas": { "Failure": failure_schema() },
            "securitySchemes": {
                "session": { "type": "apiKey", "in": "cookie", "name": "access_token_cookie",
                    "description": "Set by `/admin/login`." },
                "user": { "type": "apiKey", "in": "cookie", "name": "user_selfservice",
                    "description": "Set by `/userservice/login`. Also pass its value as `session`." },
                "key": { "type": "http", "scheme": "bearer", "description": "An API key (`/admins/keys/create`)." },
                "csrf": { "type": "apiKey", "in": "header", "name": "X-CSRF-TOKEN",
                    "description": "The value of the `csrf_access_token` cookie; not needed for GET." },
            },
        },
    })
}

const FAILURE_SCHEMA_REF: &str = "#/components/schemas/Failure";

/// Needs no authentication, because the API description is public.
pub(crate) async fn openapi(call: Call) -> Result<Reply, Failure> {
    let document = call.shared.extension::<Document>();
    Ok(match document.get() {
        Some(document) => Reply::bare_json(document),
        None => Reply::unavailable(),
    })
}

fn operations(route: &RouteSpec, generator: &mut SchemaGenerator) -> Map<String, Value> {
    let mut operations = Map::new();
    if route.methods != Methods::Post {
        operations.insert("get".to_owned(), operation(route, "get", generator));
    }
    if route.methods != Methods::Get {
        operations.insert("post".to_owned(), operation(route, "post", generator));
    }
    operations
}

fn operation(route: &RouteSpec, method: &str, generator: &mut SchemaGenerator) -> Value {
    let name: Vec<&str> = route.path.split(|c: char| !c.is_ascii_alphanumeric() && c != '_').collect();
    let name = name.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join("_");
    let mut operation = json!({
        "operationId": format!("{method}_{name}"),
        "summary": route.doc.summary,
        "tags": [tag(route.path)],
        "parameters": parameters(route, method),
        "responses": responses(route, generator),
    });
    let permission_note =
        route.access.permission().map(|right| format!("Requires the `{right}` permission."));
    let differences = route.doc.linotp_differences;
    let linotp_note = (!differences.is_empty()).then(|| format!("Differences from LinOTP: {differences}"));
    let description: Vec<&str> = [route.doc.notes]
        .into_iter()
        .filter(|notes| !notes.is_empty())
        .chain(permission_note.as_deref())
        .chain(linotp_note.as_deref())
        .collect();
    if !description.is_empty() {
        insert(&mut operation, "description", json!(description.join("\n\n")));
    }
    if let Some(other) = route.doc.extra_params {
        insert(&mut operation, "x-other-parameters", json!(other));
    }
    if method == "post" && (route.doc.extra_params.is_some() || body_params(route).next().is_some()) {
        insert(&mut operation, "requestBody", body(route));
    }
    if route.access.is_administrative() {
        let session =
            if method == "get" { json!({ "session": [] }) } else { json!({ "session": [], "csrf": [] }) };
        insert(&mut operation, "security", json!([session, { "key": [] }]));
    } else if route.access.needs_session() {
        insert(&mut operation, "security", json!([{ "user": [] }]));
    }
    operation
}

fn body_params(route: &RouteSpec) -> impl Iterator<Item = &'static Param> {
    route.doc.all_params().filter(|param| param.location == ParamLocation::QueryOrBody)
}

fn parameters(route: &RouteSpec, method: &str) -> Vec<Value> {
    let mut all = Vec::new();
    for param in route.doc.all_params() {
        let (location, is_listed) = match param.location {
            ParamLocation::Path => ("path", true),
            ParamLocation::QueryOrBody => ("query", method == "get"),
        };
        if !is_listed {
            continue;
        }
        for (name, schema) in schemas(param) {
            let required = param.required && !matches!(param.kind, ParamType::List);
            all.push(
                json!({ "name": name, "in": location, "required": required, "description": param.description,
                    "schema": schema }),
            );
        }
    }
    if route.doc.idempotent {
        all.push(json!({ "name": "Idempotency-Key", "in": "header", "required": false,
                "description": "retries with the same key get the original reply for one minute",
                "schema": { "type": "string", "pattern": "^[!-~]{1,128}$" } }));
    }
    all
}

fn body(route: &RouteSpec) -> Value {
    let mut properties = Map::new();
    let mut required = BTreeSet::new();
    for param in body_params(route) {
        for (name, mut schema) in schemas(param) {
            insert(&mut schema, "description", json!(param.description));
            properties.insert(name, schema);
        }
        if param.required && !matches!(param.kind, ParamType::List) {
            required.insert(param.name);
        }
    }
    let mut schema = json!({ "type": "object", "properties": properties, "required": required });
    if let Some(description) = route.doc.extra_params {
        let text = json!({ "type": "string", "description": description });
        insert(&mut schema, "additionalProperties", text);
    }
    let media = json!({ "schema": schema });
    let content = if route.doc.class == RequestClass::File {
        json!({ "multipart/form-data": media })
    } else {
        json!({ "application/x-www-form-urlencoded": media, "application/json": media })
    };
    json!({ "required": !required.is_empty(), "content": content })
}

fn responses(route: &RouteSpec, generator: &mut SchemaGenerator) -> Map<String, Value> {
    let mut responses = Map::new();
    let page = |description: &str| json!({ "description": description, "content": { "text/html": { "schema": { "type": "string" } } } });
    let mut add = |status: u16, response: Value| responses.insert(status.to_string(), response);
    add(400, page("The request is malformed."));
    add(413, page("The request is too large."));
    add(503, json!({ "description": "The cluster or this node is unavailable. The body is empty." }));
    let content = content(route, generator);
    add(200, json!({ "description": "The result or an error.", "content": content }));
    let error_content = json!({ "application/json": { "schema": { "$ref": FAILURE_SCHEMA_REF } } });
    if route.access.needs_session() {
        add(401, json!({ "description": "There is no valid session.", "content": error_content }));
    }
    if route.access.is_administrative() {
        add(
            403,
            json!({ "description": "The API key lacks the required scope, or a permission is missing (`/api/v2`).", "content": error_content }),
        );
    }
    let allows_anonymous_writes =
        matches!(route.access, Access::Open | Access::User) && route.methods != Methods::Get;
    if rate_limit::is_brute_force_target(route.path) || allows_anonymous_writes {
        add(429, page("Rate limit exceeded. `Retry-After` gives the number of seconds to wait."));
    }
    if route.doc.idempotent {
        add(422, page("The Idempotency-Key was already used for a different request."));
    }
    for (status, description) in route.doc.statuses {
        let is_redirect = (300..400).contains(status);
        let response = json!({ "description": description, "content": content });
        add(*status, if is_redirect { json!({ "description": description }) } else { response });
    }
    responses
}

/// Returns the reply schemas by media type.
fn content(route: &RouteSpec, generator: &mut SchemaGenerator) -> Map<String, Value> {
    let mut json_schemas = Vec::new();
    let mut content = Map::new();
    for form in route.doc.replies {
        match form {
            Content::Other(media) => {
                content.insert((*media).to_owned(), json!({ "schema": { "type": "string" } }));
                continue;
            }
            Content::BareWithMediaType(media, schema) => {
                content.insert((*media).to_owned(), json!({ "schema": schema(generator) }));
            }
            Content::BareJson(schema) => json_schemas.push(json!(schema(generator))),
            Content::Failure => json_schemas.push(json!({ "$ref": FAILURE_SCHEMA_REF })),
            Content::Envelope { value, detail } => {
                let value = value(generator);
                let result = object_schema(&json!({ "status": { "const": true }, "value": value }), &[]);
                let detail = detail.map(|detail| json!(detail(generator)));
                json_schemas.push(envelope(&result, detail));
            }
            Content::FalseStatus => {
                let result = json!({ "status": { "const": false }, "value": { "const": false } });
                json_schemas.push(envelope(&object_schema(&result, &[]), None));
            }
            Content::Streamed(row) => {
                let rows = json!({ "type": "array", "items": row(generator) });
                let number = json!({ "type": "integer" });
                let result =
                    json!({ "status": { "const": true }, "value": rows, "queried": number, "page": number });
                let detail = json!({ "type": "object" });
                json_schemas.push(envelope(&object_schema(&result, &["page"]), Some(detail)));
            }
        }
    }
    if route.access.needs_session() {
        json_schemas.push(json!({ "$ref": FAILURE_SCHEMA_REF }));
    }
    let schema =
        if json_schemas.len() > 1 { Some(json!({ "anyOf": json_schemas })) } else { json_schemas.pop() };
    if let Some(schema) = schema {
        content.insert("application/json".to_owned(), json!({ "schema": schema }));
    }
    content
}

/// Returns the path's controller, which is used as the tag.
fn tag(path: &str) -> &str {
    let path = path.trim_start_matches('/');
    if path.starts_with("api/v2/") {
        "api/v2"
    } else {
        path.split('/').next().filter(|tag| !tag.is_empty()).unwrap_or("node")
    }
}

/// Returns the names under which a parameter is sent, with their schemas.
fn schemas(param: &Param) -> Vec<(String, Value)> {
    let text = json!({ "type": "string" });
    let schema = match param.kind {
        ParamType::Text => text,
        ParamType::Secret => json!({ "type": "string", "format": "password" }),
        ParamType::Number => json!({ "type": "integer", "minimum": 0 }),
        ParamType::Flag => json!({ "type": "boolean" }),
        ParamType::OneOf(values) => json!({ "enum": values }),
        ParamType::File => json!({ "type": "string", "format": "binary" }),
        ParamType::List => {
            let list = (format!("{}[]", param.name), json!({ "type": "array", "items": text }));
            return vec![(param.name.to_owned(), text), list];
        }
    };
    vec![(param.name.to_owned(), schema)]
}

fn insert(object: &mut Value, name: &str, member: Value) {
    if let Some(object) = object.as_object_mut() {
        object.insert(name.to_owned(), member);
    }
}

/// Builds the schema of an object that allows no additional properties. Properties are required unless listed in
/// `optional`.
fn object_schema(properties: &Value, optional: &[&str]) -> Value {
    let required: Vec<&String> = properties
        .as_object()
        .into_iter()
        .flat_map(Map::keys)
        .filter(|name| !optional.contains(&name.as_str()))
        .collect();
    json!({ "type": "object", "required": required, "additionalProperties": false, "properties": properties })
}

fn envelope(result: &Value, detail: Option<Value>) -> Value {
    let mut properties = json!({
        "jsonrpc": { "const": reply::API_VERSION },
        "result": result,
        "version": { "type": "string" },
        "versionNumber": { "type": "string" },
        "id": { "type": "integer" },
    });
    if let Some(detail) = detail {
        insert(&mut properties, "detail", detail);
    }
    object_schema(&properties, &["detail", "versionNumber"])
}

fn failure_schema() -> Value {
    let cause = json!({ "type": "string", "description": "stable code for a resolver failure" });
    let error = json!({ "code": { "type": "integer" }, "message": { "type": "string" }, "cause": cause });
    let error = object_schema(&error, &["cause"]);
    envelope(&object_schema(&json!({ "status": { "const": false }, "error": error }), &[]), None)
}

#[cfg(test)]
mod tests {
    use tessera_api_http::endpoint_doc::{optional, path_param, required, value};
    use tessera_core::decide::rights::Right;
    use tessera_core::policy::catalogue::cluster;

    use super::*;

    const DOC: Doc = Doc::new("Does something.", &[value::<bool>()]).with_params(&[
        &[path_param("name", "its name")],
        &[required("pin", ParamType::Secret, "a PIN"), optional("serial", ParamType::List, "serial numbers")],
    ]);

    fn describe_route(access: Access, path: &'static str) -> Value {
        let line = RouteSpec { path, methods: Methods::Any, access, doc: &DOC };
        document(&[line])["paths"][path].clone()
    }

    #[test]
    fn parameter_location_depends_on_the_method() {
        let path = describe_route(Access::Admin(Right::Session), "/x/{name}");
        let locations = |method: &str| -> Vec<(Value, Value, Value)> {
            let all = path[method]["parameters"].as_array().unwrap().iter();
            all.map(|param| (param["name"].clone(), param["in"].clone(), param["required"].clone())).collect()
        };
        let row =
            |name: &str, location: &str, required: bool| (json!(name), json!(location), json!(required));
        let in_path = row("name", "path", true);
        let query =
            [row("pin", "query", true), row("serial", "query", false), row("serial[]", "query", false)];
        assert_eq!(locations("get"), [vec![in_path.clone()], query.to_vec()].concat());
        assert_eq!(locations("post"), [in_path]);
        let form = &path["post"]["requestBody"]["content"]["application/x-www-form-urlencoded"]["schema"];
        assert_eq!(form["required"], json!(["pin"]));
        assert_eq!(form["properties"]["serial[]"]["type"], "array");
        assert!(path["get"].get("requestBody").is_none());
    }

    #[test]
    fn access_rule_determines_security_and_error_responses() {
        let open = describe_route(Access::Open, "/x/{name}");
        assert!(open["get"].get("security").is_none() && open["get"]["responses"].get("401").is_none());
        let admin = describe_route(Access::Admin(Right::Session), "/x/{name}");
        assert_eq!(admin["post"]["security"], json!([{ "session": [], "csrf": [] }, { "key": [] }]));
        assert!(admin["get"]["responses"]["401"].is_object() && admin["get"]["responses"]["403"].is_object());
        assert!(admin["get"].get("description").is_none());
        let order = describe_route(Access::Admin(Right::Global(&cluster::KEYS)), "/x/{name}");
        assert_eq!(order["post"]["description"], "Requires the `cluster/keys` permission.");
    }
}
