//! The node's own configuration: a TOML file with environment overrides, read once.
//!
//! Shared configuration (realms, resolvers, LinOTP's system settings) is in the replicated state instead.
//! `deploy/node.example.toml` describes every key.

mod check_files;
mod key_wrap;
mod sections;
#[doc(hidden)]
pub mod testing;
mod values;

use std::collections::BTreeSet;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, TcpListener};
use std::path::{Path, PathBuf};
use std::time::Duration;

use tessera_core::decide::admins::api_key::DeclareApiKey;
use tessera_core::decide::admins::stored_session::SESSION_SECONDS_MAX;
use tessera_core::secret::SecretText;
use tessera_core::settings::is_network;
use tessera_raft::config::{SnapshotPolicy, Timing};
use tracing::level_filters::LevelFilter;
use zeroize::Zeroizing;

pub use self::key_wrap::{KeyWrapSource, key_wrap_section};
pub use self::sections::{
    AdminSection, ClusterSection, HttpSection, HttpTls, JoinToken, LimitsSection, LogFormat, LogSection,
    MemberConfig, NodeSection, RadiusSection, Renewal, SessionSection,
};
use self::sections::{DEFAULT_DISABLED_CONTROLLER, PRIVATE_NETWORKS};
use self::values::{BaseUrl, HostPort, Reader};
pub use self::values::{Origin, Problem, env_var_name};
use crate::certificates::TlsFiles;
use crate::keys::key_wrap::KeyWrap;
use crate::keys::secret_file;

const FILE_BYTES_MAX: u64 = 1024 * 1024;

/// The parts of the web interface that can be disabled.
const CONTROLLERS: [&str; 16] = [
    "admin",
    "api",
    "audit",
    "auth",
    "gettoken",
    "healthcheck",
    "maintenance",
    "manage",
    "monitoring",
    "oidc",
    "reporting",
    "selfservice",
    "system",
    "tools",
    "userservice",
    "validate",
];

/// The allowed range for the commit timeout: long enough to outlast an election, but still bounded.
const COMMIT_TIMEOUT_MS: std::ops::RangeInclusive<u64> = 500..=60_000;

#[derive(Clone, Debug)]
pub struct NodeConfig {
    pub node: NodeSection,
    pub cluster: ClusterSection,
    /// The HSM or command that wraps the cluster key file.
    pub key_wrap: Option<KeyWrap>,
    /// `None` if the configuration did not come from a file.
    key_wrap_source: Option<KeyWrapSource>,
    pub http: HttpSection,
    pub radius: RadiusSection,
    pub session: SessionSection,
    /// Rate limits for failed logins.
    pub limits: LimitsSection,
    /// The administrator that is created when the cluster is bootstrapped.
    pub admin: AdminSection,
    pub log: LogSection,
    /// The initial members, including this node. Later membership changes are replicated.
    pub members: Vec<MemberConfig>,
}

#[derive(Debug, thiserror::Error)]
pub enum ConfigError {
    #[error(transparent)]
    File(#[from] secret_file::FileError),
    /// The configuration is invalid; lists all problems.
    #[error("{path} is invalid:{}", format_problems(.problems))]
    Problems {
        path: PathBuf,
        /// The problems, in the order in which they appear in the file.
        problems: Vec<Problem>,
    },
}

fn format_problems(problems: &[Problem]) -> String {
    problems.iter().map(|problem| format!("\n  {problem}")).collect()
}

fn read_text(path: &Path) -> Result<Zeroizing<String>, ConfigError> {
    let content = secret_file::read(path, FILE_BYTES_MAX)?;
    let text = std::str::from_utf8(&content).map_err(|_| ConfigError::Problems {
        path: path.to_owned(),
        problems: vec![Problem {
            origin: Origin::Line(1),
            key: String::new(),
            problem: "not UTF-8 text".to_owned(),
        }],
    })?;
    Ok(Zeroizing::new(text.to_owned()))
}

impl NodeConfig {
    /// Reads a configuration file and applies environment overrides (`std::env::vars()`).
    ///
    /// # Errors
    /// The error lists all problems and never contains a configured value.
    pub fn load(
        path: &Path,
        environment: impl IntoIterator<Item = (String, String)>,
    ) -> Result<Self, ConfigError> {
        let environment: Vec<_> = environment.into_iter().collect();
        let dir = path.parent().unwrap_or(Path::new("."));
        let config = Self::parse(&read_text(path)?, dir, environment.clone())
            .map_err(|problems| ConfigError::Problems { path: path.to_owned(), problems })?;
        Ok(Self { key_wrap_source: Some(KeyWrapSource::new(path, environment)), ..config })
    }

