//! `tessera backup`: create, verify and restore backups. Encryption happens in this process, not on a node.

mod enable;
mod job;
mod retention;
mod summary;
mod units;

use tessera_client::ConfirmBackup;
use tessera_core::secret::SecretText;
use tessera_core::time::UnixMillis;
use tessera_core::user::user_input::trim_secret_line;
use tessera_node::NodeConfig;
use tessera_node::backup::{self, BackupContents, BackupKey, BackupSecret, BackupWriter, RestoreOptions};
use tessera_node::keys::{StoredKeys, secret_file};
use tessera_node::recovery::stopped_node::{DEFAULT_OTPS_TO_SKIP, StoppedNode};

pub(super) use self::enable::Enable;
pub(super) use self::job::BACKUP_KEY_FILE;
use self::job::Job;
use self::summary::show;
use super::connection::{self, Connection};
use super::key_wrap::WrapOptions;
use super::prompt;
use super::server::restrict_umask;
use super::timestamp::{self, now};
use crate::command::prelude::*;

const PASSPHRASE_BYTES_MAX: u64 = 4096;

#[derive(Debug, Subcommand)]
pub(crate) enum Backup {
    /// Schedule daily backups on this machine and take the first one.
    ///
    /// Creates a backup key unless `/etc/tessera-backup/backup.key` exists, replaces the job's API key, and enables
    /// the timer if the first backup succeeds. Without `--ca`, the job trusts the cluster CA and public CAs.
    ///
    /// To stop taking backups, run `systemctl disable --now tessera-backup.timer` and revoke the API key whose name
    /// starts with `backup-` and the host name.
    #[command(after_help = "Examples:\n  tessera backup enable --user admin --password -\n  \
        tessera backup enable --schedule hourly --keep 48\n\n\
        Requires root and the Debian package. Run it again to change the directory, schedule or number of \
        backups; those that you omit keep their values.")]
    Enable(Enable),
    /// Take the scheduled backup; tessera-backup.service runs this command.
    ///
    /// The job runs as the user `tessera-backup`, with an API key that allows only backups. It cannot read the
    /// cluster key, and the server cannot read or delete the backups. It waits up to two minutes for a ready node,
    /// and does not retry a failure before the next scheduled run.
    Run,
    /// Generate a random key for encrypting backups.
    #[command(after_help = "Example:\n  tessera backup new-key backup.key\n\n\
        Store the key separately from the backups, and keep a copy in a safe place.")]
    NewKey {
        /// Key file to create; must not exist
        #[arg(value_parser = output::file())]
        file: PathBuf,
    },
    /// Back up the running cluster, or a stopped node, to an encrypted file.
    ///
    /// The file is encrypted locally with AES-256-GCM, and gets its final name only after it has been read back and
    /// verified. For a script, use an API key with the scope `backup`. A node sends one backup at a time, and
    /// disconnects a client that reads nothing for a minute.
    #[command(after_help = "Examples:\n  tessera backup create tessera.backup --backup-key backup.key\n  \
        tessera backup create tessera.backup --passphrase-file passphrase.txt\n  \
        tessera backup create tessera.backup --backup-key backup.key \\\n    \
        --include-cluster-key cluster.key\n  \
        tessera backup create tessera.backup --backup-key backup.key \\\n    --config node.toml\n  \
        tessera backup create /var/backups/tessera --keep 14 --backup-key backup.key\n\n\
        A backup contains the cluster key only with --include-cluster-key. Otherwise keep a copy of that \
        key elsewhere: the seeds in the backup cannot be decrypted without it.")]
    Create(Create),
    /// Verify a backup offline and summarise its contents.
    ///
    /// Detects truncated or modified files, and lists the cluster keys that the backup needs. Compare their check
    /// values with `tessera key show`. Backups from older versions can always be read, but a newer format level
    /// requires an upgrade.
    #[command(
        after_help = "Example:\n  tessera backup verify tessera.backup --backup-key backup.key \\\n    \
        --cluster-key cluster.key"
    )]
    Verify(Verify),
    /// Restore a backup offline into the data directory of a new cluster's first node.
    ///
    /// Nothing is written until every secret has been decrypted, which needs as much memory as a running node. If the
    /// restore is interrupted, empty the data directory and repeat it.
    ///
    /// A cluster key in the backup is written to the configured key file if that is missing, and is wrapped first if
    /// `[key_wrap]` is set. The new cluster takes its time from this machine. Its audit log starts with a row that
    /// names the old cluster and the number and hash of the old log's last row.
    #[command(
        after_help = "Example:\n  tessera backup restore tessera.backup --backup-key backup.key \\\n    \
        --config node.toml\n\n\
        The configuration must describe a new cluster, with its own cluster ID and certificates and an \
        empty data directory."
    )]
    Restore(Restore),
}

