//! The parsed sections of the configuration file.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::ops::RangeInclusive;
use std::path::PathBuf;
use std::time::Duration;

use serde_json::{Value, json};
use tessera_core::decide::admins::api_key::DeclareApiKey;
use tessera_core::policy::forward_server::host_and_port;
use tessera_core::secret::SecretText;
use tessera_raft::config::{SnapshotPolicy, Timing};

use super::values::Reader;
use super::{check_files, wildcard_address};
use crate::certificates::{self, TlsFiles};

const DAY: u64 = 24 * 3600;

#[derive(Clone, Debug)]
pub struct NodeSection {
    /// Node IDs start at 1 and are never reused within a cluster.
    pub id: u64,
    /// The file that the ID is read from, if any.
    pub id_file: Option<PathBuf>,
    /// The node's name in the audit log. Defaults to the host name.
    pub name: String,
    /// The site or availability zone in which the node runs.
    pub zone: Option<String>,
    /// Directory for the write-ahead log, snapshots and history.
    pub data_dir: PathBuf,
    /// Directory for e-mail templates. Required for providers that use `file://…`.
    pub mail_template_dir: Option<PathBuf>,
}

#[derive(Clone, Debug)]
pub struct ClusterSection {
    /// The cluster ID. Nodes from other clusters are rejected.
    pub id: String,
    /// Listen address for cluster traffic.
    pub listen: SocketAddr,
    /// The address that other nodes connect to.
    pub advertised_address: String,
    /// Whether this node creates the cluster if there is none yet. True on exactly one node.
    pub bootstrap: bool,
    /// Peers to contact on the first start, in addition to `members`.
    pub join: Vec<String>,
    pub join_token: Option<JoinToken>,
    /// A file that lists the addresses of the nodes that should be voters. The file may change while the node is
    /// running.
    pub voters_file: Option<PathBuf>,
    pub key_file: PathBuf,
    /// CA, certificate and private key.
    pub tls: TlsFiles,
    /// Set if the node issues its own certificate.
    pub renewal: Option<Renewal>,
    pub timing: Timing,
    /// How long a request waits for the cluster.
    pub commit_timeout: Duration,
    pub snapshot: SnapshotPolicy,
    /// Number of worker threads for the Raft runtime.
    pub threads: usize,
    /// Time between checkpoints, where the nodes compare their states.
    pub checkpoint_interval: Duration,
}

/// A join token, which is only needed the first time the node joins the cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum JoinToken {
    Text(SecretText),
    /// A file that must be accessible only to its owner. It is read when needed and may be deleted afterwards.
    File(PathBuf),
}

impl JoinToken {
    pub fn read(&self) -> Result<SecretText, String> {
        match self {
            Self::Text(text) => Ok(text.clone()),
            Self::File(path) => {
                check_files::password(path).map_err(|problem| format!("{}: {problem}", path.display()))
            }
        }
    }
}

#[derive(Clone, Debug)]
pub struct HttpSection {
    /// Listen address for clients.
    pub listen: SocketAddr,
    /// The URL at which clients reach this node.
    pub url: String,
    /// Certificate chain and private key for HTTPS. If `None`, the node serves plain HTTP.
    pub tls: Option<HttpTls>,
    /// Addresses and networks of the proxies whose `X-Forwarded-For` header is trusted.
    pub trusted_proxies: Vec<String>,
    /// Whether connections from trusted proxies begin with a PROXY protocol header.
    pub proxy_protocol: bool,
    /// Number of HTTP worker threads; 0 means one per CPU.
    pub threads: usize,
    /// How long the node drains after SIGTERM before it stops accepting connections.
    pub drain_duration: Duration,
    /// Disabled parts of the web interface, identified by their first URL path segment.
    pub disabled_controllers: Vec<String>,
    /// Compatibility endpoints for clients written for other servers: `getsession`, `privacyidea`.
    pub compatibility: Vec<String>,
    /// The directory containing LinOTP's self-service application, to be served instead of the portal.
    pub selfservice_dir: Option<PathBuf>,
    /// Addresses and networks that may read `/metrics` without an API key.
    pub metrics_clients: Vec<String>,
}