    /// Parses a configuration. Relative paths are resolved against `dir`.
    pub fn parse(
        text: &str,
        dir: &Path,
        environment: impl IntoIterator<Item = (String, String)>,
    ) -> Result<Self, Vec<Problem>> {
        // Kubernetes sets the variable to an empty string if the pod has no zone label.
        let is_set = |(name, value): &(String, String)| name != "TESSERA_NODE_ZONE" || !value.is_empty();
        let environment: Vec<_> = environment.into_iter().filter(is_set).collect();
        let mut reader = Reader::new(text, dir, &environment);
        if !reader.problems.is_empty() {
            return Err(reader.finish());
        }
        let config = Self::read(&mut reader);
        let problems = reader.finish();
        if problems.is_empty() { Ok(config) } else { Err(problems) }
    }

    fn read(reader: &mut Reader<'_>) -> Self {
        let cluster = read_cluster(reader);
        let mut config = Self {
            node: read_node(reader),
            http: read_http(reader, &cluster.advertised_address),
            cluster,
            key_wrap: key_wrap::read(reader),
            key_wrap_source: None,
            radius: RadiusSection::read(reader),
            session: read_session(reader),
            limits: read_limits(reader),
            admin: read_admin(reader),
            log: read_log(reader),
            members: read_members(reader),
        };
        config.fill_in_members(reader);
        config
    }

    /// Reads only `cluster.join` from a configuration file, or returns an empty list if the file does not exist.
    /// Other keys are skipped, because they refer to files that exist only on nodes.
    pub fn addresses(path: &Path) -> Result<Vec<String>, ConfigError> {
        let content = match secret_file::read(path, FILE_BYTES_MAX) {
            // If the directory is missing too, the path may be a typo, so report an error rather than an empty node
            // list.
            Err(error)
                if error.kind() == std::io::ErrorKind::NotFound
                    && path.parent().is_some_and(Path::is_dir) =>
            {
                return Ok(Vec::new());
            }
            content => content?,
        };
        let text = String::from_utf8_lossy(&content);
        let mut reader = Reader::new(&text, Path::new("."), &[]);
        let join = read_join_addresses(&mut reader);
        if reader.problems.is_empty() {
            return Ok(join);
        }
        Err(ConfigError::Problems { path: path.to_owned(), problems: reader.problems })
    }

    /// Returns the `host:port` of the HTTP listener itself, whereas `http.url` may point to a proxy.
    #[must_use]
    pub fn direct_http_address(&self) -> String {
        let host = self.cluster.advertised_address.rsplit_once(':').map_or("localhost", |(host, _)| host);
        format!("{host}:{}", self.http.listen.port())
    }

    /// Returns the other nodes' addresses from `members` and `cluster.join`.
    pub(crate) fn peer_addresses(&self) -> BTreeSet<String> {
        let listed = self.members.iter().map(|member| &member.cluster).chain(&self.cluster.join);
        listed.filter(|address| **address != self.cluster.advertised_address).cloned().collect()
    }