/// The key or passphrase that encrypts a backup.
#[derive(Args, Debug)]
#[group(required = true, multiple = false)]
pub(crate) struct SecretOptions {
    /// Backup key file, as created by `tessera backup new-key`
    #[arg(long, value_name = "FILE")]
    backup_key: Option<PathBuf>,
    /// File containing the backup passphrase; `-` reads it from standard input
    ///
    /// The passphrase needs at least 12 characters, and is stretched with Argon2id (64 MiB, 3 passes, 4 lanes).
    /// Prefer a backup key for unattended jobs.
    #[arg(long, value_name = "FILE")]
    passphrase_file: Option<PathBuf>,
}

#[derive(Args, Debug)]
pub(crate) struct Create {
    /// Output file, which must not exist, or a directory in which to create a timestamped file
    #[arg(value_parser = output::file())]
    file: PathBuf,
    /// Keep only the newest N good backups of this cluster; requires a directory
    ///
    /// Old backups are deleted only after the new one is verified. A file counts only if it has a name like
    /// `tessera-20261122T025954Z.backup` and opens with the current key, so rename a backup to keep it. Leftover
    /// `.part` files are deleted after a day.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    keep: Option<u32>,
    #[command(flatten)]
    secret: SecretOptions,
    /// Include this cluster key file in the backup; requires --backup-key
    ///
    /// The backup key then unlocks every seed, so protect it like the cluster key. A passphrase is not allowed
    /// because it could be guessed. A wrapped key file stays wrapped, so a restore also needs the HSM.
    #[arg(long, value_name = "FILE", conflicts_with = "passphrase_file")]
    include_cluster_key: Option<PathBuf>,
    /// Read the data directory of the stopped node with this configuration file
    ///
    /// Needs the node's cluster key, but no quorum or login. The backup includes log entries that the node did not know
    /// to be committed, and is dated to the last one. It may lack the cluster's newest changes.
    #[arg(long, value_name = "FILE", conflicts_with = "keep")]
    config: Option<PathBuf>,
}

#[derive(Args, Debug)]
pub(crate) struct Verify {
    /// Backup file
    file: PathBuf,
    #[command(flatten)]
    secret: SecretOptions,
    /// Check that this cluster key file decrypts every secret in the backup
    #[arg(long, value_name = "FILE")]
    cluster_key: Option<PathBuf>,
    #[command(flatten)]
    wrap: WrapOptions,
}

#[derive(Args, Debug)]
pub(crate) struct Restore {
    /// Backup file
    file: PathBuf,
    #[command(flatten)]
    secret: SecretOptions,
    /// Configuration file of the new cluster's first node
    #[arg(long, value_name = "FILE")]
    config: PathBuf,
    #[command(flatten)]
    skip: SkipOptions,
}

/// Counters never go back, so a typing error must not make the tokens unusable.
const OTPS_TO_SKIP_MAX: u64 = 1000;

#[derive(Args, Debug)]
pub(super) struct SkipOptions {
    /// Skip the next N OTPs of counter-based tokens, which may have been used since the data was saved
    ///
    /// Users have to step past them, which does not count as failures; in Yubico OTP mode, by plugging the key in N
    /// times. A device that is still more than `DefaultCountWindow` OTPs ahead needs a resync. Unless N is 0, all
    /// recovery codes and temporary passwords end, and a TOTP token works again only after a minute, or after six
    /// minutes if the data has no login with it from the last 30 days.
    ///
    /// Choose N to cover each user's logins since then, and 0 only if there were none. You cannot change N afterwards.
    #[arg(long, value_name = "N", default_value_t = DEFAULT_OTPS_TO_SKIP)]
    #[arg(value_parser = clap::value_parser!(u64).range(..=OTPS_TO_SKIP_MAX))]
    pub(super) advance_counters: u64,
}

impl SkipOptions {
    pub(super) fn restore_options(&self) -> RestoreOptions {
        RestoreOptions { now: now(), otps_to_skip: self.advance_counters }
    }

