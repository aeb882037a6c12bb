//! `tessera server`: the composition root of a node.
//!
//! Replication has its own runtime inside the store; HTTP, user stores and password hashes share the one created here.

use std::io::{self, Read as _};
use std::net::{SocketAddr, UdpSocket};
use std::path::PathBuf;
use std::time::Duration;

use anyhow::Context as _;
use clap::Args;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use tessera_api::{Api, ApiSettings, Limits, Network, Pem, Radius, Serving, Tls};
use tessera_node::tls::ServerTls;
use tessera_node::{Fatal, Node, NodeConfig, keep_at, telemetry, tls};
use tokio::net::TcpSocket;
use tokio::runtime::Builder;
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::sync::{oneshot, watch};
use tokio::task::JoinSet;

use super::connection::{self, Connection};
use crate::{exit, output};

/// With fewer open files, a node could not handle its log, its snapshots and the connections to the other nodes.
const OPEN_FILES_MIN: u64 = 256;
/// On shutdown, open requests get the time of a commit plus this much for the work around it.
///
/// Few requests take longer, such as large imports: they may take [`REQUEST_COMMITS`] commits, and are cut off.
const BESIDE_COMMIT: Duration = Duration::from_secs(5);
/// The minimum time that open requests get on shutdown.
const PATIENCE_MIN: Duration = Duration::from_secs(10);
/// A request may take as long as this many commits, so that the node itself reports a slow cluster first.
const REQUEST_COMMITS: u32 = 4;
/// Connections waiting to be accepted.
const BACKLOG: u32 = 1024;
/// How often to look for a renewed HTTPS certificate.
const RENEWAL_INTERVAL: Duration = Duration::from_secs(10);
const NO_LISTENER: &str = "the listener for HTTP or RADIUS has failed";

#[derive(Args, Debug)]
#[command(after_help = "Examples:\n  tessera server --config /etc/tessera/node.toml --check-config\n  \
    tessera server --config /etc/tessera/node.toml\n\n\
    Every key of the file can be given in the environment: TESSERA_HTTP_LISTEN for `listen` in [http].\n\n\
    SIGTERM stops the node without a failed request: leadership is handed over, clients are sent elsewhere for \
    `drain_seconds`, open requests are finished. SIGINT, or a second SIGTERM, skips the waiting.")]
pub(crate) struct Server {
    /// The node's configuration file
    #[arg(long, value_name = "FILE")]
    config: PathBuf,
    /// Checks the configuration and the files it names, prints all problems, and starts nothing
    #[arg(long)]
    check_config: bool,
    /// Asks the running node of this configuration whether it can serve requests, and starts nothing; for health checks
    #[arg(long, conflicts_with = "check_config")]
    check_ready: bool,
    /// Stops when standard input ends, which it does when the parent process is gone
    #[arg(long, hide = true)]
    stop_with_parent: bool,
}

impl Server {
    pub(super) fn run(self) -> anyhow::Result<()> {
        let config = NodeConfig::load(&self.config, std::env::vars())?;
        if self.check_config {
            return check(&self.config, &config);
        }
        if self.check_ready {
            return connection::block_on(check_ready(config));
        }
        telemetry::start(&config.log)?;
        close_new_files();
        raise_open_files()?;
        let mut builder = Builder::new_multi_thread();
        if config.http.threads > 0 {
            builder.worker_threads(config.http.threads);
        }
        let runtime = builder.enable_all().thread_name("tessera-http").build()?;
        let result = runtime.block_on(serve(config, self.stop_with_parent));
        // Does not wait for password hashes or user file reads in progress.
        runtime.shutdown_background();
        result
    }
}

/// Makes new files accessible only to their owner, whatever the initial umask: log, snapshots and history contain names and
/// addresses in plain text.
pub(super) fn close_new_files() {
    rustix::process::umask(rustix::fs::Mode::from_raw_mode(0o077));
}

/// Raises the limit of open files. Each connection needs one, and the usual limit of 1024 in pods and shells is only a default
/// that a process may raise.
fn raise_open_files() -> anyhow::Result<()> {
    let limit = getrlimit(Resource::Nofile);
    if let Err(error) = setrlimit(Resource::Nofile, Rlimit { current: limit.maximum, ..limit }) {
        tracing::warn!(%error, "the limit of open files stays as it is");
    }
    let files = getrlimit(Resource::Nofile).current.unwrap_or(u64::MAX);
    anyhow::ensure!(
        files >= OPEN_FILES_MIN,
        "this process may open {files} files only, a node needs {OPEN_FILES_MIN}: raise the limit (`ulimit -n`)"
    );
    Ok(())
}

