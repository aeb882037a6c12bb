//! The parsed sections of the configuration file.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use tessera_core::secret::SecretText;

use super::check;
use crate::tls::TlsFiles;

/// `[node]`.
#[derive(Clone, Debug)]
pub struct NodeSection {
    /// The node's id, unique in the cluster for ever, from 1.
    pub id: u64,
    /// The file with the id, if it is given in one.
    pub id_file: Option<PathBuf>,
    /// Name in the audit trail; the host name unless given.
    pub name: String,
    /// Folder of the write-ahead log, snapshots and history.
    pub data_dir: PathBuf,
    /// Folder of the templates that e-mail providers name as `file://…`, which needs this to be set.
    pub mail_template_dir: Option<PathBuf>,
}

/// `[cluster]`.
#[derive(Clone, Debug)]
pub struct ClusterSection {
    /// The cluster's id; nodes of other clusters are refused.
    pub id: String,
    /// Where this node listens for the others.
    pub listen: SocketAddr,
    /// Where the other nodes reach this one.
    pub advertise: String,
    /// Whether this node creates the cluster if there is none yet. True on exactly one node.
    pub bootstrap: bool,
    /// Nodes of the cluster to look for at the first start, besides `members`.
    pub join: Vec<String>,
    /// The token to join with.
    pub join_token: Option<JoinToken>,
    /// The cluster key file.
    pub key_file: PathBuf,
    /// CA, certificate and private key.
    pub tls: TlsFiles,
    /// Heartbeats and elections.
    pub timing: TimingProfile,
    /// How long a request waits for the cluster.
    pub commit_timeout: Duration,
    /// A snapshot is made after this many transactions, …
    pub snapshot_transactions: u64,
    /// … or this many bytes of log.
    pub snapshot_log_bytes: u64,
    /// Threads of the replication runtime.
    pub threads: usize,
    /// Time between checkpoints, where the nodes compare their states.
    pub checkpoint_interval: Duration,
}

/// A token for joining the cluster, needed once.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum JoinToken {
    /// The token itself.
    Text(SecretText),
    /// A file that only its owner may access. It is read when needed and may be deleted afterwards.
    File(PathBuf),
}

impl JoinToken {
    /// The token.
    ///
    /// # Errors
    /// What is wrong with the file.
    pub fn read(&self) -> Result<SecretText, String> {
        match self {
            Self::Text(text) => Ok(text.clone()),
            Self::File(path) => {
                check::password(path).map_err(|problem| format!("{}: {problem}", path.display()))
            }
        }
    }
}

/// A set of times for heartbeats and elections.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TimingProfile {
    /// One data centre.
    Lan,
    /// Slow disks, or several sites.
    Wan,
}

/// `[http]`.
#[derive(Clone, Debug)]
pub struct HttpSection {
    /// Where this node listens for clients.
    pub listen: SocketAddr,
    /// The URL at which clients reach this node.
    pub url: String,
    /// Certificate chain and private key for HTTPS; plain HTTP without them.
    pub tls: Option<HttpTls>,
    /// Proxies whose `X-Forwarded-For` is believed: addresses and networks.
    pub trusted_proxies: Vec<String>,
    /// Whether connections of these proxies begin with a PROXY protocol header.
    pub proxy_protocol: bool,
    /// Threads of the HTTP runtime; 0 for one per processor.
    pub threads: usize,
    /// How long the node sends its clients elsewhere after SIGTERM before it stops accepting.
    pub drain: Duration,
    /// Parts of the web interface that are not served, by the first segment of their paths.
    pub disabled_controllers: Vec<String>,
    /// Further ways in, for clients made for other servers: `getsession`, `privacyidea`.
    pub compatibility: Vec<String>,
    /// The folder with LinOTP's self-service application, to be served instead of the portal.
    pub selfservice_dir: Option<PathBuf>,
    /// Addresses and networks that may read `/metrics` without an API key.
    pub metrics_clients: Vec<String>,
}

/// Who may read `/metrics` unless the configuration says otherwise: this machine and private networks.
///
/// Private networks are those not reachable from the Internet (RFC 1918, 6598, 4193, 3927 and 4291, 2.5.6); a
/// Prometheus next to the cluster has its address there.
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

/// The files for HTTPS.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HttpTls {
    /// The certificate chain.
    pub certificate: PathBuf,
    /// The private key.
    pub private_key: PathBuf,
}

/// `[session]`: session tokens and cookies of the web API.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SessionSection {
    /// Validity of a session token; 0 means forever (`JWT_ACCESS_TOKEN_EXPIRES`).
    pub lifetime_seconds: u64,
    /// How long after the sign-in a session ends, however often it is renewed.
    pub max_lifetime_seconds: u64,
    /// When less than this is left, a new one is sent; 0 means never (`JWT_ACCESS_TOKEN_REFRESH`).
    pub refresh_seconds: u64,
    /// Whether browsers may send the cookies over HTTPS only (`SESSION_COOKIE_SECURE`).
    pub cookie_secure: bool,
}

impl Default for SessionSection {
    fn default() -> Self {
        Self {
            lifetime_seconds: 1800,
            max_lifetime_seconds: 43_200,
            refresh_seconds: 300,
            cookie_secure: true,
        }
    }
}

/// `[limits]`: clients and users refused too often have to wait.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LimitsSection {
    /// Refused logins a minute from one client address; 0 for no limit.
    pub client_refusals: u64,
    /// Refused logins a minute of one user; 0 for no limit.
    pub user_refusals: u64,
    /// Addresses and networks of clients without any limit.
    pub trusted_clients: Vec<String>,
}

impl Default for LimitsSection {
    fn default() -> Self {
        let trusted_clients = vec!["127.0.0.0/8".to_owned(), "::1".to_owned()];
        Self { client_refusals: 600, user_refusals: 60, trusted_clients }
    }
}

/// `[admin]`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AdminSection {
    /// Login and password.
    pub first: Option<(String, SecretText)>,
}

/// `[log]`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogSection {
    /// A level, or a list of `target=level`.
    pub level: String,
    /// How lines look.
    pub format: LogFormat,
}

impl Default for LogSection {
    fn default() -> Self {
        // openraft logs every vote and heartbeat at `info`.
        Self { level: "info,openraft=warn".to_owned(), format: LogFormat::Text }
    }
}

/// How log lines look.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LogFormat {
    /// For people.
    Text,
    /// One JSON object per line.
    Json,
}

/// `[[members]]`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MemberConfig {
    /// The node's id.
    pub id: u64,
    /// Where the other nodes reach it.
    pub cluster: String,
    /// Where clients reach it.
    pub http: String,
}
