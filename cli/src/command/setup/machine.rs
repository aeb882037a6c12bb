//! Command-line options and prompts that are used both to set up the first machine and to join further machines.

use std::collections::BTreeSet;
use std::net::{TcpListener, ToSocketAddrs as _, UdpSocket};

use clap::value_parser;
use tessera_node::certificates::{self, ServerTls};
use tessera_node::config::wildcard_address;
use tessera_node::keys::key_wrap::KeyWrap;

use crate::command::prelude::*;
use crate::command::{key_wrap, prompt};
use crate::exit::UsageError;

pub(super) const HTTP_PORT: u16 = 7480;
pub(super) const CLUSTER_PORT: u16 = 7580;
pub(super) const RADIUS_PORT: u16 = 1812;
pub(super) const HOST_PROMPT: &str = "Name or address that nodes and clients use to reach this machine";

#[derive(Args, Debug)]
pub(super) struct MachineOptions {
    /// Name or IP address at which nodes and clients reach this machine
    ///
    /// When joining, the default is the replaced node's name or this machine's fully qualified name, if the cluster
    /// resolves it to this machine. Otherwise it is the IP address on the route to the cluster.
    #[arg(long, value_name = "HOST", value_parser = parse_host)]
    pub(super) host: Option<String>,
    /// Port for HTTPS
    ///
    /// The systemd service cannot use ports below 1024.
    #[arg(long, value_name = "PORT", default_value_t = HTTP_PORT, value_parser = value_parser!(u16).range(1..))]
    http_port: u16,
    /// Port for traffic between nodes
    #[arg(long, value_name = "PORT", default_value_t = CLUSTER_PORT, value_parser = value_parser!(u16).range(1..))]
    cluster_port: u16,
    /// Serve RADIUS on UDP port 1812
    #[arg(long)]
    radius: bool,
    /// Serve RADIUS on this UDP port
    #[arg(long, value_name = "PORT", value_parser = value_parser!(u16).range(1..))]
    radius_port: Option<u16>,
    /// Do not serve RADIUS
    #[arg(long, conflicts_with_all = ["radius", "radius_port"])]
    no_radius: bool,
    /// Certificate chain for HTTPS [default: a certificate from the cluster's CA]
    #[arg(long, value_name = "FILE", requires = "https_key")]
    https_certificate: Option<PathBuf>,
    /// Private key for --https-certificate
    #[arg(long, value_name = "FILE", requires = "https_certificate")]
    https_key: Option<PathBuf>,
    /// Protect the cluster key with the HSM or command in this file's `[key_wrap]` section
    #[arg(long, value_name = "FILE")]
    key_wrap: Option<PathBuf>,
    /// Keep configuration and data in this directory, and do not use the systemd service
    ///
    /// Needs neither root nor the package. Prints the command that starts the node.
    #[arg(long, value_name = "DIR")]
    pub(super) dir: Option<PathBuf>,
    /// Do not enable and start the systemd service
    ///
    /// Start a joining node within an hour.
    #[arg(long)]
    pub(super) no_start: bool,
}

/// The validated settings of this machine.
pub(super) struct Machine {
    /// The cluster address as `host:port`.
    pub(super) advertise_address: String,
    /// This machine's other names and addresses, for its certificate.
    pub(super) other_hosts: BTreeSet<String>,
    pub(super) http_port: u16,
    pub(super) cluster_port: u16,
    pub(super) radius_port: Option<u16>,
    /// The HTTPS certificate supplied by the operator, if any.
    pub(super) https: Option<ServerTls>,
    pub(super) key_wrap: Option<KeyWrap>,
}

pub(super) fn parse_host(text: &str) -> Result<String, UsageError> {
    let host = text.trim_matches(['[', ']']);
    if !certificates::is_host(host) {
        return Err(UsageError(format!("'{text}' is neither a host name nor an IP address")));
    }
    Ok(host.to_ascii_lowercase())
}

pub(super) fn key_wrap_missing() -> UsageError {
    UsageError("the cluster key is wrapped by an HSM or KMS; pass its settings with --key-wrap".to_owned())
}

pub(super) fn host_and_port(host: &str, port: u16) -> String {
    if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") }
}

impl MachineOptions {
    /// Asks the remaining questions and checks that a node can run with the answers.
    pub(super) fn resolve(
        &self,
        host: &str,
        default_radius_port: impl FnOnce() -> anyhow::Result<Option<u16>>,
    ) -> anyhow::Result<Machine> {
        let advertise = host_and_port(&parse_host(host)?, self.cluster_port);
        let mut addresses =
            advertise.to_socket_addrs().with_context(|| format!("failed to resolve {host}"))?;
        anyhow::ensure!(
            addresses.all(|address| !address.ip().is_unspecified()),
            "other nodes cannot connect to {host}"
        );
        let radius_port = match self.radius_port.or(self.radius.then_some(RADIUS_PORT)) {
            None if !self.no_radius => default_radius_port()?,
            port => port,
        };
        self.check_ports(radius_port)?;
        let Self { http_port, cluster_port, .. } = *self;
        Ok(Machine {
            advertise_address: advertise,
            other_hosts: BTreeSet::new(),
            http_port,
            cluster_port,
            radius_port,
            https: self.load_https_certificate()?,
            key_wrap: self.key_wrap.as_deref().map(key_wrap::load).transpose()?,
        })
    }

    fn check_ports(&self, radius_port: Option<u16>) -> anyhow::Result<()> {
        let mut ports = [self.http_port, self.cluster_port].into_iter().chain(radius_port);
        anyhow::ensure!(
            self.dir.is_some() || self.no_start || ports.all(|port| port >= 1024),
            "the service is not allowed to use ports below 1024; choose another port, or pass --no-start and \
             adapt the unit"
        );
        let bind = |port| {
            TcpListener::bind(wildcard_address(port)).context(format!("cannot listen on TCP port {port}"))
        };
        let _listeners = (bind(self.http_port)?, bind(self.cluster_port)?);
        if let Some(port) = radius_port {
            UdpSocket::bind(wildcard_address(port)).context(format!("cannot listen on UDP port {port}"))?;
        }
        Ok(())
    }

    fn load_https_certificate(&self) -> anyhow::Result<Option<ServerTls>> {
        const QUESTION: &str = "Use your own HTTPS certificate instead of a generated one?";
        let (certificate, key) = match self.https_certificate.clone().zip(self.https_key.clone()) {
            Some(files) => files,
            // Do not prompt if `--host` was given, so that a script running in a terminal is not blocked waiting for
            // input.
            None if self.host.is_none() && prompt::is_interactive() && prompt::ask_yes_no(QUESTION)? => (
                prompt::ask("Certificate chain file", "")?.into(),
                prompt::ask("Private key file", "")?.into(),
            ),
            None => return Ok(None),
        };
        Ok(Some(certificates::load_server(&certificate, &key)?))
    }
}
