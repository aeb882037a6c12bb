//! `POST /cluster/token`: issues an ID and a one-time join token for a new node.

use tessera_api_http::call::Call;
use tessera_api_http::endpoint_doc::{Doc, Number, optional, value};
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{self, Reply};
use tessera_core::decide::cluster::node_registry::InviteNode;
use tessera_proto as proto;

pub(crate) const ISSUE_JOIN_TOKEN: Doc =
    Doc::new("Issues a join token for a new node.", &[value::<proto::JoinToken>()])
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
    Ok(reply::value(proto::JoinToken {
        node: invitation.node,
        token: invitation.token.expose().into(),
        expires: invitation.expires_at.seconds(),
        replaces,
    }))
}