    pub(super) fn describe(&self) -> String {
        let count = self.advance_counters;
        let (wait, codes) = if count > 0 {
            (
                "work again in a minute, or in six if the data has no recent login with them",
                ", and recovery codes and temporary passwords no longer work",
            )
        } else {
            ("skip to their next OTP", "")
        };
        format!(
            "Time-based tokens {wait}. Counter-based tokens skip {count} OTPs{codes} (--advance-counters)."
        )
    }
}

impl SecretOptions {
    /// Loads the key or passphrase. `read_stdin` is called if the passphrase file is `-`.
    pub(super) fn read(
        &self,
        read_stdin: fn(&str) -> anyhow::Result<Secret>,
    ) -> anyhow::Result<BackupSecret> {
        if let Some(path) = &self.backup_key {
            return Ok(BackupSecret::Key(BackupKey::load(path)?));
        }
        let path = self.passphrase_file.as_deref().unwrap_or(Path::new("-"));
        let text = if path == Path::new("-") {
            SecretText::from(read_stdin("Backup passphrase")?.expose())
        } else {
            let content = secret_file::read_secret(path, PASSPHRASE_BYTES_MAX)?;
            let text = std::str::from_utf8(&content)
                .with_context(|| format!("{} is not valid UTF-8", path.display()))?;
            SecretText::from(trim_secret_line(text))
        };
        prompt::warn_about_whitespace(text.expose());
        if text.expose().is_empty() {
            return Err(usage("the passphrase is empty"));
        }
        Ok(BackupSecret::Passphrase(text))
    }
}

impl Backup {
    pub(super) fn run(self, connection: Connection) -> anyhow::Result<()> {
        match self {
            Self::Enable(enable) => connection::block_on(enable.run(connection)),
            Self::Run => connection::block_on(run_job(connection)),
            Self::NewKey { file } => {
                BackupKey::create(&file)?;
                let text = format!("backup key file: {}", file.display());
                output::result(connection.format(), &text, &json!({ "file": file.to_string_lossy() }))
            }
            Self::Create(create) => connection::block_on(create.run(connection)),
            Self::Verify(verify) => verify.run(connection.format()),
            Self::Restore(restore) => restore.run(connection.format()),
        }
    }
}

async fn run_job(options: Connection) -> anyhow::Result<()> {
    anyhow::ensure!(
        !rustix::process::geteuid().is_root(),
        "the scheduled backup must not run as root; use `systemctl start tessera-backup`"
    );
    let job = Job::load()?;
    anyhow::ensure!(job.directory.is_dir(), "cannot access the backup directory {}", job.directory.display());
    let connection = job.connection(options).await?;
    let secret = SecretOptions { backup_key: Some(BACKUP_KEY_FILE.into()), passphrase_file: None };
    Create { file: job.directory, keep: Some(job.keep), secret, include_cluster_key: None, config: None }
        .run(connection)
        .await
}

impl Create {
    async fn run(self, connection: Connection) -> anyhow::Result<()> {
        let secret = self.secret.read(prompt::prompt_for_new_secret)?;
        let directory = self.file.is_dir().then_some(&self.file);
        if self.keep.is_some() && directory.is_none() {
            return Err(usage("--keep requires an existing directory"));
        }
        let file =
            directory.map_or_else(|| self.file.clone(), |directory| retention::next_path(directory, now()));
        if let Some(config) = &self.config {
            return self.read_stopped_node(config, &file, &secret, connection.format());
        }
        let mut writer = BackupWriter::create(&file, &secret, self.include_cluster_key.as_deref())?;
        let admin = connection.connect().await?;
        let mut download = admin.client.backup().await?;
        while let Some(chunk) = download.next().await? {
            writer.push(&chunk)?;
        }
        let content = writer.finish(&secret)?;
        show(connection.format(), &file, &content)?;
        // A failed confirmation does not fail the command: the backup file is valid.
        if let Err(error) = admin.client.run(&ConfirmBackup).await {
            output::note(&format!("warning: failed to report the verified backup to the cluster: {error}"));
        }
        if let (Some(directory), Some(keep)) = (directory, self.keep) {
            retention::prune(directory, &file, &content.header.cluster, &secret, usize::try_from(keep)?)?;
        }
        note_missing_key(connection.format(), &content);
        admin.finish()
    }