pub(super) const DEFAULT_DISABLED_CONTROLLER: &str = "gettoken";

impl HttpSection {
    /// Returns the keys that must be equal on all nodes, because any node may get any request. A default is `None`.
    #[must_use]
    pub fn shared_keys(&self) -> [(&'static str, Option<Value>); 4] {
        let list = |entries: &[String], default: &[&str]| {
            let sorted = BTreeSet::from_iter(entries);
            sorted.iter().copied().ne(default.iter().copied()).then(|| json!(sorted))
        };
        [
            ("trusted_proxies", list(&self.trusted_proxies, &[])),
            ("proxy_protocol", self.proxy_protocol.then_some(Value::Bool(true))),
            ("compatibility", list(&self.compatibility, &[])),
            ("disabled_controllers", list(&self.disabled_controllers, &[DEFAULT_DISABLED_CONTROLLER])),
        ]
    }

    /// Returns those that are not at their default, as lines for another node's `[http]` section.
    #[must_use]
    pub fn shared_lines(&self) -> String {
        self.shared_keys()
            .into_iter()
            .filter_map(|(key, value)| Some(format!("{key} = {}\n", value?)))
            .collect()
    }
}

/// The default clients for `/metrics`: loopback and private networks.
///
/// These networks are not reachable from the Internet (RFC 1918, 6598, 4193, 3927 and 4291, 2.5.6), and a Prometheus
/// server deployed alongside the cluster is typically on one of them.
pub(super) const PRIVATE_NETWORKS: [&str; 9] = [
    "127.0.0.0/8",
    "::1",
    "10.0.0.0/8",
    "172.16.0.0/12",
    "192.168.0.0/16",
    "100.64.0.0/10",
    "169.254.0.0/16",
    "fc00::/7",
    "fe80::/10",
];

/// The HTTPS certificate and private key files.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HttpTls {
    pub certificate: PathBuf,
    pub private_key: PathBuf,
}

/// `[session]`: session tokens and cookies of the web API.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SessionSection {
    /// Validity of a session token; 0 means forever (`JWT_ACCESS_TOKEN_EXPIRES`).
    pub lifetime_seconds: u64,
    /// Maximum session lifetime from sign-in, regardless of renewals.
    pub max_lifetime_seconds: u64,
    /// Session tokens with less than this many seconds left are refreshed; 0 disables refresh
    /// (`JWT_ACCESS_TOKEN_REFRESH`).
    pub refresh_seconds: u64,
    /// Whether cookies have the `Secure` attribute (`SESSION_COOKIE_SECURE`).
    pub cookie_secure: bool,
}

/// `[limits]`: rate limits for failed logins.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LimitsSection {
    /// Failed logins per minute from one client address; 0 for no limit.
    pub client_refusals: u64,
    /// Maximum number of failed logins per minute for one user; 0 means no limit.
    pub user_refusals: u64,
    /// Client addresses and networks that are exempt from the limits.
    pub trusted_clients: Vec<String>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AdminSection {
    /// The login name and password of the initial administrator.
    pub first: Option<(String, SecretText)>,
    pub api_key: Option<DeclareApiKey>,
    /// Whether `tessera dev` has started the node. No key sets this.
    pub is_development: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogSection {
    /// A level, or a list of `target=level`.
    pub level: String,
    pub format: LogFormat,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LogFormat {
    Text,
    /// One JSON object per line.
    Json,
}

/// A `[[members]]` entry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MemberConfig {
    pub id: u64,
    /// The address for cluster traffic.
    pub cluster: String,
    /// The URL for clients.
    pub http: String,
}

/// Settings that a node uses to issue its own certificate.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Renewal {
    pub ca_key_file: PathBuf,
    /// Names and addresses for the certificate, besides the hosts in `cluster.advertise` and `http.url`.
    pub aliases: Vec<String>,
    /// Like `aliases`, but joining nodes do not copy them.
    pub own_hosts: Vec<String>,
    pub lifetime: Duration,
}

