//! Joins or creates a cluster, and detects when this node has been rejected or removed.
//!
//! A node with an empty data directory sends a join request to its peers, and stays passive until the cluster has
//! admitted that directory. Admission is a transaction, so two directories never share an ID, even if replies are lost.
//! A node creates a cluster only when told to, and only if none of its peers belongs to one.

use std::collections::BTreeSet;
use std::time::Duration;

use tessera_core::decide::cluster::bootstrap::Bootstrap;
use tessera_core::decide::cluster::node_registry::{
    InitNodeRegistry, RegisterNode, RegistrationStatus, nodes,
};
use tessera_core::decision::facts::Caller;
use tessera_core::record::{NodeEntry, NodesV1};
use tessera_core::secret::SecretText;
use tessera_raft::cluster::{JoinDecision, JoinRequest, JoinResponse};
use tessera_raft::concurrency::ticks::{TICK, next_tick};
use tokio::time::{Instant, sleep};

use crate::config::{AdminSection, NodeConfig};
use crate::keys::{self, KeyCheck};
use crate::membership::start_request::{self, StartRequest};
use crate::node::{Fatal, Node};

const JOIN_RETRY_INTERVAL: Duration = Duration::from_millis(150);
/// How long a bootstrapping node waits for unreachable peers, which may still be starting.
const BOOTSTRAP_PEER_TIMEOUT: Duration = Duration::from_secs(3);
/// How long a node with no configured peers waits to be contacted by an existing cluster. A leader contacts every
/// member at least once a second.
const CONTACT_WAIT: Duration = Duration::from_millis(1500);
/// Retry delay while the cluster has no leader yet.
const RETRY_DELAY: Duration = Duration::from_millis(50);
/// How often a node checks its membership while that is in doubt.
const MEMBERSHIP_CHECK_INTERVAL: Duration = Duration::from_millis(500);
/// After this long without a leader, a node asks its peers whether it is still a member.
const LEADERLESS_TIMEOUT: Duration = Duration::from_secs(3);

/// Options that control how a node with an empty data directory joins or creates a cluster.
struct JoinOptions {
    /// Create the cluster if there is none.
    bootstrap: bool,
    peers: BTreeSet<String>,
    token: Option<SecretText>,
}

impl JoinOptions {
    fn read(config: &NodeConfig) -> Result<Self, String> {
        let request = StartRequest::read(&config.node.data_dir).map_err(|error| error.to_string())?;
        let mut peers = config.peer_addresses();
        let bootstrap = config.cluster.bootstrap || request == Some(StartRequest::Init);
        let mut token = None;
        if let Some(StartRequest::Join { peers: more, token: given }) = request {
            peers.extend(more);
            token = Some(given);
        }
        if token.is_none()
            && let Some(configured) = &config.cluster.join_token
        {
            token = Some(
                configured.read().map_err(|problem| format!("failed to read the join token: {problem}"))?,
            );
        }
        peers.remove(&config.cluster.advertised_address);
        Ok(Self { bootstrap, peers, token })
    }
}

/// Joins or creates the cluster. Returns on success or on a fatal error.
pub(crate) async fn join_or_bootstrap(node: Node) {
    if let Err(error) = node.store().resume_cluster_creation().await {
        return node.fail(Fatal::NotAdmitted(error.to_string()));
    }
    // Clear any join rejection that was recorded during an earlier startup.
    let _ = start_request::record_refusal(&node.config().node.data_dir, None);
    let start = Instant::now();
    let mut last_logged = String::new();
    while !node.store().is_admitted() {
        let options = match JoinOptions::read(node.config()) {
            Ok(options) => options,
            Err(problem) => return node.fail(Fatal::NotAdmitted(problem)),
        };
        let outcome = request_join(&node, &options).await;
        let should_bootstrap = options.bootstrap && may_bootstrap(&node, &options, &outcome, start);
        match outcome {
            JoinResponse::Refused(reason) => return stop_on_rejection(&node, reason),
            // Being contacted by a cluster indicates a wiped node only if this node bootstraps or has no configured
            // peers. The cluster also contacts a node that is joining normally.
            JoinResponse::NoCluster | JoinResponse::Unreachable(_)
                if (options.bootstrap || options.peers.is_empty())
                    && node.store().is_claimed_by_other_cluster() =>
            {
                return stop_on_rejection(&node, wiped_node_message(node.config().node.id));
            }
            _ if should_bootstrap => {
                tracing::info!(node.id = node.config().node.id, "creating a new cluster");
                if let Err(error) = node.store().create_cluster().await {
                    return node.fail(Fatal::NotAdmitted(error.to_string()));
                }
            }
            JoinResponse::Admitted(_) => {
                tracing::info!(node.id = node.config().node.id, "admitted to the cluster");
            }
            JoinResponse::NoCluster | JoinResponse::Unreachable(_) | JoinResponse::TryAgain => {
                let text = waiting_message(&options, &outcome);
                if text != last_logged {
                    tracing::info!("{text}");
                    last_logged = text;
                }
                sleep(JOIN_RETRY_INTERVAL).await;
            }
        }
    }
    if let Err(error) = StartRequest::remove(&node.config().node.data_dir) {
        tracing::warn!(error = %error, "failed to delete the file left by `tessera cluster init` or `join`");
    }
    complete_bootstrap(&node).await;
}

