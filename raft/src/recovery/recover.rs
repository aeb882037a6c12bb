//! Turns a stopped node's data directory into that of a cluster with one voter.
//!
//! Everything happens inside the directory, which may be a mount point:
//!
//! 1. The new files are written to `recovery.tmp/new/`. The node would still start as an old member.
//! 2. Renaming `recovery.tmp/` to `recovery/` commits the recovery. No node starts while that exists.
//! 3. The new audit rows are appended, the old files move to `recovery/`, and the new ones take their place. Each of
//!    these steps can be repeated.
//! 4. `recovery/` becomes `before-recovery-N/`.
//!
//! The audit log is not copied, because it can be many gigabytes and only gains rows.
//!
//! The node's whole log is applied. The cluster ID and audit log continue, and a new genesis ID shuts out the old
//! nodes.

#[cfg(test)]
mod tests;

use std::fs::{self, File};
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};

use tessera_core::state::StateRead as _;
use tessera_core::state::txn::{Outcome, Txn};
use tessera_core::time::UnixMillis;

use crate::audit_log::{AuditLog, AuditLogError, ChainHash, ChainedRow};
use crate::format::codec;
use crate::format::ids::parse_cluster_id;
use crate::recovery::restore::{FIRST_ENTRY, RestoreError, RestoreTarget};
use crate::recovery::stopped_store::{LockedDir, StoppedStore};
use crate::state::State;
use crate::storage::disk::{FileError, io_error};
use crate::storage::identity_file::UNFINISHED_RECOVERY;
use crate::storage::wal::sync_dir;

const STAGING_DIR: &str = "recovery.tmp";
const NEW_DIR: &str = "new";
const KEPT_DIR_PREFIX: &str = "before-recovery-";
const ROWS_FILE: &str = "audit-rows";
const LAST_ENTRY_FILE: &str = "last-entry";
const IDENTITY_FILE: &str = "identity";
const ROWS_PER_APPEND: usize = 1000;

type StoredRows = Vec<(u64, Vec<u8>, ChainHash)>;

/// The files that a recovery has replaced.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeptData {
    pub path: PathBuf,
    pub last_entry_at: UnixMillis,
}

impl KeptData {
    /// Finds those of the latest recovery, unless they have been deleted.
    #[must_use]
    pub fn find(data_dir: &Path) -> Option<Self> {
        let path = data_dir.join(format!("{KEPT_DIR_PREFIX}{}", last_kept_number(data_dir)?));
        let millis = fs::read_to_string(path.join(LAST_ENTRY_FILE)).ok()?.parse().ok()?;
        Some(Self { path, last_entry_at: UnixMillis(millis) })
    }
}

fn last_kept_number(data_dir: &Path) -> Option<u64> {
    let entries = fs::read_dir(data_dir).ok()?.flatten();
    entries.filter_map(|entry| entry.file_name().to_str()?.strip_prefix(KEPT_DIR_PREFIX)?.parse().ok()).max()
}

#[must_use]
pub fn is_unfinished(data_dir: &Path) -> bool {
    data_dir.join(UNFINISHED_RECOVERY).exists()
}

impl StoppedStore {
    /// Returns true if this node has been recovered, and its membership has not changed since.
    #[must_use]
    pub fn is_recovered(&self) -> bool {
        !self.identity.is_founder()
            && *self.membership.log_id() == Some(FIRST_ENTRY.into())
            && self.other_members().is_empty()
    }

    /// Applies `txn`, and makes the node the only voter of `target`'s cluster. Returns the new state.
    pub fn recover(self, target: &RestoreTarget, txn: Txn) -> Result<State, RestoreError> {
        let cluster =
            parse_cluster_id(&target.cluster_id).ok_or(RestoreError::InvalidTarget("not a UUID"))?;
        let Self { dir, identity, mut state, mut rows, .. } = self;
        let audit_log = dir.open_audit_log()?;
        check_audit_log(&audit_log, &state, &rows)?;
        let stored = audit_log.reader().status().contiguous_up_to;
        rows.retain(|row| row.number > stored);
        audit_log.flush()?;
        let last_entry_at = state.time();
        if !matches!(state.apply_during_restore(txn, &mut rows), Outcome::Committed(_)) {
            return Err(RestoreError::InvalidState(
                "the recovery conflicts with the node's state".to_owned(),
            ));
        }

        let staging = dir.path.join(STAGING_DIR);
        let new = staging.join(NEW_DIR);
        remove_dir(&staging)?;
        RestoreTarget { data_dir: new.clone(), ..target.clone() }.write_log_and_snapshot(cluster, &state)?;
        let rows: StoredRows = rows.into_iter().map(|row| (row.number, row.bytes, row.hash)).collect();
        let path = new.join(ROWS_FILE);
        write(
            &path,
            &codec::encode_plain(&rows).map_err(io::Error::other).map_err(io_error("write", &path))?,
        )?;
        write(&staging.join(LAST_ENTRY_FILE), last_entry_at.0.to_string().as_bytes())?;
        identity.write_recovered(&new, cluster)?;
        rename(&staging, &dir.path.join(UNFINISHED_RECOVERY))?;
        dir.switch_files(audit_log)?;
        Ok(state)
    }
}

