//! The endpoints behind `tessera setup token` and `tessera setup join`.

use std::collections::BTreeMap;
use std::net::IpAddr;

use schemars::JsonSchema;
use serde::Serialize;
use tessera_api_http::call::Call;
use tessera_api_http::endpoint_doc::{Content, Doc, Number, Secret, Text, optional, required, value};
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{self, Reply};
use tessera_core::decide::cluster::node_registry::InviteNode;
use tessera_core::decide::cluster::setup_token::{IssueSetupToken, RedeemSetupToken};
use tessera_core::decision::Refusal;
use tessera_node::certificates::{self, IssuedCertificate};
use tessera_node::config::{NodeConfig, Renewal};
use tessera_node::keys::StoredKeys;
use tessera_node::membership::host_names;
use tessera_node::membership::setup_token::SetupToken;

#[derive(Serialize, JsonSchema)]
struct IssuedSetupToken {
    /// The new node's ID.
    node: u64,
    /// The setup token. It is shown only once.
    token: String,
    /// Unix timestamp in seconds.
    expires: u64,
    /// This node's HTTPS listener, as `host:port`.
    address: String,
}

#[derive(Serialize, JsonSchema)]
struct SetupInfo<'a> {
    /// The cluster ID.
    cluster: &'a str,
    /// The CA certificate, as PEM.
    ca: &'a str,
    radius_port: Option<u16>,
    /// Whether a new node needs access to the HSM or KMS that wraps the cluster key file.
    key_wrapped: bool,
}

#[derive(Serialize, JsonSchema)]
struct SetupKeys<'a> {
    /// The new node's ID.
    node: u64,
    /// The content of the cluster key file. A wrapped file stays wrapped.
    cluster_key: &'a str,
    /// The CA's private key, as PEM.
    ca_key: &'a str,
    /// The members' cluster addresses.
    peers: Vec<String>,
    certificate_aliases: &'a [String],
    certificate_lifetime_seconds: u64,
    /// The keys of `[http]` that must be equal on all nodes, as lines of TOML. Defaults are left out.
    shared_http: String,
    /// The host name of the member that the new node replaces.
    replaced_name: Option<String>,
    /// The addresses to which this node resolves `replaced_name` and the parameter `name`.
    resolved: BTreeMap<String, Vec<IpAddr>>,
}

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

pub(crate) const TOKEN: Doc = Doc::new(
    "Issues a setup token, whose holder can obtain the cluster's keys.",
    &[value::<IssuedSetupToken>()],
)
.with_params(&[&[
    optional("replaces", Number, "the member that the new node replaces"),
    optional("lifetime", Number, "token lifetime in seconds"),
]])
.notes(
    "The token is valid for an hour by default, and for a day at most. It ends when its issuer is \
     removed or is no longer an Owner.",
);

pub(crate) async fn token(call: Call) -> Result<Reply, Failure> {
    let config = call.shared.node.config();
    let (replaces, lifetime_seconds) = (call.params.number("replaces")?, call.params.number("lifetime")?);
    let (ca, _) = load_ca(config)?;
    let invitation = call.run(IssueSetupToken(InviteNode { replaces, lifetime_seconds })).await?;
    Ok(reply::value(IssuedSetupToken {
        node: invitation.node,
        token: SetupToken::new(invitation.token, &ca.certificate_pem).expose(),
        expires: invitation.expires_at.seconds(),
        address: config.direct_http_address(),
    }))
}

pub(crate) const INFO: Doc = Doc::new(
    "Returns the CA certificate that setup tokens pin.",
    &[value::<SetupInfo<'static>>(), Content::Failure],
);

pub(crate) async fn info(call: Call) -> Result<Reply, Failure> {
    let config = call.shared.node.config();
    let (ca, _) = load_ca(config)?;
    let radius_port = config.radius.listen.map(|address| address.port());
    let key_wrapped = call.shared.node.key_wrap_method().is_some();
    Ok(reply::value(SetupInfo {
        cluster: &config.cluster.id,
        ca: &ca.certificate_pem,
        radius_port,
        key_wrapped,
    }))
}

pub(crate) const REDEEM: Doc = Doc::new(
    "Exchanges a single-use setup token for the cluster's keys.",
    &[value::<SetupKeys<'static>>(), Content::Failure],
)
.with_params(&[&[
    required("secret", Secret, "the part of the setup token before the dot"),
    required("address", Text, "the new node's cluster address"),
    optional("name", Text, "a host name of the new node, to be resolved"),
]]);

pub(crate) async fn redeem(mut call: Call) -> Result<Reply, Failure> {
    let token = call.params.take_secret("secret").ok_or(Refusal::MissingParameter("secret"))?;
    let raft_addr = call.params.required("address")?.to_owned();
    let config = call.shared.node.config();
    // Read the CA files first, so that the setup token is not consumed if a file turns out to be unreadable.
    let (ca, renewal) = load_ca(config)?;
    let cluster_key = StoredKeys::read(&config.cluster.key_file).map_err(key_read_error)?.text();
    let node = call.run(RedeemSetupToken { token, raft_addr }).await?;
    let replaced_name = host_names::replaced_name(&*call.shared.node.store().view(), node);
    let mut resolved = BTreeMap::new();
    for name in [replaced_name.clone(), call.params.get_owned("name")].into_iter().flatten() {
        resolved.insert(name.clone(), host_names::resolve(&name).await);
    }
    let members = call.shared.node.store().status().members;
    Ok(reply::value(SetupKeys {
        node,
        cluster_key: &cluster_key,
        ca_key: &ca.private_key_pem,
        peers: members.into_values().map(|member| member.raft_addr).collect(),
        certificate_aliases: &renewal.aliases,
        certificate_lifetime_seconds: renewal.lifetime.as_secs(),
        shared_http: config.http.shared_lines(),
        replaced_name,
        resolved,
    }))
}
