//! `/oidc/jwks`: the public keys of ID tokens.

use schemars::JsonSchema;
use serde::Serialize;
use tessera_api_http::call::Call;
use tessera_api_http::endpoint_doc::{Doc, bare_json};
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{Members, Reply};

#[derive(Serialize, JsonSchema)]
#[schemars(rename = "JsonWebKeySet")]
struct KeySet<K> {
    /// JSON Web Keys, as in RFC 7517.
    keys: Vec<K>,
}

pub(crate) const JWKS: Doc =
    Doc::new("Lists the public keys that verify ID tokens.", &[bare_json::<KeySet<Members<String>>>()])
        .notes("A node without a quorum lists the last keys that it knows of.");

pub(crate) async fn jwks(call: Call) -> Result<Reply, Failure> {
    Ok(Reply::bare_json(&KeySet { keys: call.shared.node.public_signing_keys().await? }))
}
