//! `GET /openapi.json`: the `OpenAPI` 3.1 document, generated from the route table.

mod request;
mod response;
mod schemas;
mod security;

use std::sync::OnceLock;

use serde_json::{Map, Value, json};
use tessera_api_http::call::Call;
use tessera_api_http::endpoint::Methods;
use tessera_api_http::endpoint_doc::{Doc, JsonObject, bare_json};
use tessera_api_http::error::Failure;
use tessera_api_http::reply::Reply;
use tessera_api_http::router::RouteSpec;

use self::schemas::{Schemas, insert};

pub(crate) const OPENAPI: Doc = Doc::new("Returns this OpenAPI document.", &[bare_json::<JsonObject>()]);

const INTRODUCTION: &str = "The HTTP API of a Tessera node. Any node in a cluster can serve any call.\n\n\
    Parameters are sent in the query string, as a form or as a JSON object. Every call accepts: \
    `httperror`, the HTTP status to use for errors (200 by default); `client`, the address of the end \
    user's client, from callers listed in the `mayOverwriteClient` setting; `csrf_token`, instead of the header \
    `X-CSRF-TOKEN`; `session`, which only `/userservice` reads.\n\n\
    Generated clients should send `Accept: application/problem+json`. Errors then have the schema `Problem` and \
    a matching HTTP status. Without that header, most errors are a `Failure` with status 200, and some are not \
    JSON.\n\n\
    503 means that the cluster is unavailable and the outcome is unknown. Do not treat it as a rejection.";

/// The `OpenAPI` document. It is generated for the first request, because most nodes never serve it.
#[derive(Default)]
pub(crate) struct Document {
    /// Set once the route table is complete.
    pub(crate) routes: OnceLock<Vec<RouteSpec>>,
    json: OnceLock<Value>,
}

fn generate(routes: &[RouteSpec]) -> Value {
    let mut schemas = Schemas::new();
    let responses = response::shared(&mut schemas);
    let paths: Map<String, Value> =
        routes.iter().map(|route| (route.path.to_owned(), operations(route, &mut schemas).into())).collect();
    json!({
        "openapi": "3.1.0",
        "info": { "title": "Tessera", "version": env!("CARGO_PKG_VERSION"), "description": INTRODUCTION },
        "paths": paths,
        "components": { "schemas": schemas.finish(), "responses": responses, "securitySchemes": security::schemes() },
    })
}

/// Needs no authentication, because the API description is public.
pub(crate) async fn openapi(call: Call) -> Result<Reply, Failure> {
    let document = call.shared.extension::<Document>();
    Ok(match document.routes.get() {
        Some(routes) => Reply::bare_json(document.json.get_or_init(|| generate(routes))),
        None => Reply::unavailable(),
    })
}

fn operations(route: &RouteSpec, schemas: &mut Schemas) -> Map<String, Value> {
    let mut operations = Map::new();
    if route.methods != Methods::Post {
        operations.insert("get".to_owned(), operation(route, "get", schemas));
    }
    if route.methods != Methods::Get {
        operations.insert("post".to_owned(), operation(route, "post", schemas));
    }
    operations
}

fn operation(route: &RouteSpec, method: &str, schemas: &mut Schemas) -> Value {
    let name: Vec<&str> = route.path.split(|c: char| !c.is_ascii_alphanumeric() && c != '_').collect();
    let name = name.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join("_");
    let mut operation = json!({
        "operationId": format!("{method}_{name}"),
        "summary": route.doc.summary,
        "tags": [tag(route.path)],
        "parameters": request::parameters(route, method),
        "responses": response::all(route, schemas),
    });
    let permission_note =
        route.access.permission().map(|right| format!("Requires the `{right}` permission."));
    let differences = route.doc.linotp_differences;
    let linotp_note = (!differences.is_empty()).then(|| format!("Differences from LinOTP: {differences}"));
    let notes = (!route.doc.notes.is_empty()).then(|| route.doc.notes.to_owned());
    let description: Vec<String> = [notes, permission_note, linotp_note].into_iter().flatten().collect();
    if !description.is_empty() {
        insert(&mut operation, "description", json!(description.join("\n\n")));
    }
    if let Some(other) = route.doc.extra_params {
        insert(&mut operation, "x-other-parameters", json!(other));
    }
    if method == "post"
        && let Some(body) = request::body(route, schemas)
    {
        insert(&mut operation, "requestBody", body);
    }
    if let Some(requirements) = security::requirements(route, method) {
        insert(&mut operation, "security", requirements);
    }
    operation
}

/// Returns the path's controller, which is used as the tag.
fn tag(path: &str) -> &str {
    let path = path.trim_start_matches('/');
    if path.starts_with("api/v2/") {
        "api/v2"
    } else if path == ".well-known/openid-configuration" {
        "oidc"
    } else {
        path.split('/').next().filter(|tag| !tag.is_empty()).unwrap_or("node")
    }
}

#[cfg(test)]
mod tests {
    use tessera_api_http::endpoint::Access;
    use tessera_api_http::endpoint_doc::{ParamType, optional, path_param, required, value};
    use tessera_core::decide::rights::Right;
    use tessera_core::policy::catalogue::cluster;

    use super::*;

    const DOC: Doc = Doc::new("Does something.", &[value::<bool>()]).with_params(&[
        &[path_param("name", "its name")],
        &[required("pin", ParamType::Secret, "a PIN"), optional("serial", ParamType::List, "serial numbers")],
    ]);

    fn describe_route(access: Access, path: &'static str) -> Value {
        let line = RouteSpec { path, methods: Methods::Any, access, doc: &DOC };
        generate(&[line])["paths"][path].clone()
    }

    #[test]
    fn parameter_location_depends_on_the_method() {
        let path = describe_route(Access::Admin(Right::Session), "/admin/{name}");
        let locations = |method: &str| -> Vec<(Value, Value, Value)> {
            let all = path[method]["parameters"].as_array().unwrap().iter();
            all.map(|param| (param["name"].clone(), param["in"].clone(), param["required"].clone())).collect()
        };
        let row =
            |name: &str, location: &str, required: bool| (json!(name), json!(location), json!(required));
        let in_path = row("name", "path", true);
        let query = [row("pin", "query", true), row("serial[]", "query", false)];
        assert_eq!(locations("get"), [vec![in_path.clone()], query.to_vec()].concat());
        assert_eq!(locations("post"), [in_path]);
        let body = &path["post"]["requestBody"]["content"]["application/json"];
        assert_eq!(body["schema"]["$ref"], "#/components/schemas/AdminNameRequest");
        assert!(path["get"].get("requestBody").is_none());
    }

    #[test]
    fn access_rule_determines_security_and_error_responses() {
        let open = describe_route(Access::Open, "/admin/{name}");
        assert!(open["get"].get("security").is_none() && open["get"]["responses"].get("401").is_none());
        let admin = describe_route(Access::Admin(Right::Session), "/admin/{name}");
        assert_eq!(admin["post"]["security"], json!([{ "session": [], "csrf": [] }, { "key": [] }]));
        assert!(admin["get"]["responses"]["401"].is_object() && admin["get"]["responses"]["403"].is_object());
        assert!(admin["get"].get("description").is_none());
        let order = describe_route(Access::Admin(Right::Global(&cluster::KEYS)), "/admin/{name}");
        assert_eq!(order["post"]["description"], "Requires the `cluster/keys` permission.");
    }
}
