//! `tessera setup` on the first machine.

use std::net::Ipv4Addr;
use std::time::Duration;

use anyhow::Context as _;
use clap::{Args, value_parser};
use tessera_core::decide::admins::local_accounts::{PASSWORD_LENGTH_MIN, validate_password};
use tessera_core::decide::cluster::setup_token::IssueSetupToken;
use tessera_core::facts::Caller;
use tessera_core::secret::SecretText;
use tessera_node::config::Renewal;
use tessera_node::keys::{ClusterKeys, StoredKeys};
use tessera_node::setup_token::SetupToken;
use tessera_node::{Node, NodeConfig, tls};

use super::finish::{ADMIN, NewNode};
use super::installation::{ClusterSettings, Installation};
use super::interruption::InterruptSignals;
use super::machine::{HOST_PROMPT, MachineOptions, RADIUS_PORT, parse_host};
use super::token::Invitation;
use crate::command::connection::{self, Connection};
use crate::command::prompt;
use crate::exit::UsageError;
use crate::output;

const BOOTSTRAP_TIMEOUT: Duration = Duration::from_secs(120);
const POLL_INTERVAL: Duration = Duration::from_millis(50);

#[derive(Args, Debug)]
pub(super) struct Create {
    #[command(flatten)]
    machine: MachineOptions,
    /// File with the password for the administrator `admin`; `-` reads it from standard input
    #[arg(long, value_name = "FILE")]
    admin_password_file: Option<String>,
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

impl Create {
    pub(super) fn run(self, connection: &Connection) -> anyhow::Result<()> {
        let mut installation = Installation::new(&self.machine)?;
        let host_name = std::fs::read_to_string("/proc/sys/kernel/hostname").unwrap_or_default();
        let host =
            prompt::value_or_prompt(self.machine.host.clone(), "--host", HOST_PROMPT, host_name.trim())?;
        let machine = self.machine.resolve(&host, || {
            let question = "Serve RADIUS for VPN gateways and firewalls?";
            Ok((prompt::is_interactive() && prompt::ask_yes_no(question)?).then_some(RADIUS_PORT))
        })?;
        let password = self.password()?;
        let id = uuid::Uuid::new_v4().to_string();
        let ca = tls::new_ca(&id)?;
        let key = StoredKeys::new(ClusterKeys::generate()?, machine.key_wrap.as_ref())?;
        let cluster = ClusterSettings {
            id: &id,
            node: 1,
            key: &key,
            ca: &ca,
            aliases: &self.alias,
            certificate_lifetime: self.certificate_lifetime,
        };
        let install = async {
            let mut signals = InterruptSignals::install()?;
            installation.prepare(&machine)?;
            let config = installation.configure(&machine, &cluster)?;
            let invitations =
                self.bootstrap(config.clone(), password.clone(), &ca.certificate_pem, &mut signals).await;
            anyhow::Ok((config, invitations.context("failed to create the cluster")?))
        };
        // The runtime is dropped before the service starts. This stops every task that still has the data directory
        // open.
        let (config, invitations) = tokio::runtime::Runtime::new()?.block_on(install)?;
        let node = NewNode {
            config_file: installation.commit()?,
            config,
            invitations,
            login: Some((ADMIN.to_owned(), password)),
        };
        connection::block_on(async {
            InterruptSignals::install()?.run(node.finish(&self.machine, connection)).await
        })
    }

    fn password(&self) -> anyhow::Result<SecretText> {
        let too_short = format!("the password must have at least {PASSWORD_LENGTH_MIN} characters");
        loop {
            let input = match &self.admin_password_file {
                Some(path) => prompt::read_secret(path)?,
                None if prompt::is_interactive() => {
                    prompt::prompt_for_new_secret(&format!("New password for {ADMIN}"))?
                }
                None => return Err(UsageError("--admin-password-file is missing".to_owned()).into()),
            };
            let password = SecretText::from(input.expose());
            if validate_password("password", Some(&password)).is_ok() {
                return Ok(password);
            }
            if self.admin_password_file.is_some() {
                return Err(UsageError(too_short).into());
            }
            output::note(&too_short);
        }
    }

    /// Creates the cluster in this process, so that neither the password nor `bootstrap = true` is written to a file.
    async fn bootstrap(
        &self,
        mut config: NodeConfig,
        password: SecretText,
        ca_pem: &str,
        signals: &mut InterruptSignals,
    ) -> anyhow::Result<Vec<Invitation>> {
        config.cluster.bootstrap = true;
        config.cluster.listen = (Ipv4Addr::LOCALHOST, 0).into();
        config.admin.first = Some((ADMIN.to_owned(), password));
        let node = Node::start(config).await?;
        let result = tokio::select! {
            invitations = signals.run(self.invite(&node, ca_pem)) => invitations,
            fatal = node.wait_for_fatal_error() => Err(fatal.into()),
            () = tokio::time::sleep(BOOTSTRAP_TIMEOUT) => Err(anyhow::anyhow!("the node did not become ready")),
        };
        node.shutdown().await;
        result
    }

    async fn invite(&self, node: &Node, ca_pem: &str) -> anyhow::Result<Vec<Invitation>> {
        while node.readiness().is_err() {
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        let caller = Caller {
            action: "admins/setup-token".to_owned(),
            server: node.name().to_owned(),
            ..Caller::default()
        };
        let mut invitations = Vec::new();
        for _ in 1..self.nodes {
            let issued = node.run(IssueSetupToken::default(), caller.clone()).await??;
            invitations.push(Invitation {
                node: issued.node,
                token: SetupToken::new(issued.token, ca_pem).expose(),
                expires: issued.expires_at.seconds(),
                address: node.config().direct_http_address(),
            });
        }
        Ok(invitations)
    }
}