/// Returns true if no cluster exists, as far as this node can tell.
fn may_bootstrap(node: &Node, options: &JoinOptions, outcome: &JoinResponse, start: Instant) -> bool {
    // A node on an ephemeral port need not wait to be contacted, because no other node can know its address.
    let unknown = node.config().cluster.listen.port() == 0;
    match outcome {
        JoinResponse::NoCluster if !options.peers.is_empty() => true,
        JoinResponse::NoCluster => unknown || start.elapsed() >= CONTACT_WAIT,
        JoinResponse::Unreachable(_) => start.elapsed() >= BOOTSTRAP_PEER_TIMEOUT,
        JoinResponse::Admitted(_) | JoinResponse::Refused(_) | JoinResponse::TryAgain => false,
    }
}

fn wiped_node_message(id: u64) -> String {
    format!(
        "node {id} has an empty data directory, but other nodes consider it a member of their cluster; it will not \
         create a second cluster and must not rejoin under its old id: run `tessera cluster replace {id}` on the \
         cluster, then join this machine with the new id"
    )
}

/// Stops the node, and saves the reason in the data directory for `tessera cluster join`.
fn stop_on_rejection(node: &Node, reason: String) {
    if let Err(error) = start_request::record_refusal(&node.config().node.data_dir, Some(&reason)) {
        tracing::debug!(error = %error, "failed to save the rejection reason");
    }
    let fatal = Fatal::NotAdmitted(reason);
    tracing::error!("{fatal}");
    node.fail(fatal);
}

fn waiting_message(options: &JoinOptions, outcome: &JoinResponse) -> String {
    if options.peers.is_empty() {
        return "waiting for `tessera cluster init` or `tessera cluster join`: no other node is configured"
            .to_owned();
    }
    if *outcome == JoinResponse::TryAgain {
        return "the cluster cannot admit this node yet; waiting".to_owned();
    }
    let peers: Vec<&str> = options.peers.iter().map(String::as_str).collect();
    format!("no cluster found yet at {}; waiting", peers.join(", "))
}

/// Sends a join request to each peer until one gives a definite answer. `NoCluster` means that all of them said so,
/// and `Unreachable` that the rest did.
async fn request_join(node: &Node, options: &JoinOptions) -> JoinResponse {
    let mut round = JoinResponse::NoCluster;
    for peer in &options.peers {
        match node.store().request_join(peer, options.token.clone()).await {
            JoinResponse::Admitted(genesis) => {
                return match node.store().admit(genesis).await {
                    Ok(()) => JoinResponse::Admitted(genesis),
                    Err(error) => JoinResponse::Refused(error.to_string()),
                };
            }
            refused @ JoinResponse::Refused(_) => return refused,
            JoinResponse::TryAgain => round = JoinResponse::TryAgain,
            JoinResponse::NoCluster => {}
            JoinResponse::Unreachable(reason) => {
                tracing::debug!(peer, reason, "peer is unreachable");
                if round == JoinResponse::NoCluster {
                    round = JoinResponse::Unreachable(reason);
                }
            }
        }
    }
    round
}

fn own_registration(node: &Node) -> RegisterNode {
    let address = node.store().advertised_member();
    RegisterNode {
        node: node.config().node.id,
        incarnation: node.store().incarnation(),
        token: None,
        raft_addr: address.raft_addr.clone(),
        api_url: address.api_url.clone(),
    }
}

