//! `tessera cluster provision`: add a machine to a cluster without operator intervention.
//!
//! The command runs before the server, in an init container or a systemd unit, and holds secrets that the
//! server does not need: the CA's private key and administrator credentials. On an existing member it only
//! renews the certificate.

use tessera_client::{IssueJoinToken, JoinToken};
use tessera_node::backup::{BackupKey, BackupSecret, RestoreOptions};
use tessera_node::keys::secret_file;
use tessera_node::membership::start_request::{self, StartRequest};
use tessera_node::recovery::stopped_node;
use tessera_node::{Discovery, NodeConfig, backup, certificates};
use tokio::time::{Instant, sleep};

use super::bootstrap_marker::{self, Marker};
use super::recover::describe;
use super::shrink::fetch_status;
use crate::command::backup::SkipOptions;
use crate::command::cert::read_ca;
use crate::command::connection::Connection;
use crate::command::prelude::*;
use crate::command::server::restrict_umask;
use crate::command::timestamp::now;
use crate::exit;

/// Pause between attempts to find the cluster.
const RETRY_DELAY: Duration = Duration::from_secs(1);
/// Lifetime of the join token. It is long because the server may start late, for example after an image pull.
const TOKEN_TTL_SECONDS: u64 = 86_400;
/// Request timeout in seconds. Kept short so that a node can restart quickly while the rest of the cluster is down.
const REQUEST_TIMEOUT_SECONDS: u64 = 3;

#[derive(Args, Debug)]
pub(crate) struct Provision {
    /// Node configuration file, with `node.id_file` instead of `node.id`
    #[arg(long, value_name = "FILE")]
    config: PathBuf,
    /// Private key of the cluster CA
    #[arg(long, value_name = "FILE")]
    ca_key: PathBuf,
    /// Host name or IP address for the certificate, in addition to `cluster.advertise`; may be repeated
    #[arg(long, value_name = "HOST", value_delimiter = ',')]
    host: Vec<String>,
    /// Backup to restore if this machine bootstraps a new cluster
    #[arg(long, value_name = "FILE", requires = "backup_key", group = "source")]
    restore: Option<PathBuf>,
    /// Recover this machine's data into the configured cluster ID, as the only voter
    ///
    /// Works like `tessera cluster recover`, but configuring a new cluster ID is your confirmation that the other nodes
    /// are off. Does nothing if the data already has that ID, and fails if there is no data.
    /// With a name, it applies only to the machine with that `node.name`, so that all machines can run one command.
    #[arg(long, group = "source", value_name = "NAME", num_args = 0..=1, require_equals = true)]
    recover: Option<Option<String>>,
    /// Key file that decrypts the backup
    #[arg(long, value_name = "FILE")]
    backup_key: Option<PathBuf>,
    #[command(flatten)]
    skip: SkipOptions,
    /// Name of a Kubernetes `ConfigMap` to create before bootstrapping; while it exists, no second cluster is
    /// bootstrapped
    #[arg(long, value_name = "NAME")]
    mark: Option<String>,
    /// Seconds to search for the cluster; 0 means no limit
    #[arg(long, value_name = "SECONDS", default_value_t = 0)]
    wait: u64,
}

/// How the machine becomes a member of the cluster.
enum Membership {
    /// The machine is already a cluster member, with this node ID.
    Existing(u64),
    /// The machine bootstraps a new cluster.
    Bootstrap,
    /// The machine joins as a new node. `peers` are the Raft addresses of the reachable members.
    Join { token: JoinToken, peers: Vec<String> },
}

impl Provision {
    pub(super) async fn run(&self, connection: &Connection) -> anyhow::Result<()> {
        let mut machine = Machine::read(self)?;
        let connection = Connection {
            timeout: connection.timeout.min(REQUEST_TIMEOUT_SECONDS),
            connect_retry: 0,
            ..connection.clone()
        };
        let mut mark = self.mark.as_deref().map(|name| Marker::new(name, machine.sibling_path("founder")));
        let existing_id = machine.saved_id()?;
        let is_survivor = self
            .recover
            .as_ref()
            .is_some_and(|name| name.as_ref().is_none_or(|name| *name == machine.config.node.name));
        if is_survivor {
            machine.recover(existing_id, self.skip.advance_counters)?;
        }
        anyhow::ensure!(
            !stopped_node::has_unfinished_recovery(&machine.config.node.data_dir),
            "the recovery of this machine's data is not finished; run the command with --recover"
        );
        if let (Some(_), Some(mark)) = (existing_id, &mark) {
            mark.delete_nonce()?;
        }
        let was_removed = start_request::was_removed(&machine.config.node.data_dir);
        let membership = match existing_id {
            // After a recovery, the URL may still lead to old nodes.
            Some(id) if !was_removed && (is_survivor || !is_removed(&connection, id).await) => {
                Membership::Existing(id)
            }
            Some(id) => {
                machine.archive_data(id)?;
                self.discover(&mut machine, &connection, mark.as_mut()).await?
            }
            None => self.discover(&mut machine, &connection, mark.as_mut()).await?,
        };
        machine.write_files(&membership)?;
        if let (Membership::Existing(_) | Membership::Join { .. }, Some(mark)) = (&membership, &mark) {
            mark.ensure_exists().await;
        }
        if let (Membership::Bootstrap, Some(file), Some(key)) = (&membership, &self.restore, &self.backup_key)
        {
            machine.restore(file, key, self.skip.restore_options())?;
        }
        let (id, description) = match &membership {
            Membership::Existing(id) => (*id, "keeps its place; its certificate is renewed"),
            Membership::Bootstrap => (1, "makes a new cluster"),
            Membership::Join { token, .. } => (token.node, "joins the cluster"),
        };
        output::result(
            connection.format(),
            &format!("node {id} {description}"),
            &json!({ "node": id, "what": description }),
        )
    }