/// Fails if the stored audit log is not a part of the state's, so that it could not be continued.
fn check_audit_log(audit_log: &AuditLog, state: &State, rows: &[ChainedRow]) -> Result<(), RestoreError> {
    let tail = audit_log.reader().tail()?;
    if tail.number > state.audit_head().number
        || rows.iter().any(|row| row.number == tail.number && row.hash != tail.hash)
    {
        return Err(RestoreError::InvalidState(format!(
            "audit log row {} does not belong to this node's other data; move `history` and `history.index` out of \
             the data directory to recover without the stored audit log",
            tail.number
        )));
    }
    Ok(())
}

impl LockedDir {
    /// Finishes an interrupted recovery. Returns false if there is none.
    pub fn finish_recovery(&self) -> Result<bool, RestoreError> {
        if !is_unfinished(&self.path) {
            return Ok(false);
        }
        self.switch_files(self.open_audit_log()?).map(|()| true)
    }

    fn switch_files(&self, audit_log: AuditLog) -> Result<(), RestoreError> {
        let old = self.path.join(UNFINISHED_RECOVERY);
        let new = old.join(NEW_DIR);
        // The identity leaves first and arrives last, so that no node can start on a mix of both sets of files.
        if exists(&new.join(IDENTITY_FILE))? {
            self.move_aside(IDENTITY_FILE, &old)?;
            append_rows(&audit_log, &new.join(ROWS_FILE))?;
        }
        drop(audit_log);
        for name in ["wal", "wal.mark", "snapshots", IDENTITY_FILE] {
            if exists(&new.join(name))? {
                self.move_aside(name, &old)?;
                rename(&new.join(name), &self.path.join(name))?;
            }
        }
        remove_dir(&new)?;
        let number = last_kept_number(&self.path).unwrap_or(0).saturating_add(1);
        Ok(rename(&old, &self.path.join(format!("{KEPT_DIR_PREFIX}{number}")))?)
    }

    fn move_aside(&self, name: &str, to: &Path) -> Result<(), FileError> {
        let path = self.path.join(name);
        if exists(&path)? { rename(&path, &to.join(name)) } else { Ok(()) }
    }
}

fn append_rows(audit_log: &AuditLog, path: &Path) -> Result<(), RestoreError> {
    let decode = |bytes: Vec<u8>| codec::decode_plain(&bytes).map_err(io::Error::other);
    let rows: StoredRows = fs::read(path).and_then(decode).map_err(io_error("read", path))?;
    for chunk in rows.chunks(ROWS_PER_APPEND) {
        audit_log.append(
            chunk.iter().cloned().map(|(number, bytes, hash)| ChainedRow { number, bytes, hash }).collect(),
        )?;
    }
    audit_log.flush()?;
    match rows.last() {
        Some((number, _, hash)) if audit_log.reader().hash(*number)? != Some(*hash) => {
            Err(AuditLogError::ChainMismatch(*number).into())
        }
        _ => Ok(()),
    }
}

fn exists(path: &Path) -> Result<bool, FileError> {
    path.try_exists().map_err(io_error("read", path))
}

/// Makes a change to `path`, and syncs its directory.
fn change(action: &'static str, path: &Path, work: impl FnOnce() -> io::Result<()>) -> Result<(), FileError> {
    #[cfg(test)]
    let work = || tests::interrupt().and_then(|()| work()).and_then(|()| tests::interrupt());
    work().and_then(|()| path.parent().map_or(Ok(()), sync_dir)).map_err(io_error(action, path))
}

fn write(path: &Path, bytes: &[u8]) -> Result<(), FileError> {
    change("write", path, || {
        File::create(path).and_then(|mut file| file.write_all(bytes).and_then(|()| file.sync_all()))
    })
}

fn rename(from: &Path, to: &Path) -> Result<(), FileError> {
    change("move", from, || fs::rename(from, to).and_then(|()| to.parent().map_or(Ok(()), sync_dir)))
}

fn remove_dir(path: &Path) -> Result<(), FileError> {
    if exists(path)? { change("remove", path, || fs::remove_dir_all(path)) } else { Ok(()) }
}