    fn read_stopped_node(
        &self,
        config: &Path,
        file: &Path,
        secret: &BackupSecret,
        format: Format,
    ) -> anyhow::Result<()> {
        let config = NodeConfig::load(config, std::env::vars())?;
        let node = StoppedNode::open(&config)?;
        let mut writer = BackupWriter::create(file, secret, self.include_cluster_key.as_deref())?;
        node.write_backup(&mut writer)?;
        let content = writer.finish(secret)?;
        show(format, file, &content)?;
        output::note(&format!(
            "warning: this backup may be stale. The node's last entry is from {}, and a follower may lack the newest \
             writes. Prefer `tessera cluster recover`, which keeps the audit log.",
            display_time(node.last_entry_at())
        ));
        note_missing_key(format, &content);
        Ok(())
    }
}

fn note_missing_key(format: Format, content: &BackupContents) {
    if format == Format::Text && content.included_keys.is_none() {
        output::note("This backup does not contain the cluster key. Keep a copy of the key elsewhere.");
    }
}

impl Verify {
    fn run(self, format: Format) -> anyhow::Result<()> {
        let secret = self.secret.read(prompt::secret_from_stdin)?;
        let stored = match &self.cluster_key {
            Some(path) => Some(StoredKeys::read(path)?),
            None if self.wrap.config.is_some() => backup::included_key_file(&self.file, &secret)?,
            None => None,
        };
        let open = |stored: StoredKeys| anyhow::Ok(stored.open(self.wrap.load_for(&stored)?.as_ref())?);
        let keys = stored.map(open).transpose()?;
        let content = backup::inspect(&self.file, &secret, keys.as_ref())?;
        show(format, &self.file, &content)?;
        if format == Format::Text && keys.is_none() && content.wrap_method.is_some() {
            output::note("Pass --config to unwrap the included key and check every secret.");
        }
        if keys.is_none() && content.included_keys.is_none() {
            return Ok(());
        }
        Ok(content.require_keys()?)
    }
}

impl Restore {
    fn run(self, format: Format) -> anyhow::Result<()> {
        let secret = self.secret.read(prompt::secret_from_stdin)?;
        let config = NodeConfig::load(&self.config, std::env::vars())?;
        restrict_umask();
        let report = backup::restore(&self.file, &secret, &config, self.skip.restore_options())?;
        let (header, restored) = (&report.header, report.restored);
        if format == Format::Json {
            return output::json(&json!({
                "data_dir": config.node.data_dir,
                "cluster": config.cluster.id,
                "node": config.node.id,
                "members": config.members.iter().map(|member| member.id).collect::<Vec<_>>(),
                "from_cluster": header.cluster,
                "revision": header.revision,
                "taken_at": format_rfc3339(header.taken_at),
                "records": header.records,
                "left_out": restored.dropped,
                "advanced": restored.counters_advanced,
                "unusable": restored.unusable_tokens,
                "ended_keys": restored.invalidated_keys,
                "wrote_key_file": report.wrote_key_file,
            }));
        }
        output::line(&format!(
            "{}: node {} of the new cluster {}, {} records as of {} (revision {})",
            config.node.data_dir.display(),
            config.node.id,
            config.cluster.id,
            header.records.saturating_sub(restored.dropped),
            display_time(header.taken_at),
            header.revision
        ));
        if report.wrote_key_file {
            output::line(&format!("cluster key file written: {}", config.cluster.key_file.display()));
        }
        output::line(&format!(
            "{} tokens advanced; {} unusable tokens skipped",
            restored.counters_advanced, restored.unusable_tokens
        ));
        output::note(&self.skip.describe());
        output::note(LATER_SEEDS_WARNING);
        if restored.invalidated_keys > 0 {
            output::note(&format!(
                "{} API keys marked expired because they may have been revoked after the backup; see \
                 `tessera admin api-key list`.",
                restored.invalidated_keys
            ));
        }
        output::note(
            "Start this node first. Start the other nodes with empty data directories, or join them later.",
        );
        Ok(())
    }
}

/// Nothing can skip the OTPs of a seed that the data has never seen.
pub(super) const LATER_SEEDS_WARNING: &str = "If you enroll or import a later token again, its used OTPs are valid. \
    Give it a new seed, or run `tessera token resync` before you assign it.";

/// Formats a time for a terminal. Redirected output gets RFC 3339.
pub(super) fn display_time(at: UnixMillis) -> String {
    timestamp::format_for_output(&format_rfc3339(at), |text| {
        format!("{} UTC", timestamp::format_seconds(text))
    })
}

/// Formats a time as RFC 3339 in UTC.
pub(super) fn format_rfc3339(at: UnixMillis) -> String {
    at.format("%FT%TZ")
}
