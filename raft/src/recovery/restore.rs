//! Restores an archive into the data directory of a new cluster's first node.
//!
//! The result looks like a single-node cluster with a new genesis ID, one purged log entry, and a snapshot of the
//! restored state. Other nodes join as usual and receive that snapshot.
//!
//! The identity file is written last, which makes an interrupted restore harmless: without it the node does not start,
//! and `tessera cluster provision` treats the directory as belonging to no cluster.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io::{self, Read};
use std::path::PathBuf;
use std::sync::mpsc::sync_channel;

use tessera_core::state::txn::{Outcome, Txn};
use thiserror::Error;

use crate::audit_log::{AuditLog, AuditLogError, ChainedRow};
use crate::format::ids::parse_cluster_id;
use crate::format::type_config::{ClusterId, LogId, Member, StoredMembership, membership};
use crate::recovery::backup_archive::{ArchiveError, ArchiveHeader, ArchiveReader};
use crate::snapshot::{SnapshotDir, SnapshotError, state_snapshot};
use crate::state::State;
use crate::storage::disk::{FileError, io_error};
use crate::storage::identity_file::{IdentityError, NodeIdentity};
use crate::storage::wal::{LogPosition, OpenError, Wal, WalConfig, WalFailure};

/// The synthetic initial membership entry.
pub(crate) const FIRST_ENTRY: LogPosition = LogPosition { term: 0, node: 0, index: 1 };

/// The node to restore into.
#[derive(Clone, Debug)]
pub struct RestoreTarget {
    /// The data directory, which must be empty or not exist.
    pub data_dir: PathBuf,
    /// UUID of the new cluster. Must differ from the archive's cluster ID.
    pub cluster_id: String,
    pub node_id: u64,
    /// The addresses that the node advertises.
    pub advertised_member: Member,
}

