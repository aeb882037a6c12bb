//! `GET /audit/key`: the public key for verifying audit log signatures. Requires permission to view the audit log.

use schemars::JsonSchema;
use serde::Serialize;
use tessera_api_http::call::Call;
use tessera_api_http::endpoint_doc::{Doc, value};
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{self, Reply};
use tessera_core::decide::admins::audit_access::ViewAudit;

#[derive(Serialize, JsonSchema)]
#[schemars(rename = "AuditKey")]
struct Key {
    /// The signature algorithm, always `Ed25519`.
    algorithm: &'static str,
    /// The public key in PEM format.
    public_key: Option<String>,
}

pub(crate) const KEY: Doc =
    Doc::new("Returns the public key that verifies audit log signatures.", &[value::<Key>()]);

pub(crate) async fn key(call: Call) -> Result<Reply, Failure> {
    call.run(ViewAudit::default()).await?;
    let public_key = call.shared.node.audit_key().map(|key| key.to_pem());
    Ok(reply::value(Key { algorithm: "Ed25519", public_key }))
}
