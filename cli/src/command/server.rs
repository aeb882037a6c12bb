//! `tessera server`: wires up a node's components and runs it.
//!
//! Replication has its own runtime inside the store. HTTP, resolvers and password hashing share the runtime
//! created here.

mod certificates;
mod systemd;

use std::io::{self, Read as _};
use std::net::{SocketAddr, UdpSocket};

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use tessera_api::{Api, ApiSettings, Limits, Network, Radius, ServerState, Tls};
use tessera_node::certificates::load_client_cas;
use tessera_node::jobs::{certificate_renewal, restart_check};
use tessera_node::{Fatal, Node, NodeConfig, supervise, telemetry};
use tokio::net::TcpSocket;
use tokio::runtime::Builder;
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::sync::{oneshot, watch};
use tokio::task::JoinSet;

use self::certificates::ListenerCertificates;
use super::connection::{self, Connection};
use super::doctor_file;
use crate::command::prelude::*;
use crate::exit;

/// The lowest open file limit that leaves room for the log, snapshots and peer connections.
const OPEN_FILES_MIN: u64 = 256;
/// macOS reports no hard limit on open files, but rejects an unlimited soft limit.
const MACOS_OPEN_MAX: u64 = 10_240;
/// On shutdown, in-flight requests get the commit timeout plus this margin to finish.
///
/// Slow requests such as large imports may take up to [`REQUEST_TIMEOUT_FACTOR`] times the commit timeout. They are
/// aborted if they do not finish in time.
const SHUTDOWN_MARGIN: Duration = Duration::from_secs(5);
/// The minimum shutdown grace period for in-flight requests.
const SHUTDOWN_GRACE_MIN: Duration = Duration::from_secs(10);
/// The request timeout as a multiple of the commit timeout, so that the node reports a slow cluster before
/// the request times out.
const REQUEST_TIMEOUT_FACTOR: u32 = 4;
/// The listen backlog of the TCP sockets.
const BACKLOG: u32 = 1024;
const LISTENER_FAILED: &str = "the HTTP or RADIUS listener failed";

#[derive(Args, Debug)]
#[command(after_help = "Examples:\n  tessera server --config /etc/tessera/node.toml --check-config\n  \
    tessera server --config /etc/tessera/node.toml\n\n\
    Every configuration key can be set in the environment, such as TESSERA_HTTP_LISTEN for `listen` in \
    [http].\n\nSIGTERM shuts the node down gracefully: it transfers leadership, drains clients for \
    `drain_seconds` and finishes in-flight requests. SIGINT or a second SIGTERM skips the drain.\n\n\
    Under systemd, `systemctl start` waits until the node is ready, for at most five minutes after it has read its \
    log. If the node lacks a quorum or is not a voter, the command succeeds after three seconds, so that you can start \
    the next node. `systemctl status` shows why a node is not ready; scripts can use --check-ready.")]
pub(crate) struct Server {
    /// Node configuration file
    #[arg(long, value_name = "FILE")]
    config: PathBuf,
    /// Validate the configuration and the files it references, then exit
    #[arg(long)]
    check_config: bool,
    /// Check whether the running node is ready to serve requests, then exit; for health checks
    #[arg(long, conflicts_with = "check_config")]
    check_ready: bool,
    /// Stop when standard input closes, as it does when the parent process exits
    #[arg(long, hide = true)]
    stop_with_parent: bool,
    /// If this node creates the cluster, create that of `tessera dev`
    #[arg(long, hide = true)]
    dev: bool,
}