fn check(path: &std::path::Path, config: &NodeConfig) -> anyhow::Result<()> {
    let problems = config.check_files();
    anyhow::ensure!(problems.is_empty(), "{} is not usable:\n  {}", path.display(), problems.join("\n  "));
    output::line(&format!("{}: node {} of cluster {}", path.display(), config.node.id, config.cluster.id));
    output::line(&format!("clients: {} ({})", config.http.url, config.http.listen));
    for place in config.radius.places() {
        output::line(&format!("RADIUS: {place}"));
    }
    output::line(&format!("cluster: {} ({})", config.cluster.advertise, config.cluster.listen));
    Ok(())
}

async fn check_ready(config: NodeConfig) -> anyhow::Result<()> {
    let mut problem = String::new();
    // The certificate that clients see is issued by the cluster's CA or a public one.
    for ca in [Some(config.cluster.tls.ca), None] {
        let client = Connection::to(&config.http.url, ca).anonymous()?;
        for health in client.readyz().await {
            if health.healthy {
                output::line(&health.message);
                return Ok(());
            }
            problem = health.error.map_or(health.message, |error| exit::explain(&error.into()));
        }
    }
    anyhow::bail!("{problem}")
}

/// Binds a port, so that a port in use is reported immediately. Until the node listens, clients are refused: they try the next
/// node instead of waiting while this one reads its log.
fn take_port(address: SocketAddr) -> io::Result<TcpSocket> {
    let socket = if address.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }?;
    // The previous process's connections may still be closing.
    socket.set_reuseaddr(true)?;
    socket.bind(address)?;
    Ok(socket)
}

/// The ports of RADIUS, taken before the node reads its log.
struct RadiusPorts {
    udp: Option<UdpSocket>,
    tls: Option<TcpSocket>,
}

impl RadiusPorts {
    fn take(config: &NodeConfig) -> anyhow::Result<Self> {
        let taken = |address| format!("cannot listen for RADIUS on {address}");
        let udp = config.radius.listen.map(|address| UdpSocket::bind(address).context(taken(address)));
        let tls = config.radius.tls.as_ref().map(|(address, _)| take_port(*address).context(taken(*address)));
        Ok(Self { udp: udp.transpose()?, tls: tls.transpose()? })
    }

    /// Gateways see the certificate for HTTPS, or without one that of the node.
    fn give_to(self, radius: &mut Radius, config: &NodeConfig, https: Option<&Tls>) -> anyhow::Result<()> {
        if let Some(socket) = self.udp {
            let address = radius.listen(socket)?;
            tracing::info!(radius.listen = %address, "RADIUS is served");
        }
        let Some((port, (address, authorities))) = self.tls.zip(config.radius.tls.as_ref()) else {
            return Ok(());
        };
        let files = &config.cluster.tls;
        let shown = match https {
            Some(https) => https.clone(),
            None => Tls::new(pem(&tls::load_server(&files.certificate, &files.private_key)?), None)?,
        };
        radius.listen_tls(port.listen(BACKLOG)?, &shown, tls::load_authorities(authorities)?)?;
        tracing::info!(radius.tls_listen = %address, "RADIUS is served over TLS");
        Ok(())
    }
}

