//! An operation's parameters and request body.

use std::collections::BTreeSet;

use serde_json::{Map, Value, json};
use tessera_api_http::endpoint_doc::{Param, ParamLocation, ParamType, RequestClass};
use tessera_api_http::router::RouteSpec;

use super::schemas::{Schemas, insert, name_for};

#[derive(Clone, Copy)]
enum Encoding {
    Json,
    /// A form or a query string.
    Form,
}

impl Encoding {
    /// Returns the name under which a parameter is sent, and whether that name is required.
    ///
    /// In a form, only `name[]` may be repeated. It is never required, because a single `name` also works.
    fn field(self, param: &Param) -> (String, bool) {
        match (self, param.kind) {
            (Self::Form, ParamType::List) => (format!("{}[]", param.name), false),
            _ => (param.name.to_owned(), param.required),
        }
    }
}

pub(super) fn parameters(route: &RouteSpec, method: &str) -> Vec<Value> {
    let mut all = Vec::new();
    for param in route.doc.all_params() {
        let location = match param.location {
            ParamLocation::Path => "path",
            ParamLocation::QueryOrBody if method == "get" => "query",
            ParamLocation::QueryOrBody => continue,
        };
        let (name, required) = Encoding::Form.field(param);
        all.push(json!({ "name": name, "in": location, "required": required,
            "description": param.description, "schema": schema(param.kind) }));
    }
    if route.doc.idempotent {
        all.push(json!({ "name": "Idempotency-Key", "in": "header", "required": false,
            "description": "retries with the same key get the original reply for one minute",
            "schema": { "type": "string", "pattern": "^[!-~]{1,128}$" } }));
    }
    all
}

/// Returns the body of a POST, or `None` if it takes no parameters.
pub(super) fn body(route: &RouteSpec, schemas: &mut Schemas) -> Option<Value> {
    if route.doc.extra_params.is_none() && body_params(route).next().is_none() {
        return None;
    }
    let mut media = |suffix: &str, encoding: Encoding| json!({ "schema": schemas.define(&name_for(route.path, suffix), body_schema(route, encoding)) });
    let is_upload = route.doc.class == RequestClass::File;
    let content = if is_upload {
        json!({ "multipart/form-data": media("Request", Encoding::Form) })
    } else {
        let has_list = body_params(route).any(|param| matches!(param.kind, ParamType::List));
        json!({
            "application/json": media("Request", Encoding::Json),
            "application/x-www-form-urlencoded": media(if has_list { "Form" } else { "Request" }, Encoding::Form),
        })
    };
    // The query string can replace any body but an upload. `openapi-python-client` also writes code that fails to import
    // for a required body with two media types.
    Some(json!({ "required": is_upload, "content": content }))
}

fn body_params(route: &RouteSpec) -> impl Iterator<Item = &'static Param> {
    route.doc.all_params().filter(|param| param.location == ParamLocation::QueryOrBody)
}

fn body_schema(route: &RouteSpec, encoding: Encoding) -> Value {
    let mut properties = Map::new();
    let mut required = BTreeSet::new();
    for param in body_params(route) {
        let (name, is_required) = encoding.field(param);
        // JSON and URL-encoded forms carry a file as text.
        let is_text_file = matches!(param.kind, ParamType::File) && route.doc.class != RequestClass::File;
        let mut property = schema(if is_text_file { ParamType::Text } else { param.kind });
        insert(&mut property, "description", json!(param.description));
        required.extend(is_required.then(|| name.clone()));
        properties.insert(name, property);
    }
    let mut body = json!({ "type": "object", "properties": properties, "required": required });
    if let Some(description) = route.doc.extra_params {
        // TypeScript also applies this type to the named properties.
        let scalar = json!({ "type": ["string", "integer", "boolean"], "description": description });
        insert(&mut body, "additionalProperties", scalar);
    }
    body
}

fn schema(kind: ParamType) -> Value {
    match kind {
        ParamType::Text => json!({ "type": "string" }),
        ParamType::Secret => json!({ "type": "string", "format": "password" }),
        ParamType::Number => json!({ "type": "integer", "minimum": 0 }),
        ParamType::Flag => json!({ "type": "boolean" }),
        ParamType::OneOf(values) => json!({ "type": "string", "enum": values }),
        ParamType::File => json!({ "type": "string", "format": "binary" }),
        ParamType::List => json!({ "type": "array", "items": { "type": "string" } }),
    }
}