impl Server {
    pub(super) fn run(self) -> anyhow::Result<()> {
        let mut config = NodeConfig::load(&self.config, std::env::vars())?;
        config.admin.is_development = self.dev;
        if self.check_config {
            return check(&self.config, &config);
        }
        if self.check_ready {
            return connection::block_on(check_ready(config));
        }
        telemetry::start(&config.log)?;
        restrict_umask();
        raise_open_file_limit()?;
        certificate_renewal::renew_at_startup(&config);
        let mut builder = Builder::new_multi_thread();
        if config.http.threads > 0 {
            builder.worker_threads(config.http.threads);
        }
        let runtime = builder.enable_all().thread_name("tessera-http").build()?;
        let result = runtime.block_on(serve(config, self.config, self.stop_with_parent));
        // Do not wait for in-progress password hashing or user file reads.
        runtime.shutdown_background();
        result
    }
}

/// Makes new files accessible only to their owner: the Raft log, snapshots and audit log contain names and
/// addresses in plain text.
pub(super) fn restrict_umask() {
    rustix::process::umask(rustix::fs::Mode::from_raw_mode(0o077));
}

/// Raises the soft limit on open files to the hard limit. Each connection needs a descriptor, and pods and
/// shells usually default to 1024.
fn raise_open_file_limit() -> anyhow::Result<()> {
    let limit = getrlimit(Resource::Nofile);
    let current = limit.maximum.or(limit.current.map(|files| files.max(MACOS_OPEN_MAX)));
    if let Err(error) = setrlimit(Resource::Nofile, Rlimit { current, ..limit }) {
        tracing::warn!(%error, "failed to raise the open file limit");
    }
    let files = getrlimit(Resource::Nofile).current.unwrap_or(u64::MAX);
    anyhow::ensure!(
        files >= OPEN_FILES_MIN,
        "the open file limit is {files}, but a node needs at least {OPEN_FILES_MIN}; raise it with \
         `ulimit -n`"
    );
    Ok(())
}

/// Fails if a file that the configuration at `path` names is unusable.
pub(super) fn check_files(path: &Path, config: &NodeConfig) -> anyhow::Result<()> {
    let (problems, path) = (config.check_files(), path.display());
    anyhow::ensure!(problems.is_empty(), "invalid configuration in {path}:\n  {}", problems.join("\n  "));
    Ok(())
}

fn check(path: &Path, config: &NodeConfig) -> anyhow::Result<()> {
    check_files(path, config)?;
    output::line(&format!("{}: node {} of cluster {}", path.display(), config.node.id, config.cluster.id));
    output::line(&format!("clients: {} ({})", config.http.url, config.http.listen));
    for address in config.radius.describe_listeners() {
        output::line(&format!("RADIUS: {address}"));
    }
    output::line(&format!("cluster: {} ({})", config.cluster.advertised_address, config.cluster.listen));
    Ok(())
}

async fn check_ready(config: NodeConfig) -> anyhow::Result<()> {
    let mut errors = Vec::new();
    // The HTTPS certificate may be issued by the cluster CA or by a public CA.
    for ca in [Some(config.cluster.tls.ca), None] {
        let client = Connection::for_url(&config.http.url, ca).anonymous()?;
        for health in client.readyz().await {
            if health.healthy {
                output::line(&health.message);
                return Ok(());
            }
            // Any reply shows that this CA is the right one, so report the node's status rather than try the next CA.
            let Some(error) = health.error else { anyhow::bail!("{}", health.message) };
            errors.push(exit::explain_error(&error.into()));
        }
    }
    errors.dedup();
    anyhow::bail!("{}", errors.join("\nwith the public CAs: "))
}

/// Binds a port without listening, so that a conflict is reported immediately. Connections are refused until
/// the node listens, so clients fail over instead of waiting while this node replays its log.
fn bind_port(address: SocketAddr) -> io::Result<TcpSocket> {
    let socket = if address.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }?;
    // The previous process's connections may still be closing.
    socket.set_reuseaddr(true)?;
    socket.bind(address)?;
    Ok(socket)
}

/// The RADIUS sockets, bound before the node replays its log.
struct RadiusPorts {
    udp: Option<UdpSocket>,
    accounting: Option<UdpSocket>,
    tls: Option<TcpSocket>,
}