impl Renewal {
    pub const DEFAULT_LIFETIME_SECONDS: u64 = 365 * DAY;
    /// Apple's clients reject certificates that are valid for more than 825 days, and our certificates are backdated by
    /// one day.
    pub const LIFETIME_SECONDS: RangeInclusive<u64> = 20..=824 * DAY;

    pub(super) fn read(reader: &mut Reader<'_>) -> Option<Self> {
        let [aliases, own_hosts] = ["cluster.certificate_aliases", "cluster.certificate_hosts"].map(|key| {
            reader.take_list(key, certificates::is_host, "host names and IP addresses").unwrap_or_default()
        });
        let seconds = reader.take_in_range("cluster.certificate_lifetime_seconds", Self::LIFETIME_SECONDS);
        let lifetime = Duration::from_secs(seconds.unwrap_or(Self::DEFAULT_LIFETIME_SECONDS));
        Some(Self { ca_key_file: reader.take_path("cluster.ca_key_file")?, aliases, own_hosts, lifetime })
    }

    /// Returns the host names and addresses for the certificate of a node with this `host:port` and public URL.
    pub(crate) fn hosts(&self, advertise: &str, url: &str) -> Vec<String> {
        let host = advertise.rsplit_once(':').map_or(advertise, |(host, _)| host).trim_matches(['[', ']']);
        let mut hosts: Vec<_> = std::iter::once(host.to_owned())
            .chain(self.own_hosts.iter().chain(&self.aliases).cloned())
            .collect();
        let public = url.split('/').nth(2).and_then(host_and_port).map(|(host, _)| host);
        hosts.extend(public.filter(|host| certificates::is_host(host) && !hosts.contains(host)));
        hosts
    }
}

/// `[radius]`. RADIUS is off by default, because FreeRADIUS may run on the same machine.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RadiusSection {
    /// The UDP listen address for logins and accounting.
    pub listen: Option<SocketAddr>,
    /// An additional UDP listen address for accounting. It has no default, because another server may use port 1813.
    pub accounting_listen: Option<SocketAddr>,
    /// The TLS listen address, and the CA file for RADIUS client certificates.
    pub tls: Option<(SocketAddr, PathBuf)>,
}

impl RadiusSection {
    pub(super) fn read(reader: &mut Reader<'_>) -> Self {
        let (tls, ca_file) =
            (address(reader, "radius.tls_listen"), reader.take_path("radius.client_ca_file"));
        if tls.is_some() && ca_file.is_none() {
            reader.reject("radius.tls_listen", "radius.client_ca_file is missing");
        }
        let listen = address(reader, "radius.listen");
        let accounting_listen = address(reader, "radius.accounting_listen");
        if accounting_listen.is_some_and(|address| address.port() != 0 && Some(address) == listen) {
            reader.reject(
                "radius.accounting_listen",
                "must differ from radius.listen, which already serves accounting",
            );
        }
        Self { listen, accounting_listen, tls: tls.zip(ca_file) }
    }

    /// Formats the listen addresses and their transports for display.
    #[must_use]
    pub fn describe_listeners(&self) -> Vec<String> {
        let udp = self.listen.map(|address| format!("{address} (UDP)"));
        let accounting = self.accounting_listen.map(|address| format!("{address} (UDP, accounting)"));
        let tls = self.tls.as_ref().map(|(address, _)| format!("{address} (TLS)"));
        [udp, accounting, tls].into_iter().flatten().collect()
    }
}

/// Reads a listen address. A bare port such as `:1812` means all interfaces.
fn address(reader: &mut Reader<'_>, key: &str) -> Option<SocketAddr> {
    let text: String = reader.take(key)?;
    let address = match text.strip_prefix(':') {
        Some(port) => port.parse().ok().map(wildcard_address),
        None => text.parse().ok(),
    };
    if address.is_none() {
        reader.reject(
            key,
            "expected a port with an optional IP address, such as \":1812\" or \"192.0.2.1:1812\"",
        );
    }
    address
}
