//! `tessera setup restore`.

use tessera_core::decision::facts::Caller;
use tessera_node::NodeConfig;
use tessera_node::backup::{self, BackupSecret, RestoreReport};
use tessera_node::certificates::{self, IssuedCertificate};
use tessera_node::jobs::certificate_renewal;
use tessera_node::keys::StoredKeys;
use tessera_node::keys::key_wrap::KeyWrap;

use super::finish::{ADMIN, NewNode};
use super::first_node::{self, ClusterOptions, INVITE_ACTION};
use super::installation::{ClusterSettings, Installation};
use super::interruption::InterruptSignals;
use super::machine::{MachineOptions, key_wrap_missing};
use crate::command::backup::{SecretOptions, SkipOptions};
use crate::command::connection::{self, Connection};
use crate::command::prelude::*;
use crate::command::prompt;
use crate::command::timestamp::now;

#[derive(Args, Debug)]
pub(super) struct Restore {
    /// Backup file
    file: PathBuf,
    #[command(flatten)]
    secret: SecretOptions,
    /// Cluster key file [default: the one in the backup, if it includes one]
    ///
    /// A wrapped file also needs --key-wrap, for example with a copy of the old `node.toml`.
    #[arg(long, value_name = "FILE")]
    cluster_key: Option<PathBuf>,
    /// The old cluster's CA certificate, so that clients keep trusting the nodes [default: a new CA]
    #[arg(long, value_name = "FILE", requires = "ca_key")]
    ca_cert: Option<PathBuf>,
    /// Private key for --ca-cert
    #[arg(long, value_name = "FILE", requires = "ca_cert")]
    ca_key: Option<PathBuf>,
    /// An old node's `node.toml`, from which to copy the keys of `[http]` that a joining node copies
    #[arg(long, value_name = "FILE")]
    old_config: Option<PathBuf>,
    #[command(flatten)]
    skip: SkipOptions,
    #[command(flatten)]
    machine: MachineOptions,
    #[command(flatten)]
    cluster: ClusterOptions,
}

fn load_old_ca(certificate: &Path, key: &Path) -> anyhow::Result<IssuedCertificate> {
    let name = certificate.display();
    anyhow::ensure!(
        certificates::load_server(certificate, key)?.expires_at.is_none_or(|end| now() < end),
        "the CA in {name} has expired; omit --ca-cert and --ca-key to create a new one"
    );
    let ca = certificates::load_ca(certificate, key)?;
    // Joining machines download this file before they have authenticated.
    anyhow::ensure!(!ca.certificate_pem.contains("PRIVATE KEY"), "{name} must contain only certificates");
    Ok(ca)
}

impl Restore {
    pub(super) fn run(self, connection: &Connection) -> anyhow::Result<()> {
        let mut installation = Installation::new(&self.machine)?;
        let secret = self.secret.read(prompt::secret_from_stdin)?;
        let machine = first_node::resolve_machine(&self.machine)?;
        let key = self.cluster_key(&secret, machine.key_wrap.as_ref())?;
        let old_config = self.old_config.as_deref().map(|path| NodeConfig::load(path, [])).transpose()?;
        // Setup points a node without a certificate of its own at the node certificate in its data directory.
        let drops_certificate = machine.https.is_none()
            && old_config.as_ref().is_some_and(|old| {
                old.http.tls.as_ref().is_some_and(|tls| !tls.certificate.starts_with(&old.node.data_dir))
            });
        let shared_http = &old_config.map(|old| old.http.shared_lines()).unwrap_or_default();
        let id = uuid::Uuid::new_v4().to_string();
        let ca = match self.ca_cert.as_deref().zip(self.ca_key.as_deref()) {
            Some((certificate, key)) => load_old_ca(certificate, key)?,
            None => certificates::new_ca(&id)?,
        };
        let user = connection.user.as_deref().unwrap_or(ADMIN);
        let login = connection.password()?.map(|password| (user.to_owned(), password.expose().into()));
        let install = async {
            let mut signals = InterruptSignals::install()?;
            installation.prepare(&machine)?;
            let cluster = ClusterSettings { shared_http, ..self.cluster.settings(&id, &key, &ca) };
            let config = installation.write_configuration(&machine, &cluster)?;
            let report = backup::restore(&self.file, &secret, &config, self.skip.restore_options())?;
            certificate_renewal::renew(&config)?;
            let caller = Caller {
                action: INVITE_ACTION.to_owned(),
                server: config.node.name.clone(),
                ..Caller::default()
            };
            let invitations = first_node::with_node(config.clone(), &mut signals, async |node| {
                self.cluster.invite(node, caller, &ca).await
            });
            anyhow::Ok((config, invitations.await?, report))
        };
        let (config, invitations, report) =
            tokio::runtime::Runtime::new()?.block_on(install).context("failed to restore the backup")?;
        let node = NewNode {
            is_new_cluster: false,
            config_file: installation.commit()?,
            config,
            invitations,
            login,
        };
        self.explain(&report, &id);
        if drops_certificate {
            output::note(
                "The old node had an HTTPS certificate of its own, and this node has none. Clients that trust only \
                 that certificate fail until you install it and name it in `[http]` in node.toml.",
            );
        }
        connection::block_on(async {
            InterruptSignals::install()?.run(node.finish(&self.machine, connection)).await
        })
    }

    /// Returns the key file in the form in which to store it.
    fn cluster_key(&self, secret: &BackupSecret, wrap: Option<&KeyWrap>) -> anyhow::Result<StoredKeys> {
        let stored = match &self.cluster_key {
            Some(path) => StoredKeys::read(path)?,
            None => backup::included_key_file(&self.file, secret)?.ok_or_else(|| {
                usage("the backup does not include the cluster key; pass it with --cluster-key")
            })?,
        };
        if stored.wrap_method().is_some() && wrap.is_none() {
            return Err(key_wrap_missing().into());
        }
        Ok(stored.ensure_wrapped(wrap)?)
    }

    fn explain(&self, report: &RestoreReport, cluster: &str) {
        output::note(&format!(
            "Restored the backup of {} UTC as the new cluster {cluster}. Repeat later changes: tokens revoked since \
             then work again.",
            report.header.taken_at.format("%F %T")
        ));
        output::note(crate::command::backup::LATER_SEEDS_WARNING);
        output::note(&self.skip.describe());
        if report.restored.invalidated_keys > 0 {
            output::note("All API keys have expired; see `tessera admin api-key list`.");
        }
        if self.ca_cert.is_none() {
            output::note(
                "The cluster has a new CA, so update the clients and load balancers that trust the old one.",
            );
        }
    }
}
