//! `POST /cluster/token`: issues an ID and a one-time join token for a new node.

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_core::decide::cluster::node_registry::InviteNode;
use tessera_proto as proto;

pub(crate) async fn token(call: Call, request: proto::IssueJoinToken) -> Result<proto::JoinToken, Failure> {
    let proto::IssueJoinToken { replaces, lifetime } = request;
    let invitation = call.run(InviteNode { replaces, lifetime_seconds: lifetime }).await?;
    Ok(proto::JoinToken {
        node: invitation.node,
        token: invitation.token,
        expires: invitation.expires_at.seconds(),
        replaces,
    })
}