/// Writes the cluster's initial state unless it exists. Runs on the founding node and retries until it succeeds.
async fn complete_bootstrap(node: &Node) {
    if !node.store().is_founder() {
        return;
    }
    let own = node.config().node.id;
    let others = node.config().members.iter().map(|member| member.id).filter(|id| *id != own);
    let init_registry =
        InitNodeRegistry { bootstrap_node: own_registration(node), expected: others.collect() };
    let caller = Caller { action: "bootstrap".to_owned(), ..Caller::default() };
    // Write the node list first, so that the other nodes can start joining.
    while nodes(&*node.store().view()) == <_>::default() {
        if let Err(error) = node.run(init_registry.clone(), caller.clone()).await {
            tracing::debug!(error = %error, "the cluster is not available yet");
            sleep(RETRY_DELAY).await;
        }
    }
    while keys::check(&*node.store().view(), &node.keyring()) == KeyCheck::Unknown {
        let level = Some(node.store().status().supported_level);
        let site_name = Some(site_name(&own_registration(node).api_url));
        let AdminSection { first, is_development, .. } = node.config().admin.clone();
        let request = Bootstrap { admin: first, level, site_name, is_development };
        match node.run(request, caller.clone()).await {
            Ok(Ok(_)) => return tracing::info!("cluster bootstrap complete"),
            Ok(Err(refusal)) => {
                tracing::error!(error = %refusal, "cluster bootstrap was rejected");
                return;
            }
            Err(error) => tracing::debug!(error = %error, "the cluster is not available yet"),
        }
        sleep(RETRY_DELAY).await;
    }
}

/// Returns the default name that authenticator apps show: the nodes' public domain, or else the product name.
fn site_name(url: &str) -> String {
    const PRIVATE_TLDS: [&str; 5] = ["svc", "local", "internal", "localdomain", "lan"];
    let host = url.split("://").last().unwrap_or_default().split([':', '/']).next().unwrap_or_default();
    let domain = host.split_once('.').map_or("", |(_, domain)| domain);
    match domain.rsplit_once('.') {
        // Public suffixes such as `co.uk` do not identify a site.
        Some((first, last)) if first.len() <= 3 && last.len() == 2 => host.to_owned(),
        Some((_, last)) if last.parse::<u8>().is_err() && !PRIVATE_TLDS.contains(&last) => domain.to_owned(),
        Some(_) | None => "Tessera".to_owned(),
    }
}

/// Handles join requests from other nodes.
pub(crate) async fn serve_join_requests(node: Node) {
    let Some(mut requests) = node.store().take_join_requests() else { return };
    while let Some(request) = requests.recv().await {
        let node = node.clone();
        tokio::spawn(async move {
            let decision = decide(&node, &request).await;
            if let JoinDecision::Refused(reason) = &decision {
                tracing::warn!(node.id = request.node, reason, "rejected a join request");
            }
            request.respond(decision);
        });
    }
}

async fn decide(node: &Node, request: &JoinRequest) -> JoinDecision {
    // An existing member that is only confirming its membership needs no transaction.
    let Ok(state) = node.store().barrier().await else { return JoinDecision::TryAgain };
    let record = nodes(&*state);
    if *record == NodesV1::default() {
        return JoinDecision::TryAgain;
    }
    if request.is_foreign {
        return decide_foreign(&record, request.node);
    }
    if let Some(NodeEntry::Member(member)) = record.nodes.get(&request.node)
        && member.incarnation == request.incarnation
        && *member.raft_addr == *request.member.raft_addr
        && *member.api_url == *request.member.api_url
    {
        return JoinDecision::Admitted;
    }
    let register = RegisterNode {
        node: request.node,
        incarnation: request.incarnation,
        token: request.token.clone(),
        raft_addr: request.member.raft_addr.clone(),
        api_url: request.member.api_url.clone(),
    };
    let caller = Caller {
        action: "cluster/join".to_owned(),
        client: request.member.raft_addr.clone(),
        ..Caller::default()
    };
    match node.run(register, caller).await {
        Ok(Ok(RegistrationStatus::Member)) => JoinDecision::Admitted,
        Ok(Err(refusal)) => JoinDecision::Refused(refusal.to_string()),
        Ok(Ok(RegistrationStatus::RetryLater)) | Err(_) => JoinDecision::TryAgain,
    }
}

