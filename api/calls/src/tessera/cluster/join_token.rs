//! `POST /cluster/token`: issues an ID and a one-time join token for a new node.

use schemars::JsonSchema;
use serde::Serialize;
use tessera_api_http::call::Call;
use tessera_api_http::endpoint_doc::{Doc, Number, optional, value};
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{self, Reply};
use tessera_core::decide::cluster::node_registry::InviteNode;

#[derive(Serialize, JsonSchema)]
#[schemars(rename = "JoinToken")]
struct Token {
    /// The new node's ID, which must appear in its certificate.
    node: u64,
    /// The join token. It is shown only once.
    token: String,
    /// Unix timestamp in seconds.
    expires: u64,
    replaces: Option<u64>,
}

pub(crate) const ISSUE_JOIN_TOKEN: Doc = Doc::new("Issues a join token for a new node.", &[value::<Token>()])
    .with_params(&[&[
        optional("replaces", Number, "the member that the new node replaces"),
        optional("lifetime", Number, "token lifetime in seconds"),
    ]])
    .notes(
        "The token is shown only once. It is valid for an hour by default, and for a week at most. Each \
         call allocates a new node ID.",
    );

pub(crate) async fn token(call: Call) -> Result<Reply, Failure> {
    let replaces = call.params.number("replaces")?;
    let request = InviteNode { replaces, lifetime_seconds: call.params.number("lifetime")? };
    let invitation = call.run(request).await?;
    Ok(reply::value(Token {
        node: invitation.node,
        token: invitation.token.expose().to_owned(),
        expires: invitation.expires_at.seconds(),
        replaces,
    }))
}