impl RadiusPorts {
    fn bind(config: &NodeConfig) -> anyhow::Result<Self> {
        let listen_error = |address| format!("cannot listen for RADIUS on {address}");
        let bind_udp = |address: SocketAddr| UdpSocket::bind(address).context(listen_error(address));
        let udp = config.radius.listen.map(bind_udp);
        let accounting = config.radius.accounting_listen.map(bind_udp);
        let tls = config
            .radius
            .tls
            .as_ref()
            .map(|(address, _)| bind_port(*address).context(listen_error(*address)));
        Ok(Self { udp: udp.transpose()?, accounting: accounting.transpose()?, tls: tls.transpose()? })
    }

    /// Hands the sockets to the RADIUS server.
    fn attach_to(
        self,
        radius: &mut Radius,
        config: &NodeConfig,
        server_tls: Option<&Tls>,
    ) -> anyhow::Result<()> {
        if let Some(socket) = self.udp {
            let address = radius.listen(socket)?;
            tracing::info!(radius.listen = %address, "listening for RADIUS");
        }
        if let Some(socket) = self.accounting {
            let address = radius.listen_accounting(socket)?;
            tracing::info!(radius.accounting_listen = %address, "listening for RADIUS accounting");
        }
        let Some((port, (address, client_cas))) = self.tls.zip(config.radius.tls.as_ref()) else {
            return Ok(());
        };
        let server_tls = server_tls.context("RADIUS over TLS needs a certificate")?;
        radius.listen_tls(port.listen(BACKLOG)?, server_tls, load_client_cas(client_cas)?)?;
        tracing::info!(radius.tls_listen = %address, "listening for RADIUS over TLS");
        Ok(())
    }
}

async fn serve(config: NodeConfig, file: PathBuf, stop_with_parent: bool) -> anyhow::Result<()> {
    let mut signals = Signals::new()?;
    let certificates = ListenerCertificates::load(&config)?;
    let https = certificates.as_ref().and_then(ListenerCertificates::for_https);
    let settings = settings(&config)?;
    let (listen, drain) = (config.http.listen, config.http.drain_duration);
    let shutdown_grace = shutdown_grace(config.cluster.commit_timeout);
    let proxies = if config.http.proxy_protocol { settings.trusted_proxies.clone() } else { Vec::new() };
    let listen_error = || format!("cannot listen on {listen}");
    let port = bind_port(listen).with_context(listen_error)?;
    let radius_ports = RadiusPorts::bind(&config)?;
    let node = Node::start(config).await?;
    let listener = port.listen(BACKLOG).with_context(listen_error)?;
    tracing::info!(node.id = node.config().node.id, http.listen = %listener.local_addr()?, "node started");
    let (router, mut radius) = tessera_api::services(Api { node: node.clone(), settings })?;
    radius_ports.attach_to(
        &mut radius,
        node.config(),
        certificates.as_ref().map(ListenerCertificates::for_radius),
    )?;
    let (phase, phase_rx) = watch::channel(ServerState::Normal);
    if let Some(certificates) = certificates {
        let node = node.clone();
        tokio::spawn(supervise("certificate reload", move || certificates.clone().watch(node.clone())));
    }
    tokio::spawn(restart_check::run(node.clone(), file, std::env::vars().collect()));
    tokio::spawn(doctor_file::answer_request(node.clone()));
    let mut listeners = JoinSet::new();
    listeners.spawn(radius.serve(shutdown_grace, phase_rx.clone()));
    listeners.spawn(async move {
        tessera_api::serve(&proxies, shutdown_grace, listener, https, router, phase_rx).await;
    });
    tokio::spawn(systemd::report_state(node.clone()));
    let drain_on_leave = async {
        node.wait_until_leaving().await;
        phase.send_replace(ServerState::Draining);
        std::future::pending().await
    };
    let reason = tokio::select! {
        reason = signals.wait(stop_with_parent, &node) => reason,
        // Exit the process. Otherwise the node would keep running with a closed port and never be restarted.
        Some(Err(panic)) = listeners.join_next() => StopReason::Failed(anyhow::Error::new(panic).context(LISTENER_FAILED)),
        never = drain_on_leave => never,
    };
    tracing::info!(reason = %reason.name(), "node is stopping");
    node.announce_shutdown();
    if let StopReason::Terminated = reason {
        // The node keeps serving during the leadership transfer, so clients do not notice the transfer.
        node.store().step_down().await;
        phase.send_replace(ServerState::Draining);
        signals.run_unless_signalled(tokio::time::sleep(drain)).await;
    }
    phase.send_replace(ServerState::Stopped);
    let mut listener_result = Ok(());
    while let Some(result) = listeners.join_next().await {
        listener_result = listener_result.and(result);
    }
    if let StopReason::Terminated = reason {
        signals.run_unless_signalled(Box::pin(node.leave_if_requested())).await;
    }
    node.shutdown().await;
    listener_result.context(LISTENER_FAILED)?;
    match reason {
        StopReason::Terminated | StopReason::Immediate(_) => {
            tracing::info!("node stopped");
            Ok(())
        }
        StopReason::Failed(error) => Err(error),
    }
}

