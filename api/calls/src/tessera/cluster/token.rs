//! `POST /cluster/token`: an id and a one-time token for a new node. For administrators.

use schemars::JsonSchema;
use serde::Serialize;
use tessera_api_http::call::Call;
use tessera_api_http::describe::{Doc, ParamType, optional, value};
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{self, Reply};
use tessera_core::decide::cluster::membership::Invite;

#[derive(Serialize, JsonSchema)]
struct Token {
    /// The id of the new node, which its certificate must carry.
    node: u64,
    /// Shown only this once.
    token: String,
    /// Seconds since 1970.
    expires: u64,
    replaces: Option<u64>,
}

pub(crate) const TOKEN: Doc = Doc::new("Invites a node into the cluster.", &[value::<Token>()]).takes(&[&[
    optional("replaces", ParamType::Number, "the member whose place it takes"),
    optional("lifetime", ParamType::Number, "life time of the token in seconds"),
]]);

/// Parameters: `replaces`, the member that the new node replaces; `lifetime` of the token in seconds.
pub(crate) async fn token(call: Call) -> Result<Reply, Failure> {
    let replaces = call.params.number("replaces")?;
    let request = Invite { replaces, lifetime_seconds: call.params.number("lifetime")? };
    let invited = call.run(request).await?;
    Ok(reply::value(Token {
        node: invited.node,
        token: invited.token.expose().to_owned(),
        expires: invited.expires_at.seconds(),
        replaces,
    }))
}
