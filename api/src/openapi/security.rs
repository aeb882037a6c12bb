//! The credentials that each operation accepts.

use serde_json::{Value, json};
use tessera_api_http::admin_auth::scope_for_path;
use tessera_api_http::endpoint::{Access, Methods};
use tessera_api_http::path_prefixes::PRIVACYIDEA_PREFIX;
use tessera_api_http::router::RouteSpec;
use tessera_core::decide::admins::api_key::SCOPES;

/// Changes the caller's own password, which an API key does not have.
const SET_PASSWORD: &str = "/tools/setPassword";

pub(super) fn schemes() -> Value {
    json!({
        "session": { "type": "apiKey", "in": "cookie", "name": "access_token_cookie",
            "description": "Set by `/admin/login`." },
        "csrf": { "type": "apiKey", "in": "header", "name": "X-CSRF-TOKEN",
            "description": "The value of the `csrf_access_token` cookie." },
        "key": { "type": "http", "scheme": "bearer",
            "description": "An API key with the endpoint's scope (`/admins/keys/create`)." },
        "user": { "type": "apiKey", "in": "cookie", "name": "user_selfservice",
            "description": "Set by `/userservice/login`. Also pass its value as `session`." },
        "basic": { "type": "http", "scheme": "basic", "description": "An administrator's username and password." },
        "oidc_client": { "type": "http", "scheme": "basic", "description": "An application's client ID and secret." },
        "oidc_token": { "type": "http", "scheme": "bearer", "description": "Issued by `/oidc/token`." },
        "privacyidea": { "type": "apiKey", "in": "header", "name": "PI-Authorization",
            "description": "Issued by `/privacyidea/auth`." },
    })
}

/// Returns the alternative sets of credentials, or `None` if the operation needs none.
pub(super) fn requirements(route: &RouteSpec, method: &str) -> Option<Value> {
    match route.access {
        Access::Open => match route.path {
            "/admin/getsession" => Some(json!([{ "basic": [] }])),
            "/oidc/token" => Some(json!([{}, { "oidc_client": [] }])),
            "/oidc/userinfo" => Some(json!([{ "oidc_token": [] }])),
            _ => None,
        },
        Access::User => Some(json!([{ "user": [] }])),
        // An allowed address needs no credentials.
        Access::Monitoring => Some(json!([{}, { "key": [] }])),
        Access::Admin(_) | Access::AdminWithoutQuorum(_) => {
            let is_write = method == "post" || route.methods == Methods::AnyAsPost;
            let mut accepted =
                vec![if is_write { json!({ "session": [], "csrf": [] }) } else { json!({ "session": [] }) }];
            if SCOPES.contains(&scope_for_path(route.path)) && route.path != SET_PASSWORD {
                accepted.push(json!({ "key": [] }));
            }
            if route.path.starts_with(PRIVACYIDEA_PREFIX) {
                accepted.push(json!({ "privacyidea": [] }));
            }
            Some(accepted.into())
        }
    }
}
