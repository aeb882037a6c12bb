//! Works on the files of a stopped node, without a quorum or a session. The cluster key file is the authorization.

mod audit_log;
mod file_owner;
mod recover;

use tessera_core::decide::cluster::key_rotation;
use tessera_core::secret::Keyring;
use tessera_core::state::StateRead as _;
use tessera_core::time::UnixMillis;
use tessera_raft::audit_log::AuditLogError;
use tessera_raft::recovery::backup_archive;
use tessera_raft::recovery::restore::RestoreError;
use tessera_raft::recovery::stopped_store::{LockedDir, ReadError, StoppedStore};

pub use self::audit_log::ExportLine;
use self::file_owner::as_owner;
pub use self::recover::{DEFAULT_OTPS_TO_SKIP, Recovery, invitation_kind, recover_into_configured_cluster};
use crate::backup::{BackupError, BackupWriter, required_keys};
use crate::certificates::TlsError;
use crate::config::NodeConfig;
use crate::keys::{self, KeyCheck, KeyFileError, StoredKeys};
pub use tessera_raft::recovery::recover::{KeptData, is_unfinished as has_unfinished_recovery};

#[derive(Debug, thiserror::Error)]
pub enum StoppedNodeError {
    #[error(transparent)]
    Read(#[from] ReadError),
    #[error(transparent)]
    Keys(#[from] KeyFileError),
    #[error("the cluster key file does not match this node's data, or lacks a key that the data needs")]
    WrongKeys,
    #[error("this node had not yet received the cluster's data; use another node or a backup")]
    NotBootstrapped,
    #[error(
        "this node was removed from its cluster, so its data is outdated; use another node, or restore a backup \
         made with `tessera backup create --config`"
    )]
    Removed,
    #[error(
        "node {node} is still running at {address}, and two clusters would each accept the same OTP; stop it first, \
         or just start this node if that gives the cluster a quorum"
    )]
    PeerRunning { node: u64, address: String },
    #[error(transparent)]
    Tls(#[from] TlsError),
    #[error("failed to switch to the owner of the data directory; run the command as that user")]
    SwitchUser(#[source] std::io::Error),
    #[error(transparent)]
    AuditLog(#[from] AuditLogError),
    #[error("failed to write the export")]
    Export(#[source] std::io::Error),
    #[error("failed to recover the cluster; nothing is lost, so fix the cause and run the command again")]
    Recover(#[from] RestoreError),
}

/// A node's data and keys. The node cannot start while this value exists.
#[derive(derive_more::Debug)]
#[debug("StoppedNode({})", config.node.id)]
pub struct StoppedNode<'a> {
    config: &'a NodeConfig,
    store: StoppedStore,
    keyring: Keyring,
}

impl<'a> StoppedNode<'a> {
    pub fn open(config: &'a NodeConfig) -> Result<Self, StoppedNodeError> {
        let dir = as_owner(&config.node.data_dir, || LockedDir::open(&config.node.data_dir))?;
        Self::load(config, dir, Some(&config.cluster.id))
    }

    fn load(
        config: &'a NodeConfig,
        dir: LockedDir,
        cluster_id: Option<&str>,
    ) -> Result<Self, StoppedNodeError> {
        let mut keyring =
            StoredKeys::read(&config.cluster.key_file)?.open(config.key_wrap.as_ref())?.keyring();
        let store = as_owner(&config.node.data_dir, || dir.load(cluster_id, config.node.id))?;
        key_rotation::sync_keyring(store.state(), &mut keyring).map_err(|_| StoppedNodeError::WrongKeys)?;
        match keys::check(store.state(), &keyring) {
            KeyCheck::Match => Ok(Self { config, store, keyring }),
            KeyCheck::Mismatch => Err(StoppedNodeError::WrongKeys),
            KeyCheck::Unknown => Err(StoppedNodeError::NotBootstrapped),
        }
    }

    /// Returns the time of the last log entry. The cluster may have committed later ones without this node.
    #[must_use]
    pub fn last_entry_at(&self) -> UnixMillis {
        self.store.state().time()
    }

    /// Writes a backup, which is dated to the last entry.
    pub fn write_backup(&self, writer: &mut BackupWriter) -> Result<(), BackupError> {
        let (state, NodeConfig { cluster, node, .. }) = (self.store.state(), self.config);
        let keys = required_keys(state, &self.keyring);
        writer.write_archive(
            state,
            &backup_archive::header(state, &cluster.id, node.id, self.last_entry_at(), keys),
        )
    }
}
