//! The endpoints behind `tessera setup token` and `tessera setup join`.

use std::collections::BTreeMap;

use tessera_api_http::params::filled;
use tessera_core::decide::cluster::node_registry::InviteNode;
use tessera_core::decide::cluster::setup_token::{IssueSetupToken, RedeemSetupToken};
use tessera_node::certificates::{self, IssuedCertificate};
use tessera_node::config::{NodeConfig, Renewal};
use tessera_node::keys::StoredKeys;
use tessera_node::membership::host_names;
use tessera_node::membership::setup_token::SetupToken;
use tessera_proto as proto;

use crate::prelude::*;

/// Logs the cause instead of returning it, because it contains file paths that anonymous callers must not see.
fn key_read_error(error: impl std::error::Error) -> Refusal {
    tracing::error!(%error, "failed to read the keys for a new node");
    Refusal::Internal("the node failed to read its keys; see its log".into())
}

fn load_ca(config: &NodeConfig) -> Result<(IssuedCertificate, &Renewal), Refusal> {
    let (Some(renewal), Some(_)) = (&config.cluster.renewal, &config.http.tls) else {
        let problem =
            "setup tokens need a node with HTTPS and cluster.ca_key_file; use `tessera cluster token`";
        return Err(Refusal::Conflict(problem.into()));
    };
    let ca = certificates::load_ca(&config.cluster.tls.ca, &renewal.ca_key_file).map_err(key_read_error)?;
    // The whole certificate file is sent to anonymous callers, and some tools store the key in the same file.
    if ca.certificate_pem.contains("PRIVATE KEY") {
        let problem = "setup tokens need a cluster.ca_file that contains only certificates";
        return Err(Refusal::Conflict(problem.into()));
    }
    Ok((ca, renewal))
}

pub(crate) async fn token(
    call: Call,
    request: proto::IssueSetupToken,
) -> Result<proto::IssuedSetupToken, Failure> {
    let config = call.shared.node.config();
    let proto::IssueSetupToken { replaces, lifetime: lifetime_seconds } = request;
    let (ca, _) = load_ca(config)?;
    let invitation = call.run(IssueSetupToken(InviteNode { replaces, lifetime_seconds })).await?;
    Ok(proto::IssuedSetupToken {
        node: invitation.node,
        token: proto::Secret::new(SetupToken::new(invitation.token, &ca.certificate_pem).expose()),
        expires: invitation.expires_at.seconds(),
        address: config.direct_http_address(),
    })
}

pub(crate) async fn info(call: Call, _: proto::GetSetupInfo) -> Result<proto::SetupInfo, Failure> {
    let config = call.shared.node.config();
    let (ca, _) = load_ca(config)?;
    Ok(proto::SetupInfo {
        cluster: config.cluster.id.clone(),
        ca: ca.certificate_pem,
        radius_port: config.radius.listen.map(|address| address.port()),
        key_wrapped: call.shared.node.key_wrap_method().is_some(),
    })
}

pub(crate) async fn redeem(
    call: Call,
    request: proto::RedeemSetupToken,
) -> Result<proto::SetupKeys, Failure> {
    let config = call.shared.node.config();
    // Read the CA files first, so that the setup token is not consumed if a file turns out to be unreadable.
    let (ca, renewal) = load_ca(config)?;
    let cluster_key = StoredKeys::read(&config.cluster.key_file).map_err(key_read_error)?.text();
    let node = call.run(RedeemSetupToken { token: request.secret, raft_addr: request.address }).await?;
    let replaced_name = host_names::replaced_name(&*call.shared.node.store().view(), node);
    let mut resolved = BTreeMap::new();
    for name in [replaced_name.clone(), filled(request.name)].into_iter().flatten() {
        resolved.insert(name.clone(), host_names::resolve(&name).await);
    }
    let members = call.shared.node.store().status().members;
    Ok(proto::SetupKeys {
        node,
        cluster_key: cluster_key.as_str().into(),
        ca_key: ca.private_key_pem.as_str().into(),
        peers: members.into_values().map(|member| member.raft_addr).collect(),
        certificate_aliases: renewal.aliases.clone(),
        certificate_lifetime_seconds: renewal.lifetime.as_secs(),
        shared_http: config.http.shared_lines(),
        names: proto::ClusterNames { replaced_name, resolved },
    })
}