    /// Searches until it either finds a cluster to join or is certain that none exists.
    async fn discover(
        &self,
        machine: &mut Machine,
        connection: &Connection,
        mark: Option<&mut Marker>,
    ) -> anyhow::Result<Membership> {
        let config = &mut machine.config;
        let position = config.cluster.join.iter().position(|peer| *peer == config.cluster.advertised_address);
        let mut discovery = None;
        if let Some(position) = position {
            // The machine has no data yet, so its position in the list serves as a temporary ID.
            config.node.id = u64::try_from(position)? + 1;
            machine.issue_certificate(machine.config.node.id)?;
            discovery = Some(Discovery::open(&machine.config, &machine.sibling_path("provision")).await?);
        }
        let founder = discovery.as_ref().filter(|_| position == Some(0));
        let found = self.poll_cluster(&machine.config, founder, mark, connection).await;
        if let Some(discovery) = discovery {
            discovery.close().await;
        }
        found
    }

    async fn poll_cluster(
        &self,
        config: &NodeConfig,
        founder: Option<&Discovery>,
        mut mark: Option<&mut Marker>,
        connection: &Connection,
    ) -> anyhow::Result<Membership> {
        let started = Instant::now();
        let mut last_message = String::new();
        loop {
            let mut reason = match request_invitation(connection, config).await {
                Ok(membership) => return Ok(membership),
                // Retrying a rejected login would only fill the audit log.
                Err(error) if exit::code(&error) != exit::UNREACHABLE => return Err(error),
                Err(error) => exit::explain_error(&error),
            };
            if let Some(discovery) = founder {
                let mut may_bootstrap = discovery.ensure_no_cluster().await;
                if let (Ok(()), Some(mark)) = (&may_bootstrap, &mut mark) {
                    may_bootstrap = mark.claim().await;
                }
                match may_bootstrap {
                    Ok(()) => return Ok(Membership::Bootstrap),
                    Err(cause) => reason = format!("{cause}; {reason}"),
                }
            } else if bootstrap_marker::is_from_marker(&config.cluster.join) {
                reason = format!(
                    "{}; {reason}",
                    bootstrap_marker::recovery_message(mark.as_deref().map(Marker::name))
                );
            }
            if reason != last_message {
                output::note(&format!("waiting for the cluster: {reason}"));
                last_message = reason;
            }
            anyhow::ensure!(
                self.wait == 0 || started.elapsed().as_secs() < self.wait,
                "no cluster found: {last_message}"
            );
            sleep(RETRY_DELAY).await;
        }
    }
}

/// A machine's configuration, and the CA that issues its certificates.
struct Machine {
    config: NodeConfig,
    id_file: PathBuf,
    ca: certificates::IssuedCertificate,
    hosts: Vec<String>,
}

impl Machine {
    fn read(options: &Provision) -> anyhow::Result<Self> {
        // A placeholder: the real ID is not known yet.
        let id_override = [("TESSERA_NODE_ID".to_owned(), "1".to_owned())];
        let config = NodeConfig::load(&options.config, std::env::vars().chain(id_override))?;
        let Some(id_file) = config.node.id_file.clone() else {
            let text = format!(
                "{} must set `node.id_file`, the file that stores the node ID",
                options.config.display()
            );
            return Err(usage(text));
        };
        let advertised = config.cluster.advertised_address.rsplit_once(':').map_or("", |(host, _)| host);
        let mut hosts = vec![advertised.trim_matches(['[', ']']).to_owned()];
        hosts.extend(options.host.iter().filter(|host| **host != advertised).cloned());
        let ca = read_ca(&config.cluster.tls.ca, &options.ca_key)?;
        Ok(Self { config, id_file, ca, hosts })
    }

    /// Returns the node ID if the data directory belongs to a cluster member.
    fn saved_id(&self) -> anyhow::Result<Option<u64>> {
        let data = &self.config.node.data_dir;
        if !start_request::is_admitted(data) {
            return Ok(None);
        }
        let text = crate::command::prompt::read_text(&self.id_file).with_context(|| {
            format!("{} contains a node's data, but {} is missing", data.display(), self.id_file.display())
        })?;
        let id = text.trim().parse();
        Ok(Some(id.with_context(|| format!("{} does not contain a node ID", self.id_file.display()))?))
    }