async fn serve(config: NodeConfig, stop_with_parent: bool) -> anyhow::Result<()> {
    let mut signals = Signals::new()?;
    let https = https(&config)?;
    let settings = settings(&config)?;
    let (listen, drain) = (config.http.listen, config.http.drain);
    let patience = patience(config.cluster.commit_timeout);
    let proxies = if config.http.proxy_protocol { settings.trusted_proxies.clone() } else { Vec::new() };
    let no_port = || format!("cannot listen on {listen}");
    let port = take_port(listen).with_context(no_port)?;
    let radius_ports = RadiusPorts::take(&config)?;
    let node = Node::start(config).await?;
    let listener = port.listen(BACKLOG).with_context(no_port)?;
    tracing::info!(node.id = node.config().node.id, http.listen = %listener.local_addr()?, "node started");
    let (router, mut radius) = tessera_api::services(Api { node: node.clone(), settings })?;
    radius_ports.give_to(&mut radius, node.config(), https.as_ref())?;
    let (phase, serving) = watch::channel(Serving::Normal);
    if let Some(https) = https.clone() {
        let node = node.clone();
        tokio::spawn(keep_at("certificate for HTTPS", move || follow_renewals(https.clone(), node.clone())));
    }
    let mut listeners = JoinSet::new();
    listeners.spawn(radius.serve(patience, serving.clone()));
    listeners.spawn(async move {
        tessera_api::serve_behind(&proxies, patience, listener, https, router, serving).await;
    });
    let leaving = async {
        node.departure().await;
        phase.send_replace(Serving::Leaving);
        std::future::pending().await
    };
    let reason = tokio::select! {
        reason = signals.wait(stop_with_parent, &node) => reason,
        // The node would run on with a closed port, and nobody would start it again.
        Some(Err(panic)) = listeners.join_next() => Reason::Failed(anyhow::Error::new(panic).context(NO_LISTENER)),
        never = leaving => never,
    };
    tracing::info!(reason = %reason.name(), "node is stopping");
    node.announce_shutdown();
    if let Reason::Terminated = reason {
        // The node keeps serving meanwhile, so clients do not notice the handover.
        node.hand_over().await;
        phase.send_replace(Serving::Leaving);
        signals.impatient_or(drain).await;
    }
    phase.send_replace(Serving::Stopped);
    let mut served = Ok(());
    while let Some(ended) = listeners.join_next().await {
        served = served.and(ended);
    }
    node.shutdown().await;
    served.context(NO_LISTENER)?;
    match reason {
        Reason::Terminated | Reason::Asked(_) => {
            tracing::info!("node stopped");
            Ok(())
        }
        Reason::Failed(error) => Err(error),
    }
}

fn https(config: &NodeConfig) -> anyhow::Result<Option<Tls>> {
    let Some(files) = &config.http.tls else { return Ok(None) };
    let material = tls::load_server(&files.certificate, &files.private_key)?;
    if material.days_left < tls::EXPIRY_WARNING_DAYS {
        tracing::warn!(certificate.days = material.days_left, "the certificate for HTTPS ends soon");
    }
    // Programs within the installation trust the cluster's CA and use the names in its certificates.
    let own = tls::load_server(&config.cluster.tls.certificate, &config.cluster.tls.private_key)?;
    let hosts = own.hosts.iter().filter(|host| !material.covers(host)).cloned().collect();
    Ok(Some(Tls::new(pem(&material), Some((hosts, pem(&own))))?))
}

fn pem(material: &ServerTls) -> Pem<'_> {
    Pem { certificates: &material.certificate_pem, private_key: &material.private_key_pem }
}

/// Loads renewed certificates when cert-manager or an ACME client replaces the files.
async fn follow_renewals(https: Tls, node: Node) {
    let Some(files) = &node.config().http.tls else { return };
    let mut used = None;
    loop {
        // While only one of the two files has been replaced, they do not match; the next check finds both.
        if let Ok(material) = tls::load_server(&files.certificate, &files.private_key)
            && used.as_ref() != Some(&material.certificate_pem)
        {
            let renewed = https.renew(pem(&material));
            if renewed.is_ok() {
                node.certificates().set_https(material.expires_at);
            }
            match renewed {
                Ok(()) if used.is_some() => {
                    tracing::info!(
                        certificate.days = material.days_left,
                        "renewed certificate for HTTPS in use"
                    );
                }
                Ok(()) => {}
                Err(error) => tracing::warn!(%error, "the renewed certificate for HTTPS cannot be used"),
            }
            used = Some(material.certificate_pem);
        }
        tokio::time::sleep(RENEWAL_INTERVAL).await;
    }
}

/// How long to wait for open requests on shutdown.
fn patience(commit_timeout: Duration) -> Duration {
    commit_timeout.saturating_add(BESIDE_COMMIT).max(PATIENCE_MIN)
}