#[derive(Debug, Error)]
pub enum RestoreError {
    #[error(transparent)]
    Archive(#[from] ArchiveError),
    #[error("{} is not empty; restore into a new, unused directory", .0.display())]
    NotEmpty(PathBuf),
    #[error(
        "cluster id {0} belongs to the cluster that the backup was taken from; give the new cluster its own id and \
         certificates, so that old nodes cannot connect to it"
    )]
    SameCluster(String),
    #[error("{0}")]
    InvalidTarget(&'static str),
    #[error(transparent)]
    Io(#[from] FileError),
    #[error(transparent)]
    Identity(#[from] IdentityError),
    #[error(transparent)]
    Log(#[from] OpenError),
    #[error(transparent)]
    LogWrite(#[from] WalFailure),
    #[error(transparent)]
    AuditLog(#[from] AuditLogError),
    #[error(transparent)]
    Snapshot(#[from] SnapshotError),
    /// The state in the backup cannot be used.
    #[error("{0}")]
    InvalidState(String),
}

impl RestoreTarget {
    /// Validates the target against the archive header without modifying anything.
    pub fn check(&self, header: &ArchiveHeader) -> Result<(), RestoreError> {
        let Some(cluster) = parse_cluster_id(&self.cluster_id) else {
            return Err(RestoreError::InvalidTarget("the cluster id must be a UUID"));
        };
        if parse_cluster_id(&header.cluster) == Some(cluster) {
            return Err(RestoreError::SameCluster(self.cluster_id.clone()));
        }
        let path = &self.data_dir;
        // The directory may be the root of a file system.
        let is_content =
            |entry: io::Result<fs::DirEntry>| !entry.is_ok_and(|entry| entry.file_name() == "lost+found");
        match fs::read_dir(path).map(|mut entries| entries.any(is_content)) {
            Ok(true) => Err(RestoreError::NotEmpty(path.clone())),
            Ok(false) => Ok(()),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            Err(source) => Err(io_error("read", path)(source).into()),
        }
    }

    /// Creates the data directory. `adapt` returns a transaction to apply to the archived state before it is stored.
    pub fn restore<R: Read>(
        &self,
        archive: ArchiveReader<R>,
        make_txn: impl FnOnce(&State) -> Result<Txn, String>,
    ) -> Result<(), RestoreError> {
        self.check(archive.header())?;
        let cluster = parse_cluster_id(&self.cluster_id).ok_or(RestoreError::InvalidTarget("not a UUID"))?;
        let mut state = archive.into_state()?;
        let mut rows = Vec::new();
        let txn = make_txn(&state).map_err(RestoreError::InvalidState)?;
        if !matches!(state.apply_during_restore(txn, &mut rows), Outcome::Committed(_)) {
            return Err(RestoreError::InvalidState(
                "the restore transaction conflicts with the backup's state".to_owned(),
            ));
        }
        self.write(cluster, &state, rows)?;
        Ok(NodeIdentity::create_for_first_node(&self.data_dir, cluster, self.node_id)?)
    }

    /// Writes everything except the identity file.
    fn write(&self, cluster: ClusterId, state: &State, rows: Vec<ChainedRow>) -> Result<(), RestoreError> {
        self.write_log_and_snapshot(cluster, state)?;
        let audit_log = AuditLog::open(&self.data_dir.join("history"))?;
        audit_log.append(rows)?;
        audit_log.flush()?;
        Ok(())
    }

    pub(crate) fn write_log_and_snapshot(
        &self,
        cluster: ClusterId,
        state: &State,
    ) -> Result<(), RestoreError> {
        fs::create_dir_all(&self.data_dir).map_err(io_error("create", &self.data_dir))?;
        create_log(WalConfig::new(&self.data_dir, cluster, self.node_id))?;
        let snapshots = SnapshotDir::open(&self.data_dir.join("snapshots"), cluster)?;
        let first = LogId::from(FIRST_ENTRY);
        let nodes = BTreeMap::from([(self.node_id, self.advertised_member.clone())]);
        let members = membership(vec![BTreeSet::from([self.node_id])], nodes);
        state_snapshot::store(&snapshots, state, Some(first), &StoredMembership::new(Some(first), members))?;
        Ok(())
    }
}

/// Creates an empty log in which the first entry is marked as purged.
fn create_log(config: WalConfig) -> Result<(), RestoreError> {
    let (wal, _) = Wal::open(config)?;
    let (done, purged) = sync_channel(1);
    wal.purge(
        FIRST_ENTRY,
        Box::new(move |outcome| {
            // The send cannot fail, because the receiver is waiting for it.
            let _ = done.send(outcome);
        }),
    );
    purged.recv().map_err(|_| RestoreError::InvalidTarget("the write-ahead log closed unexpectedly"))??;
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn interrupted_restore_belongs_to_no_cluster() {
        let dir = tempfile::tempdir().unwrap();
        let advertised =
            Member { raft_addr: "otp1:7580".to_owned(), api_url: "https://otp1:7480".to_owned() };
        let target = RestoreTarget {
            data_dir: dir.path().join("data"),
            cluster_id: "0f8b6d5e-3c1a-4b7e-9a51-7d6d2f2c1b10".to_owned(),
            node_id: 1,
            advertised_member: advertised,
        };
        let cluster = parse_cluster_id(&target.cluster_id).unwrap();
        // Simulate a restore that was interrupted right after its first step.
        create_log(WalConfig::new(&target.data_dir, cluster, 1)).unwrap();
        let open = || NodeIdentity::open(&target.data_dir, cluster, 1);
        assert!(open().unwrap_err().to_string().contains("restore again"));
        fs::remove_dir_all(&target.data_dir).unwrap();
        target.write(cluster, &State::default(), Vec::new()).unwrap();
        assert!(open().unwrap_err().to_string().contains("restore again"));
        assert!(
            !target.data_dir.join("identity").exists(),
            "`tessera cluster provision` would treat the node as a member"
        );
        NodeIdentity::create_for_first_node(&target.data_dir, cluster, 1).unwrap();
        assert!(open().unwrap().is_founder());
    }
}
