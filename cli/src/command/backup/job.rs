//! The settings of the scheduled backup, written by `tessera backup enable` and read by `tessera backup run`.

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::Context as _;
use serde::{Deserialize, Serialize};
use tessera_node::file;

use crate::command::connection::Connection;

pub(super) const JOB_FILE: &str = "/etc/tessera-backup/job.json";
pub(super) const BACKUP_KEY_FILE: &str = "/etc/tessera-backup/backup.key";
pub(super) const API_KEY_FILE: &str = "/etc/tessera-backup/api.key";
pub(super) const CA_FILE: &str = "/etc/tessera-backup/ca.pem";
const FILE_BYTES_MAX: u64 = 64 * 1024;
const PROBE_INTERVAL: Duration = Duration::from_secs(1);

#[derive(Debug, Deserialize, Serialize)]
pub(super) struct Job {
    pub(super) urls: Vec<String>,
    /// The CA files to try, in order. As with `--ca`, an empty path selects the public CAs.
    pub(super) ca_files: Vec<PathBuf>,
    pub(super) api_key_name: String,
    pub(super) directory: PathBuf,
    pub(super) keep: u32,
}

impl Job {
    pub(super) fn load() -> anyhow::Result<Self> {
        let read =
            || anyhow::Ok(serde_json::from_slice::<Self>(&file::read(Path::new(JOB_FILE), FILE_BYTES_MAX)?)?);
        read().context("failed to load the backup settings; run `tessera backup enable` to create them")
    }

    /// Returns `options` with the job's servers and credentials.
    pub(super) async fn connection(&self, options: Connection) -> anyhow::Result<Connection> {
        let key = file::read_secret(Path::new(API_KEY_FILE), FILE_BYTES_MAX)?;
        let api_key = Some(String::from_utf8_lossy(&key).trim().to_owned());
        let connection = Connection { url: self.urls.clone(), api_key, ..options };
        let ca_files: Vec<_> = self.ca_files.iter().cloned().map(Some).collect();
        select_ca(connection, &ca_files).await
    }
}

/// Returns `connection` configured with the first `--ca` value that allows a connection to a ready node, waiting up to
/// `--connect-retry`.
///
/// If no node is ready, falls back to a value for which a node at least replied, or else to the first value. The
/// subsequent request then reports the actual error.
pub(super) async fn select_ca(
    connection: Connection,
    ca_files: &[Option<PathBuf>],
) -> anyhow::Result<Connection> {
    let started = Instant::now();
    let with_ca = |ca: Option<PathBuf>| Connection { ca, connect_retry: 0, ..connection.clone() };
    let mut fallback = with_ca(ca_files.first().cloned().flatten());
    loop {
        for candidate in ca_files.iter().cloned().map(with_ca) {
            let nodes = candidate.anonymous()?.readyz().await;
            if nodes.iter().any(|node| node.healthy) {
                return Ok(candidate);
            }
            if nodes.iter().any(|node| node.error.is_none()) {
                fallback = candidate;
            }
        }
        if started.elapsed().as_secs() >= connection.connect_retry {
            return Ok(fallback);
        }
        tokio::time::sleep(PROBE_INTERVAL).await;
    }
}