    /// Checks the member list against this node's settings. An empty list defaults to just this node.
    fn fill_in_members(&mut self, reader: &mut Reader<'_>) {
        if self.members.is_empty() {
            self.members.push(MemberConfig {
                id: self.node.id,
                cluster: self.cluster.advertised_address.clone(),
                http: self.http.url.clone(),
            });
            return;
        }
        match self.members.iter().find(|member| member.id == self.node.id) {
            None if self.node.id != 0 => reader.reject("members", "must include this node (node.id)"),
            Some(own) if own.cluster != self.cluster.advertised_address => {
                reader.reject("members", "this node's `cluster` address differs from cluster.advertise");
            }
            _ => {}
        }
        for (position, member) in self.members.iter().enumerate() {
            let mut others = self.members.iter().skip(position + 1);
            if others.any(|other| other.id == member.id || other.cluster == member.cluster) {
                reader.reject("members", "duplicate id or `cluster` address");
            }
        }
    }
}

fn read_node(reader: &mut Reader<'_>) -> NodeSection {
    let id_file = reader.take_path("node.id_file");
    let id = read_node_id(reader, id_file.as_deref());
    if id == 0 {
        reader.reject("node.id", "must be at least 1");
    }
    NodeSection {
        id,
        id_file,
        name: reader.take("node.name").unwrap_or_else(host_name),
        zone: reader.take("node.zone"),
        data_dir: reader.require_path("node.data_dir"),
        mail_template_dir: reader.take_path("node.mail_template_dir"),
    }
}

/// Reads the ID from `node.id`, or from the file written by `tessera cluster provision`.
fn read_node_id(reader: &mut Reader<'_>, id_file: Option<&Path>) -> u64 {
    let Some(path) = id_file.filter(|_| !reader.is_given("node.id")) else {
        return reader.require("node.id").unwrap_or(1);
    };
    check_files::read_node_id_file(path).unwrap_or_else(|problem| {
        reader.reject("node.id_file", problem);
        1
    })
}

fn host_name() -> String {
    let name = std::fs::read_to_string("/proc/sys/kernel/hostname").unwrap_or_default();
    let name = name.trim();
    if name.is_empty() { "localhost".to_owned() } else { name.to_owned() }
}

fn read_cluster(reader: &mut Reader<'_>) -> ClusterSection {
    let id: String = reader.require("cluster.id").unwrap_or_default();
    if !id.is_empty() && !is_uuid(&id) {
        reader.reject("cluster.id", "expected a UUID, e.g. from `uuidgen`");
    }
    let advertise = reader.require::<HostPort>("cluster.advertise").map(|address| address.0);
    let timing = reader.take_choice("cluster.timing", [("lan", Timing::default()), ("wan", Timing::WAN)]);
    let commit_timeout_ms = reader.take_in_range("cluster.commit_timeout_ms", COMMIT_TIMEOUT_MS);
    let snapshot_transactions = reader.take_in_range("cluster.snapshot_transactions", 1_000..=1_000_000_000);
    let checkpoint_seconds = reader.take_in_range("cluster.checkpoint_seconds", 1..=86_400);
    ClusterSection {
        id: id.to_ascii_lowercase(),
        listen: reader.take("cluster.listen").unwrap_or_else(|| wildcard_address(7580)),
        advertised_address: advertise.unwrap_or_default(),
        bootstrap: reader.take("cluster.bootstrap").unwrap_or(false),
        join: read_join_addresses(reader),
        join_token: read_join_token(reader),
        voters_file: reader.take_path("cluster.voters_file"),
        key_file: reader.require_path("cluster.key_file"),
        tls: TlsFiles {
            ca: reader.require_path("cluster.ca_file"),
            certificate: reader.require_path("cluster.certificate_file"),
            private_key: reader.require_path("cluster.private_key_file"),
        },
        renewal: Renewal::read(reader),
        timing: timing.unwrap_or_default(),
        commit_timeout: Duration::from_millis(commit_timeout_ms.unwrap_or(5000)),
        snapshot: SnapshotPolicy {
            transaction_threshold: snapshot_transactions.unwrap_or(200_000),
            log_bytes: reader.take_in_range("cluster.snapshot_log_mib", 1..=65_536).unwrap_or(64_u64) * MIB,
            ..SnapshotPolicy::default()
        },
        threads: reader.take_in_range("cluster.threads", 1..=64).unwrap_or(1),
        checkpoint_interval: Duration::from_secs(checkpoint_seconds.unwrap_or(300)),
    }
}

fn read_join_addresses(reader: &mut Reader<'_>) -> Vec<String> {
    let join: Vec<HostPort> = reader.take("cluster.join").unwrap_or_default();
    join.into_iter().map(|address| address.0).collect()
}

fn read_join_token(reader: &mut Reader<'_>) -> Option<JoinToken> {
    let text: Option<SecretText> = reader.take("cluster.join_token");
    let file = reader.take_path("cluster.join_token_file");
    if text.is_some() && file.is_some() {
        reader.reject("cluster.join_token_file", "conflicts with cluster.join_token");
    }
    text.map(JoinToken::Text).or(file.map(JoinToken::File))
}

const MIB: u64 = 1024 * 1024;

fn is_uuid(text: &str) -> bool {
    let groups: Vec<&str> = text.split('-').collect();
    groups.iter().map(|group| group.len()).eq([8, 4, 4, 4, 12])
        && groups.iter().all(|group| group.chars().all(|c| c.is_ascii_hexdigit()))
}

/// Returns the dual-stack wildcard address `[::]`, or `0.0.0.0` if IPv6 is unavailable or `bindv6only` is set.
#[must_use]
pub fn wildcard_address(port: u16) -> SocketAddr {
    let has_ipv6 = TcpListener::bind((Ipv6Addr::UNSPECIFIED, 0)).is_ok();
    let v6_only =
        std::fs::read_to_string("/proc/sys/net/ipv6/bindv6only").is_ok_and(|text| text.trim() == "1");
    let address =
        if has_ipv6 && !v6_only { Ipv6Addr::UNSPECIFIED.into() } else { IpAddr::from(Ipv4Addr::UNSPECIFIED) };
    SocketAddr::new(address, port)
}

fn read_http(reader: &mut Reader<'_>, advertise: &str) -> HttpSection {
    let listen: SocketAddr = reader.take("http.listen").unwrap_or_else(|| wildcard_address(7480));
    let plain = reader.take("http.plain").unwrap_or(false);
    let certificate = reader.take_path("http.certificate_file");
    let private_key = reader.take_path("http.private_key_file");
    match (&certificate, &private_key) {
        (Some(_), None) => reader.reject("http.certificate_file", "http.private_key_file is missing"),
        (None, Some(_)) => reader.reject("http.private_key_file", "http.certificate_file is missing"),
        (None, None) if !plain => reader.reject(
            "http.certificate_file",
            "is missing: set it and http.private_key_file, or set http.plain = true behind a proxy",
        ),
        _ => {}
    }
    let tls =
        certificate.zip(private_key).map(|(certificate, private_key)| HttpTls { certificate, private_key });
    let host = advertise.rsplit_once(':').map_or("localhost", |(host, _)| host);
    let scheme = if tls.is_some() { "https" } else { "http" };
    let url = reader.take::<BaseUrl>("http.url").map(|url| url.0);
    let trusted_proxies = read_networks(reader, "http.trusted_proxies").unwrap_or_default();
    let proxy_protocol = reader.take("http.proxy_protocol").unwrap_or(false);
    if proxy_protocol && trusted_proxies.is_empty() {
        reader.reject("http.proxy_protocol", "requires http.trusted_proxies to list the proxies that use it");
    }
    // `gettoken` is disabled by default, because it reveals future OTPs.
    let disabled_controllers = read_names(reader, "http.disabled_controllers", &CONTROLLERS)
        .unwrap_or_else(|| vec![DEFAULT_DISABLED_CONTROLLER.to_owned()]);
    HttpSection {
        url: url.unwrap_or_else(|| format!("{scheme}://{host}:{}", listen.port())),
        listen,
        tls,
        trusted_proxies,
        proxy_protocol,
        threads: reader.take_in_range("http.threads", 0..=1024).unwrap_or(0),
        drain_duration: Duration::from_secs(reader.take_in_range("http.drain_seconds", 0..=600).unwrap_or(3)),
        disabled_controllers,
        compatibility: read_names(reader, "http.compatibility", &["getsession", "privacyidea"])
            .unwrap_or_default(),
        selfservice_dir: reader.take_path("http.selfservice_dir"),
        metrics_clients: read_networks(reader, "http.metrics_clients")
            .unwrap_or_else(|| PRIVATE_NETWORKS.iter().map(|text| (*text).to_owned()).collect()),
    }
}

fn read_names(reader: &mut Reader<'_>, key: &str, known: &[&str]) -> Option<Vec<String>> {
    reader.take_list(
        key,
        |name| known.contains(&name),
        &format!("a list with values from: {}", known.join(", ")),
    )
}

fn read_networks(reader: &mut Reader<'_>, key: &str) -> Option<Vec<String>> {
    reader.take_list(key, is_network, "addresses and networks, such as [\"127.0.0.1\", \"10.0.0.0/8\"]")
}

fn read_session(reader: &mut Reader<'_>) -> SessionSection {
    const SECONDS_PER_YEAR: u64 = 31_536_000;
    let mut seconds = |key, limits| reader.take_in_range(key, limits);
    let session = SessionSection {
        lifetime_seconds: seconds("session.lifetime_seconds", 0..=SECONDS_PER_YEAR).unwrap_or(1800),
        max_lifetime_seconds: seconds("session.max_lifetime_seconds", 1..=SESSION_SECONDS_MAX)
            .unwrap_or(43_200),
        refresh_seconds: seconds("session.refresh_seconds", 0..=SECONDS_PER_YEAR).unwrap_or(300),
        cookie_secure: reader.take("session.cookie_secure").unwrap_or(true),
    };
    if session.lifetime_seconds != 0 && session.refresh_seconds >= session.lifetime_seconds {
        reader.reject("session.refresh_seconds", "must be less than session.lifetime_seconds");
    }
    session
}

fn read_limits(reader: &mut Reader<'_>) -> LimitsSection {
    let mut rate = |key| reader.take_in_range(key, 0..=1_000_000);
    LimitsSection {
        client_refusals: rate("limits.client_refusals").unwrap_or(600),
        user_refusals: rate("limits.user_refusals").unwrap_or(60),
        trusted_clients: read_networks(reader, "limits.trusted_clients")
            .unwrap_or_else(|| vec!["127.0.0.0/8".to_owned(), "::1".to_owned()]),
    }
}

fn read_admin(reader: &mut Reader<'_>) -> AdminSection {
    let scopes = reader.take("admin.api_key_scopes").unwrap_or_else(|| vec!["cluster".to_owned()]);
    let api_key = reader.take("admin.api_key").and_then(|key| {
        DeclareApiKey::new(&key, &scopes)
            .inspect_err(|error| reader.reject("admin.api_key", error.to_string()))
            .ok()
    });
    AdminSection { first: read_first_admin(reader), api_key, is_development: false }
}

fn read_first_admin(reader: &mut Reader<'_>) -> Option<(String, SecretText)> {
    let user: Option<String> = reader.take("admin.user");
    let password: Option<SecretText> = reader.take("admin.password");
    let from_file = reader.take_path("admin.password_file");
    if password.is_some() && from_file.is_some() {
        reader.reject("admin.password_file", "conflicts with admin.password");
    }
    let password = match (password, from_file) {
        (None, Some(path)) => Some(
            check_files::password(&path)
                .map_err(|problem| reader.reject("admin.password_file", problem))
                .ok()?,
        ),
        (password, _) => password,
    };
    if user.is_some() && password.is_none() {
        reader.reject("admin.user", "admin.password or admin.password_file is missing");
    }
    Some((user.unwrap_or_else(|| "admin".to_owned()), password?))
}

/// Returns true if `text` is a level, or a list of levels and `target=level` directives.
pub(crate) fn is_log_level(text: &str) -> bool {
    // Reject an empty string explicitly, because `LevelFilter` would parse it as the `error` level.
    let level = |text: &str| !text.is_empty() && text.parse::<LevelFilter>().is_ok();
    text.split(',').map(str::trim).all(|part| match part.split_once('=') {
        Some((target, name)) => !target.is_empty() && level(name),
        None => level(part),
    })
}

fn read_log(reader: &mut Reader<'_>) -> LogSection {
    // openraft logs every vote and heartbeat at `info`.
    let level = reader.take("log.level").unwrap_or_else(|| "info,openraft=warn".to_owned());
    if !is_log_level(&level) {
        reader.reject("log.level", "expected error, warn, info, debug, trace, or a list of target=level");
    }
    let format = reader.take_choice("log.format", [("text", LogFormat::Text), ("json", LogFormat::Json)]);
    LogSection { level, format: format.unwrap_or(LogFormat::Text) }
}

fn read_members(reader: &mut Reader<'_>) -> Vec<MemberConfig> {
    let tables = reader.take_tables("members", "id, cluster and http");
    let read_member = |table: String| {
        let id = reader.require(&format!("{table}.id"));
        let cluster = reader.require::<HostPort>(&format!("{table}.cluster"));
        let http = reader.require::<BaseUrl>(&format!("{table}.http"));
        Some(MemberConfig { id: id?, cluster: cluster?.0, http: http?.0 })
    };
    tables.into_iter().filter_map(read_member).collect()
}

#[cfg(test)]
mod tests;
