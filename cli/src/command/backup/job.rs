//! The settings of the scheduled backup, written by `tessera backup enable` and read by `tessera backup run`.

use serde::{Deserialize, Serialize};
use tessera_node::keys::secret_file;

use crate::command::connection::Connection;
use crate::command::prelude::*;

pub(super) const JOB_FILE: &str = "/etc/tessera-backup/job.json";
pub(crate) const BACKUP_KEY_FILE: &str = "/etc/tessera-backup/backup.key";
pub(super) const API_KEY_FILE: &str = "/etc/tessera-backup/api.key";
pub(super) const CA_FILE: &str = "/etc/tessera-backup/ca.pem";
const FILE_BYTES_MAX: u64 = 64 * 1024;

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
        let read = || {
            anyhow::Ok(serde_json::from_slice::<Self>(&secret_file::read(
                Path::new(JOB_FILE),
                FILE_BYTES_MAX,
            )?)?)
        };
        read().context("failed to load the backup settings; run `tessera backup enable` to create them")
    }

    /// Returns `options` with the job's servers and credentials.
    pub(super) async fn connection(&self, options: Connection) -> anyhow::Result<Connection> {
        let key = secret_file::read_secret(Path::new(API_KEY_FILE), FILE_BYTES_MAX)?;
        let api_key = Some(String::from_utf8_lossy(&key).trim().to_owned());
        let connection = Connection { url: self.urls.clone(), api_key, ..options };
        let ca_files: Vec<_> = self.ca_files.iter().cloned().map(Some).collect();
        connection.select_ca(&ca_files).await
    }
}
