//! `/admins/keys`: API keys.

use tessera_api_http::call::Call;
use tessera_api_http::endpoint_doc::{Doc, List, Number, Text, optional, required, value};
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{self, Reply};
use tessera_core::decide::admins::api_key::{CreateApiKey, ListApiKeys, RevokeApiKey};
use tessera_core::time::UnixMillis;
use tessera_proto as proto;

pub(crate) const LIST: Doc = Doc::new("Lists the API keys.", &[value::<Vec<proto::ApiKey>>()]);

pub(crate) async fn list(call: Call) -> Result<Reply, Failure> {
    let keys = call.run(ListApiKeys).await?;
    let summaries = keys.iter().map(|(name, key)| proto::ApiKey {
        name: name.to_string(),
        scopes: key.scopes.iter().map(ToString::to_string).collect(),
        created: key.created_at.seconds(),
        created_by: key.created_by.to_string(),
        expires: key.expires_at.map(UnixMillis::seconds),
        invalidated: key.is_invalidated(),
    });
    Ok(reply::value(summaries.collect::<Vec<_>>()))
}

pub(crate) const CREATE: Doc = Doc::new("Creates an API key.", &[value::<proto::NewApiKey>()])
    .notes(
        "Send the key as `Authorization: Bearer <key>`. No login or CSRF token is needed. The key is \
         shown only once.\n\n\
         A scope is the first segment of a path: `admin`, `audit`, `cluster`, `gettoken`, `maintenance`, \
         `manage`, `monitoring`, `reporting`, `system` or `tools`. With `:read`, it covers only \
         endpoints that accept GET. `/api/v2` endpoints use the scope of their older equivalent, and \
         `/metrics` uses `monitoring`. The scope `backup` covers only `/cluster/backup` and \
         `/cluster/backup/verified`.",
    )
    .with_params(&[&[
        required("name", Text, "key name, as used in policies and the audit log"),
        required(
            "scope",
            List,
            "scopes such as `admin` or `system`, as a list or comma-separated; append `:read` for read-only",
        ),
        optional("lifetime", Number, "lifetime in seconds; unlimited if omitted"),
    ]]);

pub(crate) async fn create(call: Call) -> Result<Reply, Failure> {
    let params = &call.params;
    let lifetime = params.number("lifetime")?;
    let request = CreateApiKey { name: params.get_owned("name"), scopes: params.list("scope"), lifetime };
    let new = call.run(request).await?;
    Ok(reply::value(proto::NewApiKey {
        key: new.key.expose().into(),
        expires: new.expires_at.map(UnixMillis::seconds),
    }))
}

pub(crate) const REVOKE: Doc =
    Doc::new("Revokes an API key. Returns `false` if it does not exist.", &[value::<bool>()])
        .with_params(&[&[required("name", Text, "key name")]]);

pub(crate) async fn revoke(call: Call) -> Result<Reply, Failure> {
    let is_found = call.run(RevokeApiKey { name: call.params.get_owned("name") }).await?;
    Ok(reply::value_or_not_found(is_found, is_found, "API key", "name"))
}
