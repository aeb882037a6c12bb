//! `/admins/keys`: API keys.

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{self, Reply};
use tessera_core::decide::admins::api_key::ListApiKeys;
use tessera_core::time::UnixMillis;
use tessera_proto as proto;

pub(crate) async fn list(call: Call, _: proto::ListApiKeys) -> Result<Vec<proto::ApiKey>, Failure> {
    let keys = call.run(ListApiKeys).await?;
    let summaries = keys.iter().map(|(name, key)| proto::ApiKey {
        name: name.to_string(),
        scopes: key.scopes.iter().map(ToString::to_string).collect(),
        created: key.created_at.seconds(),
        created_by: key.created_by.to_string(),
        expires: key.expires_at.map(UnixMillis::seconds),
        invalidated: key.is_invalidated(),
    });
    Ok(summaries.collect())
}

pub(crate) async fn revoke(call: Call, request: proto::RevokeApiKey) -> Result<Reply, Failure> {
    let is_found = call.run(request).await?;
    Ok(reply::value_or_not_found(is_found, is_found, "API key", "name"))
}