    /// Restores a backup into the empty data directory.
    fn restore(&self, backup: &Path, key: &Path, options: RestoreOptions) -> anyhow::Result<()> {
        let mut config = self.config.clone();
        config.node.id = 1;
        remove_directory(&config.node.data_dir)?;
        let secret = BackupSecret::Key(BackupKey::load(key)?);
        let report = backup::restore(backup, &secret, &config, options)?;
        output::note(&format!("{}: {} records restored", backup.display(), report.header.records));
        Ok(())
    }

    fn recover(&mut self, id: Option<u64>, otps_to_skip: u64) -> anyhow::Result<()> {
        let config = &mut self.config;
        config.node.id =
            id.with_context(|| format!("{} has no data to recover", config.node.data_dir.display()))?;
        restrict_umask();
        if let Some(recovery) = stopped_node::recover_into_configured_cluster(config, otps_to_skip, now())? {
            describe(config, &recovery, otps_to_skip).iter().for_each(|line| output::note(line));
        }
        Ok(())
    }

    /// Returns a path next to the data directory, on the same disk.
    fn sibling_path(&self, suffix: &str) -> PathBuf {
        let mut name = self.config.node.data_dir.file_name().unwrap_or_default().to_owned();
        name.push(".");
        name.push(suffix);
        self.config.node.data_dir.with_file_name(name)
    }

    /// Archives a removed node's data directory, overwriting any previous archive.
    fn archive_data(&self, id: u64) -> anyhow::Result<()> {
        let (data, archive) = (&self.config.node.data_dir, self.sibling_path("removed"));
        output::note(&format!(
            "node {id} was removed from the cluster; moving its data to {}",
            archive.display()
        ));
        remove_directory(&archive)?;
        std::fs::rename(data, &archive).with_context(|| format!("cannot move {}", data.display()))
    }

    fn issue_certificate(&self, id: u64) -> anyhow::Result<()> {
        let issued =
            certificates::issue_node_certificate(&self.ca, &self.config.cluster.id, id, &self.hosts)?;
        let files = &self.config.cluster.tls;
        secret_file::replace_secret(&files.private_key, issued.private_key_pem.as_bytes())?;
        Ok(secret_file::replace_secret(&files.certificate, issued.certificate_pem.as_bytes())?)
    }

    /// Writes the certificate, node ID and start request that the server needs.
    fn write_files(&self, membership: &Membership) -> anyhow::Result<()> {
        let data = &self.config.node.data_dir;
        let (id, request) = match membership {
            Membership::Existing(id) => (*id, None),
            Membership::Bootstrap => (1, Some(StartRequest::Init)),
            Membership::Join { token, peers } => {
                let request = StartRequest::Join { peers: peers.clone(), token: token.token.expose().into() };
                (token.node, Some(request))
            }
        };
        self.issue_certificate(id)?;
        let Some(request) = request else { return Ok(()) };
        // Discard anything left by a server that never became a member.
        remove_directory(data)?;
        secret_file::replace_secret(&self.id_file, format!("{id}\n").as_bytes())?;
        Ok(request.write(data)?)
    }
}

fn remove_directory(path: &Path) -> anyhow::Result<()> {
    match std::fs::remove_dir_all(path) {
        Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
            Err(error).with_context(|| format!("cannot remove {}", path.display()))
        }
        _ => Ok(()),
    }
}

/// Requests a node ID and join token. If this machine has lost its data, the new node replaces the node that previously
/// ran here.
async fn request_invitation(connection: &Connection, config: &NodeConfig) -> anyhow::Result<Membership> {
    let (admin, status) = match (fetch_status(connection).await, &config.admin.first) {
        // The cluster learns a new `admin.api_key` from the first node that starts with it, which may be this one.
        (Err(error), Some((user, password)))
            if exit::code(&error) == exit::NOT_LOGGED_IN && connection.api_key.is_some() =>
        {
            let (user, password) = (Some(user.clone()), Some(password.expose().to_owned()));
            fetch_status(&Connection { user, password, api_key: None, ..connection.clone() }).await?
        }
        (result, _) => result?,
    };
    let advertise = config.cluster.advertised_address.as_str();
    let previous = status.nodes.iter().find(|node| node.raft_addr == advertise).map(|node| node.id);
    let token =
        admin.client.run(&IssueJoinToken { replaces: previous, lifetime: Some(TOKEN_TTL_SECONDS) }).await?;
    let peers = status.nodes.iter().filter(|node| node.reachable && node.raft_addr != advertise);
    Ok(Membership::Join { token, peers: peers.map(|node| node.raft_addr.clone()).collect() })
}

/// Returns true if the cluster confirms that the node was removed. Without an answer, the node is assumed to
/// be a member.
async fn is_removed(connection: &Connection, id: u64) -> bool {
    match fetch_status(connection).await {
        Ok((_, status)) => {
            status.leader.is_some()
                && !status.nodes.is_empty()
                && status.nodes.iter().all(|node| node.id != id)
        }
        Err(error) => {
            if !matches!(error.downcast_ref(), Some(ClientError::Connect { .. })) {
                output::note(&format!(
                    "failed to check whether node {id} is still a member: {}",
                    exit::explain_error(&error)
                ));
            }
            false
        }
    }
}
