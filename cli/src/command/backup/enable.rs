//! `tessera backup enable`: sets up scheduled backups on this machine.

use tessera_client::{CreateApiKey, RevokeApiKey};
use tessera_core::decide::admins::api_key::BACKUP_SCOPE;
use tessera_core::decide::cluster::backup_jobs::BackupJob;
use tessera_node::NodeConfig;
use tessera_node::backup::BackupKey;

use super::job::{API_KEY_FILE, BACKUP_KEY_FILE, CA_FILE, JOB_FILE, Job};
use super::units::{self, Account, TIMER};
use crate::command::connection::Connection;
use crate::command::prelude::*;

const DEFAULT_DIRECTORY: &str = "/var/backups/tessera";
const DEFAULT_KEEP: u32 = 14;

#[derive(Args, Debug)]
pub(crate) struct Enable {
    /// Directory for the backups [default: /var/backups/tessera]
    ///
    /// It must be new or belong to the user `tessera-backup`, and cannot be in a home or temporary directory.
    #[arg(long, value_name = "DIRECTORY", value_parser = units::parse_directory)]
    directory: Option<PathBuf>,
    /// Number of backups to keep [default: 14]
    ///
    /// The rules of `tessera backup create --keep` apply.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    keep: Option<u32>,
    /// When to back up, as a systemd calendar event such as `hourly` [default: 02:30]
    ///
    /// Runs start up to 10 minutes after this time. A missed run is made up after the next boot.
    #[arg(long, value_name = "TIME")]
    schedule: Option<String>,
    /// Encrypt with this backup key, such as another machine's, instead of creating one
    #[arg(long, value_name = "FILE")]
    backup_key: Option<PathBuf>,
    /// Configuration file of the node to back up; ignored with --url
    #[arg(long, value_name = "FILE", default_value = "/etc/tessera/node.toml")]
    config: PathBuf,
}

impl Enable {
    pub(super) async fn run(self, options: Connection) -> anyhow::Result<()> {
        let (format, is_key_new) =
            (options.format(), self.backup_key.is_none() && !Path::new(BACKUP_KEY_FILE).exists());
        let result = self.enable(options).await;
        if is_key_new && Path::new(BACKUP_KEY_FILE).exists() {
            output::note(&format!(
                "Created a new backup key. A key that you stored earlier will not open this machine's backups. To \
                 keep using such a key, move {BACKUP_KEY_FILE} away and repeat this command with --backup-key FILE."
            ));
        }
        let (job, is_timer_running) = result?;
        print_result(format, &job, is_timer_running)
    }

    /// Schedules backups of the node with this configuration file, and returns their directory.
    pub(crate) async fn with_defaults(config: &Path, options: Connection) -> anyhow::Result<PathBuf> {
        let defaults =
            Self { directory: None, keep: None, schedule: None, backup_key: None, config: config.into() };
        Ok(defaults.enable(options).await?.0.directory)
    }

    /// Returns the job, and whether its timer is running.
    async fn enable(self, options: Connection) -> anyhow::Result<(Job, bool)> {
        anyhow::ensure!(
            rustix::process::geteuid().is_root(),
            "only root can enable scheduled backups; use sudo"
        );
        let account = Account::find()?;
        self.schedule.as_deref().map(units::check_schedule).transpose()?;
        let previous = Job::load().ok();
        let is_ca_pinned = options.has_explicit_ca();
        let (connection, node) = self.connection(options).await?;
        let admin = connection.connect().await?;
        let ca = connection.trusted_ca()?;
        // Trust the public CAs as a fallback, so that backups keep working if the node later gets a publicly issued
        // certificate.
        let public_cas = (ca.is_none() || !is_ca_pinned).then(PathBuf::new);
        let directory = self.directory.or_else(|| previous.as_ref().map(|job| job.directory.clone()));
        let job = Job {
            urls: connection.url.clone(),
            ca_files: ca.is_some().then(|| PathBuf::from(CA_FILE)).into_iter().chain(public_cas).collect(),
            api_key_name: api_key_name(BackupJob { node })?,
            directory: directory.unwrap_or_else(|| DEFAULT_DIRECTORY.into()),
            keep: self.keep.or(previous.as_ref().map(|job| job.keep)).unwrap_or(DEFAULT_KEEP),
        };
        account.prepare_directory(&job.directory)?;
        prepare_backup_key(account, self.backup_key.as_deref())?;

        let created = admin
            .client
            .run(&CreateApiKey {
                name: job.api_key_name.clone(),
                scope: vec![BACKUP_SCOPE.to_owned()],
                lifetime: None,
            })
            .await?;
        account.write(API_KEY_FILE, created.key.expose())?;
        if let Some(ca) = &ca {
            account.write(CA_FILE, ca)?;
        }
        account.write(JOB_FILE, &serde_json::to_string_pretty(&job)?)?;
        units::configure(&job.directory, self.schedule.as_deref())?;
        if let Some(previous) = previous {
            admin.client.run(&RevokeApiKey { name: previous.api_key_name.clone() }).await?;
        }
        admin.finish()?;
        Ok((job, units::start(account)?))
    }

    /// Returns the connection for the job, and the ID of the local node if the job depends on it.
    async fn connection(&self, options: Connection) -> anyhow::Result<(Connection, Option<u64>)> {
        match NodeConfig::load(&self.config, std::env::vars()) {
            Ok(config) if options.may_select(&config) => {
                Ok((options.for_node(&config).await?, Some(config.node.id)))
            }
            Err(error) if options.url.is_empty() => Err(error.into()),
            _ => Ok((options, None)),
        }
    }
}

/// Installs the given backup key or creates one. An existing key is kept, because earlier backups may need it.
fn prepare_backup_key(account: Account, given: Option<&Path>) -> anyhow::Result<()> {
    let installed = Path::new(BACKUP_KEY_FILE);
    match given.map(BackupKey::load).transpose()? {
        Some(key) if installed.exists() => anyhow::ensure!(
            key.is_same(&BackupKey::load(installed)?),
            "{BACKUP_KEY_FILE} holds another key, which earlier backups may need; move it to a safe place first"
        ),
        Some(key) => key.save(installed)?,
        None if installed.exists() => {}
        None => drop(BackupKey::create(installed)?),
    }
    account.allow_reading(BACKUP_KEY_FILE)
}

/// Returns a unique name, so that the previous key keeps working until the new one is in place.
fn api_key_name(job: BackupJob) -> anyhow::Result<String> {
    let host = std::fs::read_to_string("/proc/sys/kernel/hostname").unwrap_or_default();
    let random = getrandom::u32().map_err(|error| anyhow::anyhow!("failed to get random bytes: {error}"))?;
    Ok(job.key_name(&host, random))
}

fn print_result(format: Format, job: &Job, is_timer_running: bool) -> anyhow::Result<()> {
    let Job { directory, keep, api_key_name, .. } = job;
    if format == Format::Json {
        return output::json(&json!({
            "directory": directory, "keep": keep, "api_key_name": api_key_name,
            "backup_key_file": BACKUP_KEY_FILE, "timer_running": is_timer_running,
        }));
    }
    output::line(&format!("backup written to {} and verified", directory.display()));
    output::line(&format!("{TIMER} enabled; backups to keep: {keep}"));
    if !is_timer_running {
        output::note("systemd is not running, so no further backups are taken until it starts.");
    }
    output::note(&format!(
        "Copy {BACKUP_KEY_FILE} and the cluster key to a safe place: a restore needs both."
    ));
    output::note(
        "These backups stop with this machine, so enable them on two nodes, with the same --backup-key.",
    );
    Ok(())
}