/// A refusal stops the node that asked, so old nodes must not give one to the members of a recovered cluster.
fn decide_foreign(registry: &NodesV1, id: u64) -> JoinDecision {
    // A recovery registers the survivor and retires the others in one transaction.
    let is_survivor = |entry: &NodeEntry| {
        matches!(entry, NodeEntry::Member(member)
            if member.first && registry.nodes.get(&id) == Some(&NodeEntry::Retired(member.joined_at)))
    };
    if !registry.nodes.values().any(is_survivor) {
        return JoinDecision::TryAgain;
    }
    JoinDecision::Refused(format!(
        "the cluster was recovered without node {id}; move its data aside, and join this machine as a new node"
    ))
}

/// Marks the data directory as removed once this node is no longer a voter. Until then, the cluster may need this
/// node's data to complete the removal.
pub(crate) fn record_removal(node: &Node) {
    let (own_id, store) = (node.config().node.id, node.store());
    let is_retired = matches!(nodes(&*store.view()).nodes.get(&own_id), Some(NodeEntry::Retired(_)));
    if is_retired
        && !store.status().voters.contains(&own_id)
        && let Err(error) = start_request::record_removal(&node.config().node.data_dir)
    {
        tracing::warn!(%error, "failed to mark the data directory as removed");
    }
}

/// Stops the node if it has been removed, and notifies the cluster if its address has changed.
pub(crate) async fn watch_membership(node: Node) {
    let own = node.config().node.id;
    let (mut leader_seen_at, mut is_settled) = (Instant::now(), false);
    loop {
        next_tick(if is_settled { TICK } else { MEMBERSHIP_CHECK_INTERVAL }).await;
        let store = node.store();
        if !store.is_admitted() {
            continue;
        }
        let status = store.status();
        if store.is_founder() && status.members.len() == 1 && store.is_claimed_by_other_cluster() {
            return stop_on_rejection(&node, wiped_node_message(own));
        }
        if status.leader.is_some() && status.has_quorum {
            leader_seen_at = Instant::now();
        }
        let leaderless = leader_seen_at.elapsed() >= LEADERLESS_TIMEOUT;
        let registry = nodes(&*store.view());
        let entry = registry.nodes.get(&own);
        is_settled =
            status.has_quorum && status.members.len() > 1 && matches!(entry, Some(NodeEntry::Member(_)));
        match entry {
            Some(NodeEntry::Retired(_)) if leaderless || !status.voters.contains(&own) => {
                tracing::info!("{}", Fatal::Removed);
                record_removal(&node);
                return node.fail(Fatal::Removed);
            }
            Some(NodeEntry::Member(member))
                if !leaderless
                    && (*member.raft_addr != *store.advertised_member().raft_addr
                        || *member.api_url != *store.advertised_member().api_url) =>
            {
                if let Ok(Err(refusal)) = node.run_internal("cluster/join", own_registration(&node)).await {
                    return node.fail(Fatal::NotAdmitted(refusal.to_string()));
                }
            }
            _ => {}
        }
        if leaderless {
            if let Some(refused) = check_membership(&node).await {
                tracing::error!("{refused}");
                return node.fail(refused);
            }
            leader_seen_at = Instant::now();
        }
    }
}

/// Asks the peers whether this node is still a member. Returns an error if it is not.
async fn check_membership(node: &Node) -> Option<Fatal> {
    let own = node.config().node.id;
    let configured = node.config().peer_addresses();
    let known = node.store().status().members.into_iter().filter(|(id, _)| *id != own);
    let peers: BTreeSet<String> = known.map(|(_, member)| member.raft_addr).chain(configured).collect();
    for peer in peers {
        match node.store().request_join(&peer, None).await {
            JoinResponse::Refused(text) => return Some(Fatal::NotAdmitted(text)),
            JoinResponse::Admitted(_) => return None,
            JoinResponse::NoCluster | JoinResponse::TryAgain | JoinResponse::Unreachable(_) => {}
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn new_cluster_is_named_after_its_domain() {
        for (url, name) in [
            ("https://otp1.example.com:7480", "example.com"),
            ("https://otp.vpn.example.org/x", "vpn.example.org"),
            ("http://example.com", "Tessera"),
            ("https://example.co.uk", "example.co.uk"),
            ("https://otp.example.co.uk", "example.co.uk"),
            ("http://127.0.0.1:7480", "Tessera"),
            ("http://[2001:db8::1]:7480", "Tessera"),
            ("http://otp1:7480", "Tessera"),
            ("https://login-0.login.otp.svc:7480", "Tessera"),
            ("https://login-0.login.otp.svc.cluster.local:7480", "Tessera"),
        ] {
            assert_eq!(site_name(url), name, "{url}");
        }
    }
}
