//! The steps that a new cluster and a restored one share.

use std::net::Ipv4Addr;

use clap::value_parser;
use tessera_client::IssuedSetupToken;
use tessera_core::decide::cluster::node_registry::nodes;
use tessera_core::decide::cluster::setup_token::IssueSetupTokenAsOperator;
use tessera_core::decision::facts::Caller;
use tessera_node::certificates::IssuedCertificate;
use tessera_node::config::Renewal;
use tessera_node::keys::StoredKeys;
use tessera_node::membership::setup_token::SetupToken;
use tessera_node::{Node, NodeConfig};

use super::installation::ClusterSettings;
use super::interruption::InterruptSignals;
use super::machine::{HOST_PROMPT, Machine, MachineOptions, RADIUS_PORT, parse_host};
use crate::command::prelude::*;
use crate::command::prompt;

pub(super) const INVITE_ACTION: &str = "admins/setup-token";
const READY_TIMEOUT: Duration = Duration::from_secs(120);
const POLL_INTERVAL: Duration = Duration::from_millis(50);

#[derive(Args, Debug)]
pub(super) struct ClusterOptions {
    /// Planned number of nodes; a join command is printed for each of the others
    #[arg(long, value_name = "NUMBER", default_value_t = 3, value_parser = value_parser!(u8).range(1..=9))]
    nodes: u8,
    /// Additional name for the certificates of all nodes, such as a load balancer's; may be repeated
    #[arg(long, value_name = "HOST", value_parser = parse_host)]
    alias: Vec<String>,
    /// Lifetime of node certificates in seconds; a certificate is renewed after half of its lifetime
    ///
    /// Below 60 days, expiry warnings appear before each renewal.
    #[arg(long, value_name = "SECONDS", default_value_t = Renewal::DEFAULT_LIFETIME_SECONDS)]
    #[arg(value_parser = value_parser!(u64).range(Renewal::LIFETIME_SECONDS))]
    certificate_lifetime: u64,
}

impl ClusterOptions {
    pub(super) fn settings<'a>(
        &'a self,
        id: &'a str,
        key: &'a StoredKeys,
        ca: &'a IssuedCertificate,
    ) -> ClusterSettings<'a> {
        ClusterSettings {
            id,
            node: 1,
            key,
            ca,
            aliases: &self.alias,
            certificate_lifetime: self.certificate_lifetime,
            shared_http: "",
        }
    }

    /// Issues a setup token for each of the other nodes.
    pub(super) async fn invite(
        &self,
        node: &Node,
        caller: Caller,
        ca: &IssuedCertificate,
    ) -> anyhow::Result<Vec<IssuedSetupToken>> {
        let mut invitations = Vec::new();
        for _ in 1..self.nodes {
            let issued = node.run(IssueSetupTokenAsOperator, caller.clone()).await??;
            invitations.push(IssuedSetupToken {
                node: issued.node,
                token: Secret::new(SetupToken::new(issued.token, &ca.certificate_pem).expose()),
                expires: issued.expires_at.seconds(),
                address: node.config().direct_http_address(),
            });
        }
        Ok(invitations)
    }
}

/// Asks for the settings of this machine that the options leave open.
pub(super) fn resolve_machine(options: &MachineOptions) -> anyhow::Result<Machine> {
    let host_name = std::fs::read_to_string("/proc/sys/kernel/hostname").unwrap_or_default();
    let host = prompt::value_or_prompt(options.host.clone(), "--host", HOST_PROMPT, host_name.trim())?;
    options.resolve(&host, || {
        let question = "Serve RADIUS for VPN gateways and firewalls?";
        Ok((prompt::is_interactive() && prompt::ask_yes_no(question)?).then_some(RADIUS_PORT))
    })
}

/// Starts the node in this process, out of reach of other machines, and runs `work` once it is ready.
///
/// Drop the runtime before the service starts. This stops every task that still has the data directory open.
pub(super) async fn with_node<T>(
    mut config: NodeConfig,
    signals: &mut InterruptSignals,
    work: impl AsyncFnOnce(&Node) -> anyhow::Result<T>,
) -> anyhow::Result<T> {
    config.cluster.listen = (Ipv4Addr::LOCALHOST, 0).into();
    let node = Node::start(config).await?;
    let when_ready = async {
        while node.readiness().is_err() || nodes(&*node.store().view()).nodes.is_empty() {
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        work(&node).await
    };
    let result = tokio::select! {
        result = signals.run(when_ready) => result,
        fatal = node.wait_for_fatal_error() => Err(fatal.into()),
        () = tokio::time::sleep(READY_TIMEOUT) => Err(anyhow::anyhow!("the node did not become ready")),
    };
    node.shutdown().await;
    result
}