/// Returns how long to wait for in-flight requests on shutdown.
fn shutdown_grace(commit_timeout: Duration) -> Duration {
    commit_timeout.saturating_add(SHUTDOWN_MARGIN).max(SHUTDOWN_GRACE_MIN)
}

fn settings(config: &NodeConfig) -> anyhow::Result<ApiSettings> {
    let networks =
        |texts: &[String]| texts.iter().map(|text| text.parse()).collect::<Result<Vec<Network>, _>>();
    let limits = Limits {
        client_refusals: config.limits.client_refusals,
        refusals_per_user: config.limits.user_refusals,
        trusted_networks: networks(&config.limits.trusted_clients).context("limits.trusted_clients")?,
    };
    let proxies = networks(&config.http.trusted_proxies).context("http.trusted_proxies")?;
    let session = &config.session;
    Ok(ApiSettings {
        trusted_proxies: Network::with_ipv6_loopback(proxies),
        cookie_secure: session.cookie_secure,
        metrics_clients: networks(&config.http.metrics_clients).context("http.metrics_clients")?,
        limits,
        https: config.http.url.starts_with("https://"),
        session_lifetime: Duration::from_secs(session.lifetime_seconds),
        session_max_lifetime: Duration::from_secs(session.max_lifetime_seconds),
        session_refresh: Duration::from_secs(session.refresh_seconds),
        disabled_controllers: config.http.disabled_controllers.clone(),
        serves_getsession: config.http.compatibility.iter().any(|name| name == "getsession"),
        serves_privacyidea: config.http.compatibility.iter().any(|name| name == "privacyidea"),
        selfservice_dir: config.http.selfservice_dir.clone(),
        request_timeout: config.cluster.commit_timeout.saturating_mul(REQUEST_TIMEOUT_FACTOR),
        ..ApiSettings::default()
    })
}

/// The reason for shutting down.
enum StopReason {
    /// SIGTERM: drain clients before stopping.
    Terminated,
    /// Stop without draining, for the given reason.
    Immediate(&'static str),
    Failed(anyhow::Error),
}

impl StopReason {
    fn name(&self) -> String {
        match self {
            Self::Terminated => "SIGTERM".to_owned(),
            Self::Immediate(cause) => (*cause).to_owned(),
            Self::Failed(error) => error.to_string(),
        }
    }
}

struct Signals {
    terminate: Signal,
    interrupt: Signal,
}

impl Signals {
    fn new() -> anyhow::Result<Self> {
        Ok(Self { terminate: signal(SignalKind::terminate())?, interrupt: signal(SignalKind::interrupt())? })
    }

