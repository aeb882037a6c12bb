//! `tessera setup join`.

use std::net::{IpAddr, SocketAddr, TcpStream, ToSocketAddrs as _};

use tessera_client::{ClusterNames, RedeemSetupToken};
use tessera_node::certificates::IssuedCertificate;
use tessera_node::keys::key_wrap::KeyWrap;
use tessera_node::keys::{ClusterKeys, StoredKeys};
use tessera_node::membership::setup_token::SetupToken;
use tessera_node::membership::start_request::StartRequest;

use super::finish::{ADMIN, NewNode};
use super::installation::{ClusterSettings, Installation};
use super::interruption::InterruptSignals;
use super::machine::{
    HOST_PROMPT, HTTP_PORT, Machine, MachineOptions, host_and_port, key_wrap_missing, parse_host,
};
use super::own_name::LocalNames;
use super::pinned_client::PinnedClient;
use crate::command::connection::Connection;
use crate::command::prelude::*;
use crate::command::prompt;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);

#[derive(Args, Debug)]
pub(super) struct Join {
    /// HTTPS address of any node
    #[arg(value_name = "HOST[:PORT]")]
    address: String,
    /// Setup token; `-` reads it from standard input
    #[arg(long, value_name = "TOKEN")]
    token: Option<String>,
    /// File with the setup token
    #[arg(long, value_name = "FILE", conflicts_with = "token")]
    token_file: Option<String>,
    #[command(flatten)]
    machine: MachineOptions,
}

/// Tries the HSM with a throwaway key, so that a mistake does not use up the setup token.
fn check_key_wrap(wrap: Option<&KeyWrap>, is_cluster_wrapped: bool) -> anyhow::Result<()> {
    match wrap {
        None if is_cluster_wrapped => Err(key_wrap_missing().into()),
        Some(wrap) if is_cluster_wrapped && !wrap.can_wrap() => Ok(()),
        wrap => Ok(StoredKeys::new(ClusterKeys::generate()?, wrap).map(drop)?),
    }
}

/// Checks that this machine can open the cluster's key file, and returns the form in which to store it.
fn accept_key_file(text: &str, wrap: Option<&KeyWrap>) -> anyhow::Result<StoredKeys> {
    let stored = StoredKeys::parse(text)
        .map_err(|(line, problem)| anyhow::anyhow!("the cluster's key file, line {line}: {problem}"))?;
    stored.open(wrap)?;
    Ok(stored.ensure_wrapped(wrap)?)
}

/// Sets the machine's final names, and tells the operator if clients cannot use the expected one.
fn apply_names(machine: &mut Machine, local: &LocalNames, cluster: &ClusterNames) {
    let (host, other_hosts) = local.settle(cluster);
    if let Some(old) = cluster.replaced_name.as_ref().filter(|old| **old != host) {
        output::note(&format!(
            "This node is {host}. Its certificate also covers {old}, so point that name at this machine."
        ));
    } else if local.chosen.is_none() && other_hosts.is_empty() && machine.https.is_none() {
        output::note(&format!(
            "Found no host name that resolves to this machine, so clients must use the IP address {host}. To add a \
             name, list it in cluster.certificate_hosts and restart the node."
        ));
    }
    machine.advertise_address = host_and_port(&host, machine.cluster_port);
    machine.other_hosts = other_hosts;
}

impl Join {
    pub(super) async fn run(self, connection: &Connection) -> anyhow::Result<()> {
        if SetupToken::parse(&self.address).is_some() {
            return Err(usage("expected a node's address; pass the token with --token"));
        }
        let mut installation = Installation::new(&self.machine)?;
        let token = self.token()?;
        let (server, own_address) =
            self.find_route().with_context(|| format!("cannot connect to {}", self.address))?;
        let (client, info) = PinnedClient::discover(server, &token).await?;
        let mut names = LocalNames::find(self.machine.host.clone(), own_address).await;
        if names.chosen.is_none() && prompt::is_interactive() {
            let answer = parse_host(&prompt::ask(HOST_PROMPT, &names.proposal())?)?;
            names.chosen = (answer != names.proposal()).then_some(answer);
        }
        let mut machine = self.machine.resolve(&names.proposal(), || Ok(info.radius_port))?;
        check_key_wrap(machine.key_wrap.as_ref(), info.key_wrapped)?;
        let user = connection.user.as_deref().unwrap_or(ADMIN);
        let login = connection.password()?.map(|password| (user.to_owned(), password.expose().into()));
        let mut signals = InterruptSignals::install()?;
        installation.prepare(&machine)?;
        let request = RedeemSetupToken {
            secret: token.secret,
            address: machine.advertise_address.clone(),
            name: names.name.clone(),
        };
        let keys = signals.run(client.post(&request)).await.context("failed to join")?;
        let key = accept_key_file(keys.cluster_key.expose(), machine.key_wrap.as_ref())
            .context("failed to join; the next attempt needs a new setup token")?;
        apply_names(&mut machine, &names, &keys.names);
        let cluster = ClusterSettings {
            id: &info.cluster,
            node: keys.node,
            key: &key,
            ca: &IssuedCertificate {
                certificate_pem: info.ca,
                private_key_pem: keys.ca_key.expose().to_owned().into(),
            },
            aliases: &keys.certificate_aliases,
            certificate_lifetime: keys.certificate_lifetime_seconds,
            shared_http: &keys.shared_http,
        };
        let config = installation.configure(&machine, &cluster)?;
        StartRequest::Join { peers: keys.peers, token: request.secret }.write(&config.node.data_dir)?;
        let node = NewNode {
            is_new_cluster: false,
            config_file: installation.commit()?,
            config,
            invitations: Vec::new(),
            login,
        };
        signals.run(node.finish(&self.machine, connection)).await
    }

    fn token(&self) -> anyhow::Result<SetupToken> {
        let text = match (self.token.as_deref(), self.token_file.as_deref()) {
            (Some("-"), _) | (None, None | Some("-")) => prompt::secret_from_stdin("Setup token")?,
            (Some(text), _) => Secret::new(text),
            (None, Some(path)) => Secret::new(prompt::read_text(path)?),
        };
        let problem = "the setup token is malformed; copy all of it from the output of `tessera setup token`";
        SetupToken::parse(text.expose()).ok_or_else(|| usage(problem))
    }

    /// Returns the first of the node's addresses that accepts a connection, and this machine's address on that route.
    fn find_route(&self) -> anyhow::Result<(SocketAddr, IpAddr)> {
        let address = self.address.trim_start_matches("https://").trim_end_matches('/');
        let address =
            parse_host(address).map_or_else(|_| address.to_owned(), |host| host_and_port(&host, HTTP_PORT));
        let mut last_error = anyhow::anyhow!("the name has no addresses");
        for server in address.to_socket_addrs()? {
            match TcpStream::connect_timeout(&server, CONNECT_TIMEOUT) {
                Ok(stream) => return Ok((server, stream.local_addr()?.ip())),
                Err(error) => last_error = error.into(),
            }
        }
        Err(last_error)
    }
}