fn settings(config: &NodeConfig) -> anyhow::Result<ApiSettings> {
    let proxies: Result<Vec<Network>, _> =
        config.http.trusted_proxies.iter().map(|text| text.parse()).collect();
    let trusted: Result<Vec<Network>, _> =
        config.limits.trusted_clients.iter().map(|text| text.parse()).collect();
    let watchers: Result<Vec<Network>, _> =
        config.http.metrics_clients.iter().map(|text| text.parse()).collect();
    let limits = Limits {
        client_refusals: config.limits.client_refusals,
        user_refusals: config.limits.user_refusals,
        trusted: trusted.context("limits.trusted_clients")?,
    };
    let session = &config.session;
    Ok(ApiSettings {
        trusted_proxies: Network::of_proxies(proxies.context("http.trusted_proxies")?),
        cookie_secure: session.cookie_secure,
        metrics_clients: watchers.context("http.metrics_clients")?,
        limits,
        https: config.http.url.starts_with("https://"),
        session_lifetime: Duration::from_secs(session.lifetime_seconds),
        session_max_lifetime: Duration::from_secs(session.max_lifetime_seconds),
        session_refresh: Duration::from_secs(session.refresh_seconds),
        disabled_controllers: config.http.disabled_controllers.clone(),
        serves_getsession: config.http.compatibility.iter().any(|name| name == "getsession"),
        serves_privacyidea: config.http.compatibility.iter().any(|name| name == "privacyidea"),
        selfservice_dir: config.http.selfservice_dir.clone(),
        request_timeout: config.cluster.commit_timeout.saturating_mul(REQUEST_COMMITS),
        ..ApiSettings::default()
    })
}

/// Why a node stops.
enum Reason {
    /// SIGTERM: there is time to send clients elsewhere.
    Terminated,
    /// Stops immediately.
    Asked(&'static str),
    Failed(anyhow::Error),
}

impl Reason {
    fn name(&self) -> String {
        match self {
            Self::Terminated => "SIGTERM".to_owned(),
            Self::Asked(who) => (*who).to_owned(),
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

    /// Waits for this long, or until a second signal.
    async fn impatient_or(&mut self, time: Duration) {
        tokio::select! {
            _ = self.terminate.recv() => {}
            _ = self.interrupt.recv() => {}
            () = tokio::time::sleep(time) => {}
        }
    }

    async fn wait(&mut self, stop_with_parent: bool, node: &Node) -> Reason {
        let orphaned = async {
            if stop_with_parent {
                end_of_input().await;
            } else {
                std::future::pending::<()>().await;
            }
        };
        tokio::select! {
            _ = self.terminate.recv() => Reason::Terminated,
            _ = self.interrupt.recv() => Reason::Asked("SIGINT"),
            () = orphaned => Reason::Asked("parent process gone"),
            fatal = node.failure() => match fatal {
                Fatal::Removed => Reason::Asked("removed from the cluster"),
                other @ (Fatal::WrongKeys
                | Fatal::MissingKeys
                | Fatal::ReplicationStopped
                | Fatal::NotAdmitted(_)) => Reason::Failed(other.into()),
            },
        }
    }
}

/// Waits for the end of standard input, in a separate thread because a runtime cannot stop a blocking read.
async fn end_of_input() {
    let (ended, end) = oneshot::channel();
    let reader = std::thread::Builder::new().name("tessera-stdin".to_owned()).spawn(move || {
        let mut buffer = [0; 64];
        while matches!(io::stdin().read(&mut buffer), Ok(1..)) {}
        // Nobody is listening if the node is already stopping for another reason.
        let _ = ended.send(());
    });
    match reader {
        Ok(_) => {
            let _ = end.await;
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
    fn a_proxy_on_this_machine_is_trusted_at_both_its_addresses() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("node.toml");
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
    async fn a_node_that_starts_refuses_clients_and_keeps_its_port() {
        let port = take_port("127.0.0.1:0".parse().unwrap()).unwrap();
        let address = port.local_addr().unwrap();
        let connect = || std::net::TcpStream::connect(address).map(drop).map_err(|error| error.kind());
        assert_eq!(connect(), Err(io::ErrorKind::ConnectionRefused));
        let listener = port.listen(BACKLOG).unwrap();
        assert_eq!(connect(), Ok(()));
        assert_eq!(take_port(address).unwrap_err().kind(), io::ErrorKind::AddrInUse);
        drop(listener);
    }

    #[test]
    fn open_requests_are_waited_for_longer_than_a_commit() {
        for (commit, seconds) in [(500, 10), (5_000, 10), (60_000, 65)] {
            assert_eq!(patience(Duration::from_millis(commit)), Duration::from_secs(seconds), "{commit} ms");
        }
    }
}