    /// Runs `work` until it ends or another signal arrives.
    async fn run_unless_signalled(&mut self, work: impl Future<Output = ()>) {
        tokio::select! {
            _ = self.terminate.recv() => {}
            _ = self.interrupt.recv() => {}
            () = work => {}
        }
    }

    async fn wait(&mut self, stop_with_parent: bool, node: &Node) -> StopReason {
        let parent_exit = async {
            if stop_with_parent {
                wait_for_stdin_eof().await;
            } else {
                std::future::pending::<()>().await;
            }
        };
        tokio::select! {
            _ = self.terminate.recv() => StopReason::Terminated,
            _ = self.interrupt.recv() => StopReason::Immediate("SIGINT"),
            () = parent_exit => StopReason::Immediate("parent process exited"),
            fatal = node.wait_for_fatal_error() => match fatal {
                Fatal::Removed => StopReason::Immediate("removed from the cluster"),
                other @ (Fatal::WrongKeys
                | Fatal::MissingKeys
                | Fatal::ReplicationStopped
                | Fatal::NotAdmitted(_)) => StopReason::Failed(other.into()),
            },
        }
    }
}

/// Waits for the end of standard input, in a separate thread because a runtime cannot stop a blocking read.
async fn wait_for_stdin_eof() {
    let (eof_tx, eof_rx) = oneshot::channel();
    let reader = std::thread::Builder::new().name("tessera-stdin".to_owned()).spawn(move || {
        let mut buffer = [0; 64];
        while matches!(io::stdin().read(&mut buffer), Ok(1..)) {}
        // The receiver is gone if the node is already stopping for another reason.
        let _ = eof_tx.send(());
    });
    match reader {
        Ok(_) => {
            let _ = eof_rx.await;
        }
        Err(error) => {
            tracing::warn!(%error, "cannot watch standard input");
            std::future::pending::<()>().await;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_loopback_proxy_is_trusted_over_ipv4_and_ipv6() {
        let directory = tempfile::tempdir().unwrap();
        let file = directory.path().join("node.toml");
        let text = "[node]\nid = 1\ndata_dir = \"data\"\n[cluster]\nid = \"7c9e6679-7425-40de-944b-e07fc1f90ae7\"\n\
                    advertise = \"otp1:7580\"\nkey_file = \"k\"\nca_file = \"ca\"\ncertificate_file = \"c\"\n\
                    private_key_file = \"p\"\n[http]\nplain = true\ntrusted_proxies = [\"127.0.0.1\"]\n";
        std::fs::write(&file, text).unwrap();
        let config = NodeConfig::load(&file, std::iter::empty()).unwrap();
        let proxies = settings(&config).unwrap().trusted_proxies;
        for (address, trusted) in [("127.0.0.1", true), ("::1", true), ("::2", false), ("10.0.0.1", false)] {
            let found = proxies.iter().any(|network| network.contains(address.parse().unwrap()));
            assert_eq!(found, trusted, "{address}");
        }
    }

    #[tokio::test]
    async fn a_starting_node_reserves_its_port_but_refuses_connections() {
        let port = bind_port("127.0.0.1:0".parse().unwrap()).unwrap();
        let address = port.local_addr().unwrap();
        let connect = || std::net::TcpStream::connect(address).map(drop).map_err(|error| error.kind());
        assert_eq!(connect(), Err(io::ErrorKind::ConnectionRefused));
        let listener = port.listen(BACKLOG).unwrap();
        assert_eq!(connect(), Ok(()));
        assert_eq!(bind_port(address).unwrap_err().kind(), io::ErrorKind::AddrInUse);
        drop(listener);
    }

    #[test]
    fn the_shutdown_grace_period_exceeds_the_commit_timeout() {
        for (commit, seconds) in [(500, 10), (5_000, 10), (60_000, 65)] {
            assert_eq!(
                shutdown_grace(Duration::from_millis(commit)),
                Duration::from_secs(seconds),
                "{commit} ms"
            );
        }
    }
}
