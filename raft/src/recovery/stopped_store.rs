//! Reads the data directory of a stopped node.
//!
//! Every log entry is applied, whether or not the node knew it to be committed: a client may have been told that it was.
//! The results stay in memory, because the old cluster may yet return and discard those entries.

use std::collections::BTreeMap;
use std::fs::File;
use std::path::{Path, PathBuf};

use openraft::EntryPayload;
use thiserror::Error;

use crate::audit_log::{AuditLog, AuditLogError, ChainedRow};
use crate::format::batch::{Batch, ParsedCommand};
use crate::format::codec::CodecError;
use crate::format::format_level::FORMAT_LEVEL;
use crate::format::ids::{WrongOwner, check_owner, parse_cluster_id};
use crate::format::type_config::{LogId, Member, NodeId, StoredMembership};
use crate::integrity::quarantine::is_quarantined;
use crate::snapshot::{SnapshotDir, SnapshotError, state_snapshot};
use crate::state::State;
use crate::storage::identity_file::{IdentityError, NodeIdentity, RandomId, UNFINISHED_RECOVERY};
use crate::storage::log_store::entry_from_record;
use crate::storage::wal::{self, EntryRecord, LogContents, OpenError, WalConfig};

/// The errors of a node that starts advise wiping it. These must not, because this may be the last copy of the data.
#[derive(Debug, Error)]
pub enum ReadError {
    #[error("{} is in use by a running node or another command; stop it first", .0.display())]
    InUse(PathBuf),
    #[error("{} does not contain a cluster member's data", .0.display())]
    NoData(PathBuf),
    #[error(
        "{} is quarantined because its state differed from the majority's; use another node or a backup, or delete its \
         file `quarantined` to accept data that may be wrong", .0.display()
    )]
    Quarantined(PathBuf),
    #[error("{} is corrupt: {problem}; keep it, and use another node or a backup", path.display())]
    Corrupt { path: PathBuf, problem: String },
    #[error("failed to read log entry {0}, which a newer version may have written")]
    Entry(u64, #[source] CodecError),
    #[error(
        "the data has format level {0}, but this version supports up to level {FORMAT_LEVEL}; upgrade Tessera"
    )]
    UnsupportedLevel(u32),
    #[error(transparent)]
    WrongOwner(#[from] WrongOwner),
    #[error(transparent)]
    Identity(IdentityError),
    #[error(transparent)]
    Log(OpenError),
    #[error(transparent)]
    Snapshot(#[from] SnapshotError),
}

impl From<OpenError> for ReadError {
    fn from(error: OpenError) -> Self {
        match error {
            OpenError::InUse { path } => Self::InUse(path),
            OpenError::Corrupt { path, corruption, .. } => {
                Self::Corrupt { path, problem: corruption.to_string() }
            }
            OpenError::Io(_) | OpenError::WrongOwner(_) => Self::Log(error),
        }
    }
}

/// A data directory on which no node can start while this value exists.
#[derive(Debug)]
pub struct LockedDir {
    pub(crate) path: PathBuf,
    _lock: File,
}

impl LockedDir {
    pub fn open(path: &Path) -> Result<Self, ReadError> {
        let is_absent = |name| matches!(path.join(name).try_exists(), Ok(false));
        if is_absent("wal") && is_absent(UNFINISHED_RECOVERY) {
            return Err(ReadError::NoData(path.to_owned()));
        }
        Ok(Self { path: path.to_owned(), _lock: wal::lock(path)? })
    }

    fn identity(&self) -> Result<NodeIdentity, ReadError> {
        match NodeIdentity::read(&self.path) {
            Ok(Some(identity)) if identity.genesis().is_some() => Ok(identity),
            Ok(_) => Err(ReadError::NoData(self.path.clone())),
            Err(IdentityError::Corrupt { path, problem }) => {
                Err(ReadError::Corrupt { path, problem: problem.to_owned() })
            }
            Err(error) => Err(ReadError::Identity(error)),
        }
    }

    pub fn belongs_to(&self, cluster_id: &str) -> Result<bool, ReadError> {
        Ok(parse_cluster_id(cluster_id) == Some(self.identity()?.owner().0))
    }

    /// Loads the data, which must belong to `node`, and to the cluster if one is given.
    pub fn load(self, cluster_id: Option<&str>, node: NodeId) -> Result<StoppedStore, ReadError> {
        let identity = self.identity()?;
        let cluster = cluster_id.and_then(parse_cluster_id).unwrap_or(identity.owner().0);
        check_owner(&self.path, (cluster, node), identity.owner())?;
        if is_quarantined(&self.path) {
            return Err(ReadError::Quarantined(self.path));
        }
        let log = wal::read(&WalConfig::new(&self.path, cluster, node))?;
        let snapshots = SnapshotDir::open(&self.path.join("snapshots"), cluster)?;
        let loaded = snapshots.newest()?.map(|file| state_snapshot::load(&snapshots, &file, FORMAT_LEVEL));
        let (state, last_entry, membership) = loaded.transpose()?.unwrap_or_default();
        let mut store = StoppedStore { dir: self, identity, state, last_entry, membership, rows: Vec::new() };
        store.replay(log)?;
        Ok(store)
    }

    pub(crate) fn open_audit_log(&self) -> Result<AuditLog, AuditLogError> {
        AuditLog::open(&self.path.join("history"))
    }
}

/// The newest state that a stopped node's snapshot and log describe.
#[derive(Debug)]
pub struct StoppedStore {
    pub(crate) dir: LockedDir,
    pub(crate) identity: NodeIdentity,
    pub(crate) state: State,
    pub(crate) membership: StoredMembership,
    pub(crate) rows: Vec<ChainedRow>,
    last_entry: Option<LogId>,
}

impl StoppedStore {
    fn replay(&mut self, log: LogContents) -> Result<(), ReadError> {
        let snapshot = self.last_entry;
        let snapshot_index = snapshot.map(|id| id.index);
        if log.purged.map(|position| position.index) > snapshot_index {
            let problem = "entries are missing between the newest readable snapshot and the log".to_owned();
            return Err(ReadError::Corrupt { path: self.dir.path.clone(), problem });
        }
        for record in log.entries {
            let id = LogId::from(record.position);
            if Some(id.index) > snapshot_index {
                self.apply(record).map_err(|source| ReadError::Entry(id.index, source))?;
            } else if Some(id.index) == snapshot_index && Some(id) != snapshot {
                // The node stopped while it was installing a snapshot that supersedes this log.
                break;
            }
        }
        match self.state.format_level() {
            level if level > FORMAT_LEVEL => Err(ReadError::UnsupportedLevel(level)),
            _ => Ok(()),
        }
    }

    fn apply(&mut self, record: EntryRecord) -> Result<(), CodecError> {
        let entry = entry_from_record(record)?;
        self.last_entry = Some(entry.log_id);
        match entry.payload {
            EntryPayload::Blank => {}
            EntryPayload::Membership(membership) => {
                self.membership = StoredMembership::new(self.last_entry, membership);
            }
            EntryPayload::Normal(payload) => {
                let payload = payload.expanded()?;
                let (time, commands) = Batch::read(&payload)?;
                for command in commands {
                    self.state.apply_parsed(time, ParsedCommand::from_log(command)?, &mut self.rows);
                }
            }
        }
        Ok(())
    }

    #[must_use]
    pub const fn state(&self) -> &State {
        &self.state
    }

    #[must_use]
    pub fn incarnation(&self) -> RandomId {
        self.identity.incarnation()
    }

    #[must_use]
    pub fn other_members(&self) -> BTreeMap<NodeId, Member> {
        let others = self.membership.nodes().filter(|(id, _)| **id != self.identity.owner().1);
        others.map(|(id, member)| (*id, member.clone())).collect()
    }

    #[must_use]
    pub fn voter_count(&self) -> usize {
        self.membership.voter_ids().count()
    }

    /// Returns the audit rows after the snapshot. The stored audit log may have any number of them.
    #[must_use]
    pub fn rows_in_log(&self) -> &[ChainedRow] {
        &self.rows
    }

    pub fn open_audit_log(&self) -> Result<AuditLog, AuditLogError> {
        self.dir.open_audit_log()
    }
}
